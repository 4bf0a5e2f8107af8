package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
)

// Options of Open. The zero value is valid.
type Options struct {
	// AtLeast is the lowest incarnation to begin: the count of the process that assigns tasks. The log's own count may be
	// behind it after a loss of the newest entries.
	AtLeast msgid.Incarnation
	// MaxRecord is the largest record of a snapshot in bytes; default 256 KiB, and at most half of what the log
	// takes. Determinant records wait behind one such append, hence no larger by default.
	MaxRecord int
	// ID names this writer among all that ever open the alias; default: stored.NewWriter. A simulation sets it.
	ID uint64
	// Pause is called before the attempt-th try (2, 3 …) of an append without an answer, to wait a little: this
	// package has no clock. Its error ends the tries. The default does not wait.
	Pause func(ctx context.Context, attempt int) error
	// Accept reports whether a restore may begin at a snapshot; one that it does not accept is passed over, for an
	// older one or for none. Default: every one. To accept one is to decide that all snapshots before the newest
	// one of a writer are good, and never to go back behind it.
	Accept func(snapshot []byte) bool
	// CheckSnapshot and CheckDeterminants see each snapshot and each determinant record that is
	// read and whose checksum is right. An error refuses the log, and no record is appended.
	// Default: no check.
	CheckSnapshot, CheckDeterminants func(data []byte) error
	// Until is the position behind which a restore begins at no snapshot: the task then repeats all that it has done since. Default: no
	// such position. See Reach.
	Until Pos
	// Needs returns the files that a snapshot needs, or false if it has no manifest. Of an increment only
	// Files counts: those that it adds. Default: no file is ever removed.
	Needs func(snapshot []byte) (changelog.Needs, bool)
}

// maxTries bounds the tries that lose to another writer. Ten processes that begin one alias at the same moment would all
// get their turn.
const maxTries = 20

// Open begins a new incarnation of alias (rules R1 and R2): it reads alias's history and appends a begin record on its last
// entry. When it returns, no earlier incarnation can append any more, however busy it was.
//
// It fails with ErrDamaged when the history has a hole that matters, in which case no record is appended; with ErrUnknown
// when ctx ends or Pause fails before the log answers; and with ErrGone and ErrFull. With stored.ErrNewer
// no record is appended either.
func Open(ctx context.Context, log Log, alias msgid.Alias, opt Options) (*Writer, *History, error) {
	w := newWriter(log, alias, opt)
	return w.open(ctx, 2, w.load)
}

// open begins an incarnation on what load reads. After so many tries that another writer has overtaken, it fences that one.
func (w *Writer) open(ctx context.Context, tries int, load func(context.Context) (*scan, error)) (*Writer, *History, error) {
	alias := w.alias
	for try := 1; ; try++ {
		w.epoch = w.log.Epoch()
		s, err := load(ctx)
		if errors.Is(err, ErrGone) { // a log that has vanished is an empty one; the task's sources will object
			if err = w.reopen(ctx); err == nil {
				s, err = load(ctx)
			}
		}
		if err == nil && try == 1 {
			s, err = w.confirm(ctx, s, load)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("open task log of %s: %w", alias, err)
		}
		h, err := s.history()
		if err != nil {
			return nil, nil, fmt.Errorf("open task log of %s: %w", alias, err)
		}
		// A record that cannot be read may have begun an incarnation.
		h.Incarnation = max(s.line.incarnation+1+msgid.Incarnation(s.damaged), w.opt.AtLeast)
		if h.Incarnation <= s.line.incarnation {
			return nil, nil, fmt.Errorf("open task log of %s: no incarnation is left after %d", alias, s.line.incarnation)
		}
		if len(h.Chain) == 0 { // so nothing was purged, and the first record is the begin record of the run
			h.Run = cmp.Or(s.origin, w.opt.ID)
		}
		w.resume(s, h.Incarnation)
		err = w.begin(ctx, kindBegin)
		switch {
		case err == nil:
			if log, ok := w.log.(Rechecker); ok {
				log.Recheck(ctx, alias, w.last.pos)
			}
			return w, w.equip(h), nil
		case !overtaken(err) || try == maxTries:
			return nil, nil, fmt.Errorf("open task log of %s: begin incarnation %d: %w", alias, h.Incarnation, err)
		case try >= tries && s.started && !errors.Is(err, ErrFenced):
			w.fence(ctx, s.line)
		}
	}
}

// confirm returns a reading, or a later one if the log doubts it.
func (w *Writer) confirm(ctx context.Context, s *scan, load func(context.Context) (*scan, error)) (*scan, error) {
	log, replicated := w.log.(Rechecker)
	if !replicated {
		return s, nil
	}
	doubts := false
	err := w.patiently(ctx, func() (err error) {
		doubts, err = log.Doubts(ctx, s.last.pos)
		return err
	})
	if err != nil || !doubts {
		return s, err
	}
	return load(ctx)
}

// Peek reads alias's history without beginning an incarnation. Its result may be out of date.
func Peek(ctx context.Context, log Log, alias msgid.Alias, opt Options) (*History, error) {
	w := newWriter(log, alias, opt)
	return w.peeked(w.load(ctx))
}

// peeked returns the history of a reading.
func (w *Writer) peeked(s *scan, err error) (*History, error) {
	alias := w.alias
	switch {
	case errors.Is(err, ErrGone):
		return w.equip(&History{}), nil
	case err != nil:
		return nil, fmt.Errorf("read task log of %s: %w", alias, err)
	}
	h, err := s.history()
	if err != nil {
		return nil, fmt.Errorf("read task log of %s: %w", alias, err)
	}
	h.Incarnation = s.line.incarnation
	return w.equip(h), nil
}

