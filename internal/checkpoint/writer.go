package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// A Writer appends one incarnation's records to its alias's log. It blocks, and belongs to one goroutine at a
// time.
//
// After ErrFenced the incarnation must stop. After ErrWentBack and ErrGone a live task calls Rebegin. After any
// other error the call may be repeated.
type Writer struct {
	log   Log
	alias msgid.Alias
	seed  uint32
	opt   Options

	line   line // this incarnation, and its last record
	begun  bool
	last   base     // the alias's last entry
	number uint64   // of the last record that this writer has made
	count  uint64   // how many determinant records are in the alias's history
	needed recordID // the newest record that a restore needs

	chain   link   // the last committed snapshot; none: the next must be full
	after   uint64 // the count of the next commit
	next    Pos    // the keep of the next commit: all behind the last commit
	keep    Pos    // the keep of the last commit
	fulls   []full // full snapshots that are not purged yet, oldest first
	purged  Pos
	first   Pos    // the alias has no entry before it
	stride  Pos    // of the purge that is under way, up to fulls[0]; 0: none is
	commits uint64 // how many snapshots this writer has committed
	oldest  uint64 // the number of the oldest one that the log still has; 0: it may have earlier writers'
	swept   bool   // what earlier incarnations have left was purged
	upload  *Upload
	landed  landed // the last commit record of this writer in the log

	files  files
	file   *FileUpload
	chunk  []byte // its buffer
	noRoom bool   // an append has found none since the last Purge

	fenced uint64 // the epoch of the reading that led to its last fence
	epoch  uint64 // of the log, when the writer last read it
	buf    []byte

	bridged bool // a bridge is in the log, and no record of this writer behind it
}

// landed is a commit record that is in the log. It may get there after the step that tried has failed.
type landed struct {
	upload uint64
	base
	count uint64 // how many determinant records came before it
}

func newWriter(log Log, alias msgid.Alias, opt Options) *Writer {
	if opt.ID == 0 {
		opt.ID = stored.NewWriter(time.Now())
	}
	if opt.MaxRecord <= 0 {
		opt.MaxRecord = 256 << 10
	}
	w := &Writer{log: log, alias: alias, seed: seedOf(alias), opt: opt}
	// NATS answers with a record in base64, and that must fit into a message too.
	w.opt.MaxRecord = max(min(opt.MaxRecord, w.log.MaxEntry()/2), minRecord)
	return w
}

// minRecord lets a chunk hold at least a little.
const minRecord = overhead + commitSize

// resume makes w continue after the entries of s.
func (w *Writer) resume(s *scan, as msgid.Incarnation) {
	w.line = line{incarnation: as, id: recordID{w.opt.ID, w.number}}
	w.begun, w.last, w.count, w.needed = false, s.last, s.count, s.needed
	w.chain, w.after, w.next, w.keep = link{}, 0, 1, 0
	if n := s.newest(); n != nil {
		w.chain, w.after, w.next, w.keep = n.link, n.count, n.pos+1, n.keep
	}
	w.fulls, w.purged, w.swept, w.upload, w.oldest = s.fulls, 1, false, nil, 0
	w.first, w.stride = 0, 0
	w.resumeFiles(s)
}

// begin appends a begin record.
func (w *Writer) begin(ctx context.Context, k kind) error {
	_, err := w.put(ctx, k, w.keep)
	w.begun = err == nil
	return err
}

// Incarnation returns the incarnation that the writer has begun.
func (w *Writer) Incarnation() msgid.Incarnation { return w.line.incarnation }

// Alias returns the task's alias.
func (w *Writer) Alias() msgid.Alias { return w.alias }

// Last returns the position of the alias's last entry, as far as the writer knows.
func (w *Writer) Last() Pos { return w.last.pos }

// Append appends one determinant record and returns when it is in the log. It fails with ErrFenced, ErrWentBack,
// ErrGone, ErrFull, ErrTooLarge, ErrDamaged, and, if ctx ends or Pause fails, with ErrUnknown.
func (w *Writer) Append(ctx context.Context, body []byte) error {
	if _, err := w.put(ctx, kindDeterminants, w.keep, body); err != nil {
		return fmt.Errorf("append determinants of %s: %w", w.alias, err)
	}
	return nil
}

