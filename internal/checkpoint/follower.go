package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/msgid"
)

// A Follower reads the log of a task that runs elsewhere, each entry once. It holds what a History does,
// and the snapshot under way. It belongs to one goroutine at a time.
type Follower struct {
	reader *Writer  // appends nothing
	scan   *scan    // nil: it begins anew
	shown  recordID // the newest snapshot that Peek has returned
}

// NewFollower returns a follower that has read nothing. It ignores Options.Accept and Options.Until.
func NewFollower(log Log, alias msgid.Alias, opt Options) *Follower {
	opt.Accept, opt.Until = nil, 0
	return &Follower{reader: newWriter(log, alias, opt)}
}

// Peek is the function Peek. It also reports whether the Chain is another than it has last returned; at first,
// whether there is one. It may be called again after any error.
func (f *Follower) Peek(ctx context.Context) (h *History, changed bool, err error) {
	w, s := f.reader, f.scan
	last, err := w.lastEntry(ctx)
	if err == nil && (s == nil || !s.endsWith(last)) {
		s, err = f.load(ctx, w, last.Pos)
	}
	if h, err = w.peeked(s, err); err != nil {
		return nil, false, err
	}
	before := f.shown
	if f.shown = (recordID{}); len(h.Chain) > 0 {
		f.shown = s.newest().id
	}
	return h, f.shown != before, nil
}

// Open is the function Open, but reads only what Peek has not read; that has passed the checks given to
// NewFollower. Afterwards the follower has read nothing.
func (f *Follower) Open(ctx context.Context, opt Options) (*Writer, *History, error) {
	w := newWriter(f.reader.log, f.reader.alias, opt)
	if opt.Accept != nil || opt.Until != 0 {
		return nil, nil, fmt.Errorf("open task log of %s: a follower begins only at the newest snapshot", w.alias)
	}
	defer func() { f.scan = nil }()
	return w.open(ctx, 1, func(ctx context.Context) (*scan, error) {
		if s := f.scan; s != nil && (s.damaged > 0 || !s.usable()) {
			f.scan = nil
		}
		return f.load(ctx, w, End)
	})
}

// load brings the scan to a position at least, with the options of w. To make sure of the End, a log asks all its copies.
func (f *Follower) load(ctx context.Context, w *Writer, to Pos) (s *scan, err error) {
	if s, err = f.scan, errMore; s != nil && s.last.id != (recordID{}) && s.refused == nil {
		damaged, usable := s.damaged, s.usable()
		s.opt = &w.opt
		err = w.patiently(ctx, func() error { return w.readOn(ctx, s, max(to, s.last.pos)) })
		if s.damaged > damaged || usable && !s.usable() || !s.rooted() { // a purge may have overtaken the reading
			err = errMore
		}
	}
	if errors.Is(err, errMore) {
		f.scan = nil
		s, err = w.load(ctx)
	}
	if err != nil {
		return nil, err
	}
	s.fulls = slices.Delete(s.fulls, 0, max(0, len(s.fulls)-2)) // see Writer.sweep
	f.scan = s
	return s, nil
}

// readOn adds the entries behind the last one of s, up to a position. It fails with errMore if that entry is gone.
func (w *Writer) readOn(ctx context.Context, s *scan, to Pos) error {
	based := false
	err := w.log.Read(ctx, w.alias, s.last.pos, to, func(e Entry) error {
		if based {
			s.add(e)
		} else if based = s.endsWith(e); !based {
			return ErrStop
		}
		return nil
	})
	if err == nil && !based {
		return errMore
	}
	return err
}

// endsWith reports whether e is the last entry that was added.
func (s *scan) endsWith(e Entry) bool {
	r, _ := parseRecord(s.seed, e.Data)
	return s.last == base{e.Pos, r.id}
}

// rooted reports whether the chain, if there is one, begins with a full snapshot.
func (s *scan) rooted() bool {
	if s.newest() == nil {
		return true
	}
	_, missing := s.missing()
	return !missing
}

// usable reports whether the entries make a history.
func (s *scan) usable() bool {
	_, err := s.history()
	return err == nil
}
