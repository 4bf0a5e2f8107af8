package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
)

// contextOfRun is the context of an incarnation that no snapshot has restored.
func contextOfRun(run uint64, incarnation msgid.Incarnation) bolt.Context {
	ctx := bolttest.NewContext("sink", 0, 1)
	ctx.Who.Run, ctx.Who.Incarnation = run, incarnation
	return ctx
}

// A run begins afresh where an earlier one has left its positions, and is killed at each statement in turn, the first time, and at each of
// two, before any snapshot. Whichever incarnation gets further, the old positions are refused, and no row is taken for written.
// A run that begins where none was takes its own positions over in the same way, and writes each row once.
func TestClaimKilled(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	for _, hold := range []bool{false, true} {
		for _, old := range []bool{true, false} {
			t.Run(fmt.Sprintf("hold=%v, earlier run=%v", hold, old), func(t *testing.T) {
				for at := 1; claimKilled(t, w, hold, old, at); at++ {
				}
			})
		}
	}
}

// claimKilled kills the first incarnation at a step, and the second one at the same. It reports whether there was such a step.
func claimKilled(t *testing.T, w *world, hold, old bool, at int) (killed bool) {
	t.Helper()
	c := w.table(t, "n bigint, word text")
	if c.Hold = hold; hold {
		c = holding(c)
	}
	c.Batch = 1
	if old {
		if err := life(c, contextOfRun(1, msgid.Incarnation(1+at%2*6)), nil); err != nil {
			t.Fatal(err)
		}
		w.exec(t, "TRUNCATE "+table(c.Table))
	}
	var err error
	for incarnation := msgid.Incarnation(1); incarnation <= 4; incarnation++ {
		step := 0
		err = life(c, contextOfRun(2, incarnation), func(string) {
			if step++; step == at && incarnation <= 2 {
				killed = true
				panic(died{})
			}
		})
		if !errors.Is(err, errDied) {
			break
		}
	}
	switch {
	case old:
		if !errors.Is(err, bolt.ErrOutputExists) {
			t.Errorf("killed at step %d: error %v, want %v", at, err, bolt.ErrOutputExists)
		}
		w.has(t, c, "")
	case err != nil:
		t.Errorf("killed at step %d: %v", at, err)
	default:
		w.has(t, c, "1 x, 2 x")
	}
	return killed
}

var errDied = errors.New("killed")

// life is an incarnation that no snapshot has restored: it takes two rows and ends.
func life(c Config, ctx bolt.Context, step func(string)) (err error) {
	s := Bolt(c)()
	defer func() {
		if r := recover(); r != nil {
			if _, ok := r.(died); !ok {
				panic(r)
			}
			err = errDied
		}
		_ = s.(io.Closer).Close()
	}()
	db := &coreOf(s).db
	db.step = step
	if err := s.(bolt.Preparer).Prepare(ctx); err != nil {
		return err
	}
	for i := 1; i <= 2; i++ {
		t, err := numberedTuple(i, int64(i), "x")
		if err == nil {
			err = s.Execute(context.Background(), t, nil)
		}
		if err != nil {
			return err
		}
	}
	if err := s.(bolt.Ticker).Tick(context.Background(), time.Time{}, nil); err != nil {
		return err
	}
	if _, err := s.(bolt.Snapshotter).Snapshot(); err != nil {
		return err
	}
	db.step = nil // from here on the task would be restored from the snapshot
	if b, ok := s.(bolt.Committer); ok {
		return b.Commit()
	}
	return nil
}

func coreOf(b bolt.Bolt) *core {
	if _, holds := b.(bolt.Committer); holds {
		return &heldOf(b).core
	}
	return &directOf(b).core
}