// Rebegin begins the same incarnation again on the log's present entries, after ErrWentBack or ErrGone. It fails with
// ErrFenced if a higher incarnation has begun there. Lost determinant records and snapshots stay lost: only the task's memory
// replaces them, so until the next snapshot, which must be full, is committed, a new incarnation cannot restore and Open
// refuses. If the log has lost neither, it does not.
func (w *Writer) Rebegin(ctx context.Context) error {
	fail := func(err error) error {
		return fmt.Errorf("begin incarnation %d of %s again: %w", w.line.incarnation, w.alias, err)
	}
	mine, determinants, known := w.line.incarnation, w.count, w.needed
	for try := 1; ; try++ {
		if err := w.reopen(ctx); err != nil {
			return fail(err)
		}
		w.epoch = w.log.Epoch()
		s, err := w.loadAll(ctx, known)
		if errors.Is(err, ErrGone) && try < maxTries { // it has vanished since
			continue
		}
		if err != nil {
			return fail(err)
		}
		if w.outranked(s.line.incarnation, s.line.id.writer) {
			return fail(&FencedError{Alias: w.alias, Mine: mine, By: s.line.incarnation})
		}
		k, whole := kindBegin, s.holds()
		if !whole {
			// One number is skipped: should the begin record become unreadable, the hole shows that there was a break.
			k, s.snaps, s.fulls, s.count = kindRebegin, nil, nil, max(determinants, s.count)+1
		}
		w.resume(s, mine)
		if !whole {
			w.needed = known // it stays lost, whatever else the log loses
		}
		err = w.begin(ctx, k)
		switch {
		case err == nil && whole:
			return nil
		case err == nil:
			w.after, w.next = w.count, w.last.pos+1
			return nil
		case !overtaken(err) && !errors.Is(err, ErrGone) || try == maxTries:
			return fail(err)
		}
	}
}

// reopen makes the log again if it has vanished, or waits until the party that is to make it has done so.
func (w *Writer) reopen(ctx context.Context) error {
	return w.patiently(ctx, func() error {
		err := w.log.Reopen(ctx)
		if errors.Is(err, ErrGone) {
			err = fmt.Errorf("%w: %w", ErrUnknown, err)
		}
		return err
	})
}

// append is Log.Append, and notes a lack of room.
func (w *Writer) append(ctx context.Context, alias msgid.Alias, expect Pos, entry []byte) (Pos, error) {
	pos, err := w.log.Append(ctx, alias, expect, entry)
	w.noRoom = w.noRoom || errors.Is(err, ErrFull)
	return pos, err
}

// put appends a record, and settles a lost answer (rule D4).
func (w *Writer) put(ctx context.Context, k kind, keep Pos, body ...[]byte) (Pos, error) {
	if !w.begun && k != kindBegin && k != kindRebegin {
		return 0, fmt.Errorf("%w; begin again first", ErrWentBack)
	}
	firstTry := w.number + 1
	open := false // an earlier try may be in the log, or still arrive
	fail := func(err error) (Pos, error) {
		if open && !errors.Is(err, ErrUnknown) && !overtaken(err) {
			err = fmt.Errorf("%w, after %w", err, ErrUnknown)
		}
		return 0, err
	}
	for attempt := 1; ; attempt++ {
		w.number++ // each try has its own; see "Lost answers" in the package comment
		id := recordID{w.opt.ID, w.number}
		r := record{kind: k, incarnation: w.line.incarnation, id: id, count: w.count, keep: keep}
		if k == kindBegin {
			body = [][]byte{encodePredecessor(w.last)}
		}
		w.buf = appendRecord(w.buf[:0], w.seed, r, body...)
		if size, most := len(w.buf), w.log.MaxEntry(); size > most {
			w.buf = nil
			return fail(fmt.Errorf("%w: %d bytes, the log takes %d", ErrTooLarge, size, most))
		}
		pos, err := w.append(ctx, w.alias, w.last.pos, w.buf)
		epoch := w.log.Epoch()
		switch {
		case err == nil && epoch == w.epoch:
			if len(body) > 0 {
				r.body = body[0]
			}
			w.land(pos, r)
			return pos, nil
		case err == nil, errors.Is(err, ErrUnknown):
			open = true
		case !errors.Is(err, ErrConflict):
			return fail(err)
		}
		before := w.last
		var found Pos
		serr := w.patiently(ctx, func() (err error) {
			if found, err = w.settle(ctx, firstTry, r, body); found != 0 {
				err = nil
			}
			return err
		})
		if serr != nil {
			return fail(serr)
		}
		w.epoch = epoch
		switch {
		case found != 0:
			return found, nil
		case w.last != before:
			continue // a late record of ours is in its place; this record goes behind it
		case errors.Is(err, ErrOverlooked) && k != kindRebegin: // after a loss no copy may have it
			w.bridge(ctx)
		case !open && attempt >= maxTries:
			return fail(err)
		}
		if err == nil {
			err = ErrUnknown // the entry was there, and is no longer
		}
		if perr := w.pause(ctx, attempt+1); perr != nil {
			return fail(fmt.Errorf("%w: %w", perr, err))
		}
	}
}

