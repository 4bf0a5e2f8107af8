package checkpointtest

import (
	"cmp"
	"context"
	"fmt"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/msgid"
)

// A Fate is the outcome of an append.
type Fate int

// The fates of an append.
const (
	Fine    Fate = iota
	Lost         // it is done, the answer is lost
	Dropped      // it is not done, there is no answer
	Late         // there is no answer; it is done just before the next operation
	Full         // no room
)

// Flaky is a Log with planned failures. It hides and damages entries on reading; the log beneath stays whole. It is for one
// goroutine, as a Writer is.
type Flaky struct {
	checkpoint.Log
	// Fates are taken from the front, one by each append; when they have run out all is fine.
	Fates []Fate
	// Damage flips bits of the byte at an index of the entry at a position; an index beyond the end means the
	// entry cannot be seen at all.
	Damage map[checkpoint.Pos]int
	// Deaf is how many of the next readings get no answer.
	Deaf int

	safe  checkpoint.Pos // Settled finds the entries up to here
	lags  bool           // and only those are Synced; else purging does not wait
	halts bool           // a reading gets no answer after its first entry
	late  func()
}

// Append implements checkpoint.Log.
func (f *Flaky) Append(ctx context.Context, alias msgid.Alias, expect checkpoint.Pos, data []byte) (checkpoint.Pos, error) {
	f.arrive()
	fate := Fine
	if len(f.Fates) > 0 {
		fate, f.Fates = f.Fates[0], f.Fates[1:]
	}
	do := func(data []byte) (checkpoint.Pos, error) { return f.Log.Append(ctx, alias, expect, data) }
	switch fate {
	case Lost:
		_, _ = do(data)
	case Dropped:
	case Late:
		kept := append([]byte(nil), data...)
		f.late = func() { _, _ = do(kept) }
	case Full:
		return 0, fmt.Errorf("flaky: %w", checkpoint.ErrFull)
	default:
		return do(data)
	}
	return 0, fmt.Errorf("flaky: %w", checkpoint.ErrUnknown)
}

// Read implements checkpoint.Log.
func (f *Flaky) Read(ctx context.Context, alias msgid.Alias, from, to checkpoint.Pos, yield func(checkpoint.Entry) error) error {
	f.arrive()
	if f.Deaf > 0 {
		f.Deaf--
		return fmt.Errorf("flaky: %w", checkpoint.ErrUnknown)
	}
	return f.Log.Read(ctx, alias, from, to, func(e checkpoint.Entry) error {
		e, ok := f.damage(e)
		switch {
		case !ok:
			return nil
		case f.halts:
			return cmp.Or(yield(e), checkpoint.ErrUnknown)
		}
		return yield(e)
	})
}

// Last implements checkpoint.Log, by reading all.
func (f *Flaky) Last(ctx context.Context, alias msgid.Alias) (last checkpoint.Entry, err error) {
	err = f.Read(ctx, alias, 0, checkpoint.End, func(e checkpoint.Entry) error {
		last = e
		return nil
	})
	return last, err
}

// Purge implements checkpoint.Log.
func (f *Flaky) Purge(ctx context.Context, alias msgid.Alias, below checkpoint.Pos) error {
	f.arrive()
	return f.Log.Purge(ctx, alias, below)
}

// Synced implements checkpoint.Log.
func (f *Flaky) Synced(_ context.Context, _ msgid.Alias, at checkpoint.Pos) (bool, error) {
	return !f.lags || at <= f.safe, nil
}

// Settled implements checkpoint.Log.
func (f *Flaky) Settled(ctx context.Context, alias msgid.Alias) (newest checkpoint.Pos, err error) {
	err = f.Log.Read(ctx, alias, 0, f.safe, func(e checkpoint.Entry) error {
		newest = e.Pos
		return nil
	})
	return newest, err
}

// arrive lets a late append arrive.
func (f *Flaky) arrive() {
	if late := f.late; late != nil {
		f.late = nil
		late()
	}
}

func (f *Flaky) damage(e checkpoint.Entry) (checkpoint.Entry, bool) {
	at, ok := f.Damage[e.Pos]
	if !ok {
		return e, true
	}
	if at >= len(e.Data) {
		return e, false
	}
	e.Data = append([]byte(nil), e.Data...)
	e.Data[at] ^= 0x10
	return e, true
}

// Headless is a Log whose last entry reads as damaged, so that a restore reads all of it.
type Headless struct{ checkpoint.Log }

// Last implements checkpoint.Log.
func (h Headless) Last(ctx context.Context, alias msgid.Alias) (checkpoint.Entry, error) {
	e, err := h.Log.Last(ctx, alias)
	e.Data = nil
	return e, err
}
