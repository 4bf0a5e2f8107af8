package askback_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/stream"
)

// A tickedSink passes its values to a function, and is ticked on an interval, or never.
type tickedSink[T any] struct {
	every time.Duration
	write func(T) error
}

func (s tickedSink[T]) Every() time.Duration                              { return s.every }
func (s tickedSink[T]) New() stream.Writer[T]                             { return s }
func (s tickedSink[T]) Write(_ context.Context, v T) error                { return s.write(v) }
func (tickedSink[T]) Tick(context.Context, time.Time, bolt.Emitter) error { return nil }

// The tick of a sink is not in the plan, so a sink without one may find turns and ticks in a log that is not drained.
func TestSinkLosesItsTick(t *testing.T) {
	dir := t.TempDir()
	for i, in := range []upTo{{n: 50}, {n: 100, last: true}} {
		every := []time.Duration{time.Millisecond, 0}[i]
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		var newest atomic.Int64
		top := stream.New("ticks")
		dead := stream.To(stream.From(top, "in", in), "out", tickedSink[int64]{every, func(v int64) error {
			if v%10 == 9 {
				return errors.New("a nine")
			}
			return nil
		}}).DeadLetters()
		stream.To(dead.Rebalance(), "lost", tickedSink[stream.Dead[int64]]{write: func(d stream.Dead[int64]) error {
			if newest.Store(d.Value); d.Value == 49 && !in.last {
				stop()
			}
			return nil
		}})
		_, err := askback.Run(ctx, top, askback.WithDir(dir), askback.WithSnapshotEvery(time.Hour))
		if in.last && err != nil || newest.Load() != int64(in.n-1) {
			t.Fatalf("run %d: %v; the last dead letter is %d", i, err, newest.Load())
		}
	}
}
