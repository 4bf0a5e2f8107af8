package results

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A step panics at negative values. Its source begins again after each panic, and sends other
// values under the same ids, as a task may that merges two inputs.
func TestPanicsWithReusedIDs(t *testing.T) {
	// after returns the first values until there were n panics, and then the second.
	after := func(n int, first, second []int) func(int) []int {
		return func(panics int) []int {
			if panics < n {
				return first
			}
			return second
		}
	}
	nine := []int{1, 2, 3, 4, 5, 6, 7, 8, 9}
	moving := func(panics int) []int { return slices.Insert(slices.Clone(nine), panics%10, -1) }
	for _, c := range []struct {
		name     string
		under    strategy.Strategy
		values   func(panics int) []int
		noPolicy bool
		panics   int // the source ends after so many; under ack there may be more
		fails    bool
	}{
		{"a good value gets the id", strategy.Barrier, after(2, []int{-1, 1}, []int{1, -1}), false, 4, false},
		{"a good value gets the id", strategy.Ack, after(2, []int{-1, 1}, []int{1}), false, 2, false},
		{"the id changes each time", strategy.Barrier, moving, false, 3, false},
		{"the id changes each time, no policy", strategy.Barrier, moving, true, 3, true},
		{"two values take turns", strategy.Barrier, func(n int) []int { return []int{-1 - n%2, 1, -2 + n%2} }, false, 8, false},
		{"the bytes change each time", strategy.Barrier, func(n int) []int { return []int{1, -1 - n, 2} }, false, 10, false},
		{"equal values have their own tries", strategy.Barrier, func(n int) []int { return append(moving(min(n, 3)), -1) }, false, 5, false},
		{"two values panic once each", strategy.Barrier, func(n int) []int { return []int{n - 2} }, true, 2, false},
		{"the id stays", strategy.Backtrack, after(0, nil, []int{1, -1, 2}), false, 2, false},
	} {
		t.Run(c.under.String()+", "+c.name, func(t *testing.T) {
			in := &shifting{values: c.values, enough: c.panics, fails: c.under == strategy.Ack}
			var executed sync.Map
			top := stream.New("panics")
			top.Restart(topology.RestartPolicy{Attempts: topology.Unlimited, Backoff: time.Millisecond, MaxBackoff: time.Millisecond})
			step := stream.Map(stream.From(top, "in", in).Rebalance(), "step", func(n int) int {
				if executed.Store(n, true); n < 0 {
					in.panics.Add(1)
					panic("negative")
				}
				return n
			}).Parallel(1)
			if !c.noPolicy {
				step.Drop().IncludePanics()
			}
			stream.To(step, "out", nowhere{})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := askback.Run(ctx, top, askback.WithStrategy(c.under), askback.WithSnapshotEvery(time.Hour),
				askback.OnLost(func(g askback.GivenUp) {
					if g.Tuple.Int(0) >= 0 {
						t.Errorf("a good value is given up: %v, %d", g.ID, g.Tuple.Int(0))
					}
				}))
			if _, panicked := errors.AsType[*bolt.PanicError](err); panicked != c.fails || !panicked && err != nil {
				t.Fatalf("Run returns %.200v", err)
			}
			panics := int(in.panics.Load())
			if panics != c.panics && !in.fails {
				t.Errorf("%d panics, want %d", panics, c.panics)
			}
			for _, n := range c.values(panics) {
				if _, ok := executed.Load(n); n >= 0 && !ok && !c.fails {
					t.Errorf("%d is not executed", n)
				}
			}
		})
	}
}

// shifting is a source whose values depend on how many panics there were when its task began.
type shifting struct {
	values func(panics int) []int
	enough int
	fails  bool // after enough panics, for a strategy that does not restart it
	panics atomic.Int32
}

func (s *shifting) New() stream.Reader[int] {
	return &shifter{shifting: s, began: int(s.panics.Load())}
}

type shifter struct {
	*shifting
	began, sent int
}

func (s *shifter) Position(dst []byte) []byte { return append(dst, byte(s.sent)) }
func (s *shifter) Seek(position []byte) error { s.sent = int(position[0]); return nil }

func (s *shifter) Next(_ context.Context, out func(int)) error {
	switch values, enough := s.values(s.began), int(s.panics.Load()) >= s.enough; {
	case s.sent < len(values):
		out(values[s.sent])
		s.sent++
		return nil
	case !enough:
		return spout.ErrIdle
	case s.fails && s.began < s.enough:
		return errors.New("the source fails once")
	}
	return io.EOF
}

type nowhere struct{}

func (nowhere) New() stream.Writer[int]          { return nowhere{} }
func (nowhere) Write(context.Context, int) error { return nil }
