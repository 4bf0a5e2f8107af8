package checkpoint

import (
	"cmp"
	"context"
	"fmt"

	"github.com/askback/askback/internal/keyed/changelog"
)

// The entries of a task with files lie scattered among those, and a server reads all that is between them
// to find them or to remove them. Unless the log is full, such a task therefore purges in steps, and sweeps
// only when it is restarted often.
const (
	purgeSteps = 16
	leastStep  = 256 // positions
	sweepAfter = 8   // incarnations that have entries in the log
)

// Purge removes the entries that no restore can need any more: those that only serve snapshots older than the newest full
// one that is safe from a power cut and is not the newest of all. So there are always two to choose from; with
// Options.Accept, the last one that was accepted is among them. Call it after a commit; it may find no entry to remove.
//
// It also removes a few of the files that no snapshot in the log needs, and many after ErrFull. Then a task with
// files keeps only the newest full snapshot, once that is safe.
func (w *Writer) Purge(ctx context.Context) error {
	most := removeAtOnce
	if w.noRoom {
		defer func() { w.noRoom = false }()
		most = removeWhenFull
		if w.files.used && w.files.settled.incarnation < w.line.incarnation {
			w.swept = false // more files may be orphans by now
		}
	}
	if err := w.purgeEntries(ctx); err != nil {
		return err
	}
	return w.removeFiles(ctx, most)
}

// PurgeAll is Purge as after ErrFull, for a task with files that takes no more snapshots just now.
func (w *Writer) PurgeAll(ctx context.Context) error {
	w.noRoom = true
	return w.Purge(ctx)
}

// HasFiles reports whether the task is known to have stored files.
func (w *Writer) HasFiles() bool { return w.files.used }

func (w *Writer) purgeEntries(ctx context.Context) error {
	if err := w.sweep(ctx); err != nil {
		return err
	}
	next, least := 1, 2
	if w.opt.Accept != nil {
		next = 2 // the next one counts when another party has decided so, which the one after it proves
	} else if w.noRoom && w.files.used {
		least = 1 // the one before may hold an old base, and no further one comes without room
	}
	for len(w.fulls) > least && (w.stride == 0 || w.noRoom) {
		safe, err := w.safe(ctx, next)
		if err != nil {
			return err
		}
		if !safe {
			break
		}
		w.fulls = w.fulls[1:]
	}
	if len(w.fulls) < least || w.fulls[0].keep <= w.purged {
		return nil
	}
	if safe, err := w.safe(ctx, 0); err != nil || !safe {
		return err
	}
	if from := max(w.purged, w.first); w.files.used && !w.noRoom && from < w.fulls[0].keep {
		left := w.fulls[0].keep - from
		if w.stride = cmp.Or(w.stride, max(left/purgeSteps, leastStep)); left > w.stride {
			return w.purgeBelow(ctx, from+w.stride)
		}
	}
	if err := w.purge(ctx, w.fulls[0]); err != nil {
		return err
	}
	w.oldest = w.fulls[0].number
	return nil
}

// Kept returns how many snapshots, the newest ones of this writer, a restore may begin at: no later power cut lets it begin at an older one. It is
// 0 if it may begin at one of an earlier writer, or without any.
func (w *Writer) Kept() int {
	if w.oldest == 0 {
		return 0
	}
	return int(w.commits - w.oldest + 1)
}

// safe reports whether no power cut can remove the i-th full snapshot any more.
func (w *Writer) safe(ctx context.Context, i int) (bool, error) {
	f := &w.fulls[i]
	if f.safe {
		return true, nil
	}
	var err error
	if f.safe, err = w.log.Synced(ctx, w.alias, f.commit); err != nil {
		return false, fmt.Errorf("purge task log of %s: %w", w.alias, err)
	}
	return f.safe, nil
}

func (w *Writer) purgeBelow(ctx context.Context, below Pos) error {
	if err := w.log.Purge(ctx, w.alias, below); err != nil {
		return fmt.Errorf("purge task log of %s below %d: %w", w.alias, below, err)
	}
	w.purged = below
	return nil
}

// purge makes a full snapshot the oldest in the log.
func (w *Writer) purge(ctx context.Context, oldest full) error {
	if err := w.purgeBelow(ctx, oldest.keep); err != nil {
		return err
	}
	w.stride, w.files.oldest, w.files.stale = 0, oldest.needs, true
	for len(w.fulls) > 0 && w.fulls[0].commit < w.purged { // a sweep has passed it, and it would never be found safe
		w.fulls = w.fulls[1:]
	}
	return nil
}

// sweep purges what earlier incarnations have left, once. Of their snapshots only those of the newest chain are known here, which
// no incarnation may live long enough to find safe; so it looks for two full ones that are.
func (w *Writer) sweep(ctx context.Context) error {
	if w.swept {
		return nil
	}
	if w.files.used && !w.noRoom {
		err := w.log.Read(ctx, w.alias, 0, End, func(e Entry) error {
			r, _ := parseRecord(w.seed, e.Data)
			w.swept, w.first = r.incarnation+sweepAfter > w.line.incarnation, e.Pos
			return ErrStop
		})
		if err != nil {
			return fmt.Errorf("purge task log of %s: %w", w.alias, err)
		}
		if w.swept {
			return nil
		}
	}
	to, err := w.log.Settled(ctx, w.alias)
	if err != nil {
		return fmt.Errorf("purge task log of %s: %w", w.alias, err)
	}
	w.swept = true
	if to == 0 {
		return nil
	}
	s := newScan(w.alias, &w.opt, true)
	s.listed = map[changelog.ID]bool{}
	if err := s.read(ctx, w.log, 0, to); err != nil {
		return fmt.Errorf("purge task log of %s: %w", w.alias, err)
	}
	w.files.used = w.files.used || s.files
	if s.listed != nil && s.damaged == 0 && s.refused == nil {
		w.files.settled, w.files.stale = census{s.listed, s.line.incarnation}, true
	}
	if n := len(s.fulls); n >= 2 && s.fulls[n-2].keep > w.purged {
		return w.purge(ctx, s.fulls[n-2])
	}
	return nil
}
