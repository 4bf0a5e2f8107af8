package askback_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// drainAt returns a sink, and a channel that it closes at its n-th tuple.
func drainAt(n int64) (sink func() bolt.Bolt, start <-chan struct{}) {
	var seen atomic.Int64
	reached := make(chan struct{})
	return bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
		if seen.Add(1) == n {
			close(reached)
		}
		return nil
	}), reached
}

func endlessNumbers() spout.Source {
	return spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })
}

// A source that has ended does not keep the others from a drain.
func TestDrainBesideCompleteTasks(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier, strategy.Ack} {
		sink, start := drainAt(5000)
		b := topology.New("mixed")
		b.Spout("few", spout.Slice("one")).Fields("word")
		b.Spout("many", endlessNumbers()).Fields("n")
		b.Bolt("sink", sink).Global("few").Global("many")
		report, err := askback.Run(t.Context(), b, askback.WithStrategy(s), askback.WithDrain(start, time.Minute))
		if err != nil || !report.Drained {
			t.Errorf("%v: %v", s, err)
		}
	}
}

// A slowSpout takes its time for each tuple.
type slowSpout func()

func (s slowSpout) Next(_ context.Context, out spout.Emitter) error {
	s()
	time.Sleep(200 * time.Millisecond)
	return out.Row().Int(0).Emit()
}
func (slowSpout) Position(dst []byte) []byte { return dst }
func (slowSpout) Seek([]byte) error          { return nil }

// A drain waits for one call of a slow spout, and not for a frame of them.
func TestDrainOfSlowSpout(t *testing.T) {
	start := make(chan struct{})
	var calls atomic.Int64
	begin := sync.OnceFunc(func() { close(start) })
	b := topology.New("slow")
	b.Spout("slow", spout.Func(func() spout.Spout { return slowSpout(func() { begin(); calls.Add(1) }) })).Fields("n")
	sink, _ := drainAt(0)
	b.Bolt("sink", sink).Global("slow")
	_, err := askback.Run(t.Context(), b, askback.WithDrain(start, 0))
	must.Do(t, err)
	if n := calls.Load(); n >= 64 {
		t.Errorf("the spout was called %d times", n)
	}
}

func TestStrategyWithoutDrain(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.None, strategy.Acker} {
		sink, start := drainAt(10)
		b := topology.New("plain")
		b.Spout("many", endlessNumbers()).Fields("n")
		b.Bolt("sink", sink).Global("many")
		_, err := askback.Run(t.Context(), b, askback.WithStrategy(s), askback.WithDir(t.TempDir()), askback.WithDrain(start, 0))
		if !errors.Is(err, askback.ErrNotDrained) || !strings.Contains(err.Error(), s.String()) {
			t.Errorf("%v: %v", s, err)
		}
	}
}

// Nor does it wait for all the calls that a generator makes in one Next.
func TestDrainOfSlowGenerator(t *testing.T) {
	start := make(chan struct{})
	var calls atomic.Int64
	b := topology.New("slow")
	b.Spout("slow", spout.Generate(0, func(i int64, out spout.Emitter) error {
		if calls.Add(1) == 1 {
			close(start)
		}
		time.Sleep(200 * time.Millisecond)
		return out.Row().Int(i).Emit()
	})).Fields("n")
	sink, _ := drainAt(0)
	b.Bolt("sink", sink).Global("slow")
	_, err := askback.Run(t.Context(), b, askback.WithDrain(start, 0))
	must.Do(t, err)
	if n := calls.Load(); n >= 64 {
		t.Errorf("the function was called %d times", n)
	}
}
