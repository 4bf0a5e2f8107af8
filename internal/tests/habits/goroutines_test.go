//go:build !race

// The programs of these tests have data races, which the race detector would report.

package habits_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/tuple"
)

func TestEmitFromSeveralGoroutines(t *testing.T) {
	const inputs, workers, each = 20, 4, 2000
	for _, locks := range []bool{false, true} {
		b, x, got := through(inputs, bolt.Func(func(_ context.Context, in tuple.Tuple, out bolt.Emitter) error {
			var mu sync.Mutex
			var wg sync.WaitGroup
			for w := range int64(workers) {
				wg.Go(func() {
					defer func() { _ = recover() }()
					for i := range int64(each) {
						if locks {
							mu.Lock()
						}
						_ = out.Emit((in.Int(0)*workers+w)*each + i)
						if locks {
							mu.Unlock()
						}
					}
				})
			}
			wg.Wait()
			return nil
		}))
		x.Drop()
		err := run(t, b)
		if err != nil && !locks {
			wantCause(t, err, "concurrently by several goroutines")
			continue
		}
		seen := map[any]bool{}
		for _, row := range got.Rows() {
			seen[row[0]] = true
		}
		if err != nil || len(seen) != inputs*workers*each || got.Len() != len(seen) {
			t.Errorf("with locks %t, %d tuples with %d numbers arrive; %v", locks, got.Len(), len(seen), err)
		}
	}
}

func TestRowsThatOverlapFailTheJob(t *testing.T) {
	b, _, _ := through(1, bolt.Func(func(_ context.Context, _ tuple.Tuple, out bolt.Emitter) error {
		row := out.Row()
		other := make(chan error)
		go func() { other <- out.Emit(1) }()
		return errors.Join(<-other, row.Int(2).Emit())
	}))
	wantCause(t, run(t, b), "concurrently by several goroutines")
}

// inBackground has a goroutine call emit until the test ends. It returns a function that starts it once.
func inBackground(t *testing.T) func(emit func()) {
	var once sync.Once
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	return func(emit func()) {
		once.Do(func() {
			wg.Go(func() {
				for ticks := time.Tick(time.Millisecond); t.Context().Err() == nil; <-ticks {
					emit()
				}
			})
		})
	}
}

func TestEmitAfterTheCallFailsTheJob(t *testing.T) {
	const cause = "goroutine"
	ofSpout, ofReader, ofBolt := inBackground(t), inBackground(t), inBackground(t)
	wantCause(t, run(t, fromSpout(counting(func(_ context.Context, _ uint64, out spout.Emitter) error {
		ofSpout(func() { _ = out.Emit(1) })
		return spout.ErrIdle
	}), 1)), cause)

	wantCause(t, run(t, fromReader(reading(func(_ context.Context, _ uint64, out func(uint64)) error {
		ofReader(func() { out(1) })
		return spout.ErrIdle
	}), 1)), cause)

	b := fromSpout(spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Emit(i) }).Rate(20), 1)
	b.Bolt("x", bolt.Func(func(_ context.Context, _ tuple.Tuple, out bolt.Emitter) error {
		ofBolt(func() { _ = out.Emit(1) })
		return nil
	})).Shuffle("in").Fields("n")
	wantCause(t, run(t, b), cause)
}