// Reach returns the first position of Options.Until with which alias can be restored: that of the oldest snapshot that can be used, or 1 if its
// history is there from the beginning, and the caller does not want it to begin at a snapshot; or if there is none.
func Reach(ctx context.Context, log Log, alias msgid.Alias, snapshot bool) (Pos, error) {
	s, err := newWriter(log, alias, Options{}).loadAll(ctx, recordID{})
	switch {
	case err != nil:
		return 0, fmt.Errorf("read task log of %s: %w", alias, err)
	case s.refused != nil:
		return 0, fmt.Errorf("read task log of %s: %w", alias, s.refused)
	case len(s.fulls) == 0 || !snapshot && s.whole && !s.broken && s.damaged == 0:
		return 1, nil
	}
	for len(s.fulls) > 1 && s.fulls[0].short {
		s.fulls = s.fulls[1:]
	}
	return s.fulls[0].commit, nil
}

// overtaken reports whether the log has changed since it was read.
func overtaken(err error) bool {
	return errors.Is(err, errOvertaken) || errors.Is(err, ErrFenced) || errors.Is(err, ErrWentBack)
}

// load reads the alias's history: the newest part if that suffices, else all.
func (w *Writer) load(ctx context.Context) (*scan, error) {
	if s, err := w.loadNewest(ctx); !errors.Is(err, errMore) {
		return s, err
	}
	return w.loadAll(ctx, recordID{})
}

// loadAll reads the whole history, and looks for a known record in it.
func (w *Writer) loadAll(ctx context.Context, known recordID) (*scan, error) {
	return w.scanned(ctx, 0, End, func() *scan {
		s := newScan(w.alias, &w.opt, false)
		s.known = known
		return s
	})
}

// loadNewest reads the newest snapshot, the ones that it builds on, and the entries after it. Purging lags far behind when
// the log is slow to sync, so this is a small part of the log. It fails with errMore unless that part is perfect.
func (w *Writer) loadNewest(ctx context.Context) (*scan, error) {
	last, err := w.lastEntry(ctx)
	if err != nil {
		return nil, err
	}
	if last.Pos == 0 {
		return newScan(w.alias, &w.opt, false), nil
	}
	r, err := parseRecord(w.seed, last.Data)
	if _, fence := r.fences(); fence && w.log.Epoch() == w.fenced {
		r.keep = w.keep // of the try before
	}
	if err != nil || r.keep == 0 {
		return nil, errMore
	}
	s, err := w.loadPart(ctx, r.keep, End)
	if err != nil {
		return nil, err
	}
	for {
		prev, missing := s.missing()
		if !missing {
			return s, nil
		}
		part, err := w.loadPart(ctx, prev.first, prev.pos)
		if err != nil {
			return nil, err
		}
		n := part.newest()
		if n == nil || n.id != prev.id || !n.full && n.prev.pos >= n.pos {
			return nil, errMore
		}
		s.snaps = append([]snap{*n}, s.snaps...)
		if n.full {
			s.fulls = append([]full{part.fulls[len(part.fulls)-1]}, s.fulls...)
		}
	}
}

func (w *Writer) lastEntry(ctx context.Context) (last Entry, err error) {
	err = w.patiently(ctx, func() (err error) {
		last, err = w.log.Last(ctx, w.alias)
		return err
	})
	return last, err
}

// loadPart reads the entries from one position to another. They must hold a snapshot, and no damage.
func (w *Writer) loadPart(ctx context.Context, from, to Pos) (*scan, error) {
	s, err := w.scanned(ctx, from, to, func() *scan { return newScan(w.alias, &w.opt, true) })
	if err == nil && (s.damaged > 0 || s.refused != nil || s.newest() == nil) {
		err = errMore
	}
	return s, err
}

// scanned gives the entries from one position to another to a new scan. A reading that breaks off
// continues at its last entry, or a slow link would never carry a large snapshot. If that entry is
// not as it was, the log has gone back or was purged, and the scan begins anew.
func (w *Writer) scanned(ctx context.Context, from, to Pos, fresh func() *scan) (*scan, error) {
	s, last := fresh(), Entry{}
	err := w.patiently(ctx, func() error {
		for {
			joined := last.Pos == 0
			err := w.log.Read(ctx, w.alias, max(from, last.Pos), to, func(e Entry) error {
				if joined {
					s.add(e)
					last = e
				} else if joined = e.Pos == last.Pos && bytes.Equal(e.Data, last.Data); !joined {
					return ErrStop
				}
				return nil
			})
			if err != nil || joined {
				return err
			}
			s, last = fresh(), Entry{}
		}
	})
	return s, err
}

// patiently calls read until the log answers.
func (w *Writer) patiently(ctx context.Context, read func() error) error {
	for attempt := 1; ; attempt++ {
		err := read()
		if !errors.Is(err, ErrUnknown) {
			return err
		}
		if perr := w.pause(ctx, attempt+1); perr != nil {
			return fmt.Errorf("%w: %w", perr, err)
		}
	}
}

// pause waits before the attempt-th try.
func (w *Writer) pause(ctx context.Context, attempt int) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if w.opt.Pause == nil {
		return nil
	}
	return w.opt.Pause(ctx, attempt)
}