// errOvertaken occurs when another writer appends between the reading of a log and the begin record.
var errOvertaken = errors.New("another writer was faster")

// settle reads the log from the last known entry on, and returns the position of want, or 0 if it is not there.
// The tries of want have the numbers from firstTry on, and any of them counts.
func (w *Writer) settle(ctx context.Context, firstTry uint64, want record, body [][]byte) (found Pos, err error) {
	known := w.last
	based := known.pos == 0
	unmoved := known.id == recordID{} || w.log.Epoch() == w.epoch // an unreadable entry is still the same entry
	err = w.log.Read(ctx, w.alias, known.pos, End, func(e Entry) error {
		r, perr := parseRecord(w.seed, e.Data)
		if perr == errNewer {
			return fmt.Errorf("task log of %s: %w", w.alias, perr)
		}
		readable := perr != errHead
		if e.Pos == known.pos && (readable && r.id == known.id || !readable && unmoved) {
			based = true
			return nil
		}
		stops, fence := r.fences()
		if fence {
			r.incarnation = 0 // it does not count
			if stops == w.opt.ID {
				r.incarnation = w.line.incarnation + 1
			}
		}
		switch {
		case readable && w.outranked(r.incarnation, r.id.writer):
			// A higher incarnation may have purged our last entry: this is no reason to think that the log
			// went back.
			if found != 0 {
				return ErrStop // we were in time; the next append will see it
			}
			if !w.begun && r.incarnation == w.line.incarnation {
				return errOvertaken
			}
			return &FencedError{Alias: w.alias, Mine: w.line.incarnation, By: r.incarnation}
		case !based:
			return nil // it went back; look on whether there is a higher incarnation
		case !readable:
			return &DamagedError{Alias: w.alias, Near: e.Pos, What: "an entry that cannot be read follows this incarnation's last one"}
		case r.incarnation == w.line.incarnation && r.id.number > w.line.id.number:
			w.land(e.Pos, r)
			if r.id.number >= firstTry || r.repeats(want, body) {
				found = e.Pos
			}
		case !w.begun:
			return errOvertaken
		default:
			w.last = base{e.Pos, r.id} // it does not count, see line
		}
		return nil
	})
	if err == nil && !based {
		err = &WentBackError{Alias: w.alias, Known: known.pos}
	}
	return found, err
}

// outranked reports whether a record of that incarnation and writer fences w. If two writers have one incarnation, which is
// possible only after the log went back, the one in the log wins.
func (w *Writer) outranked(i msgid.Incarnation, writer uint64) bool {
	return i > w.line.incarnation || i == w.line.incarnation && writer != w.opt.ID
}

// land takes note of a record of ours that is in the log.
func (w *Writer) land(pos Pos, r record) {
	w.last, w.line.id, w.bridged = base{pos, r.id}, r.id, false
	switch r.kind {
	case kindDeterminants:
		w.count++
		w.needed = r.id
	case kindCommit:
		if c, ok := parseCommit(r.body); ok {
			w.landed = landed{c.upload, w.last, w.count}
			w.needed = r.id
		}
	}
}
