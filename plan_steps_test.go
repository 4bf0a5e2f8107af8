package askback_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// An upTo reads the numbers below its value, and then waits, or ends if it is the last.
type upTo struct {
	n, next byte
	last    bool
}

func (u upTo) New() stream.Reader[int64]   { return &u }
func (u *upTo) Position(dst []byte) []byte { return append(dst, u.next) }
func (u *upTo) Seek(at []byte) error       { u.next = at[0]; return nil }

func (u *upTo) Next(_ context.Context, out func(int64)) error {
	switch {
	case u.next < u.n:
		out(int64(u.next))
		u.next++
		return nil
	case u.last:
		return io.EOF
	}
	return spout.ErrIdle
}

// A tallier counts its values in its snapshot, sums them in keyed state, and passes them on.
type tallier[K any] struct {
	n        byte
	sums     *stream.State[K, int64]
	restored *atomic.Int64
}

func (p *tallier[K]) Open(c *stream.Context) (err error) {
	p.sums, err = stream.OpenState[K, int64](c, "sums")
	return err
}

func (p *tallier[K]) Snapshot() ([]byte, error) { return []byte{p.n}, nil }
func (p *tallier[K]) Restore(b []byte) error    { p.n = b[0]; p.restored.Add(1); return nil }

// stepsRun is one deploy of a topology with fused steps, of which some keep state.
type stepsRun struct {
	filters  []string // the places that have a Filter
	last     bool     // the input goes on to its end; else the run is stopped at a snapshot half-way
	strategy strategy.Strategy
	restored atomic.Int64 // how many steps were restored from a snapshot
	total    atomic.Int64 // of the numbers and their counts, over both steps
}

func runSteps[K any](t *testing.T, dir string, r *stepsRun) error {
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	filter := func(s stream.Stream[int64], place string) stream.Stream[int64] {
		if slices.Contains(r.filters, place) {
			return stream.Filter(s, place, func(int64) bool { return true })
		}
		return s
	}
	tally := func(s stream.Stream[int64], name string) stream.Stream[int64] {
		return stream.Process(name, func() *tallier[K] {
			return &tallier[K]{restored: &r.restored}
		}, stream.On(s, func(p *tallier[K], _ *stream.Context, v int64, out func(int64)) error {
			p.n++
			*p.sums.At(*new(K)) += v
			out(v)
			return nil
		}), stream.OnEnd(func(p *tallier[K], _ *stream.Context, _ func(int64)) error {
			r.total.Add(int64(p.n))
			for _, sum := range p.sums.All() {
				r.total.Add(sum)
			}
			return nil
		}))
	}
	in := upTo{n: 50}
	if r.last {
		in = upTo{n: 100, last: true}
	}
	top := stream.New("steps")
	s := filter(stream.From(top, "in", in), "behind-source")
	s = filter(stream.AssignTime(s, "clock", func(v int64) time.Time { return time.Unix(v, 0) }, 0), "behind-clock")
	filter(tally(filter(tally(s, "first"), "between"), "second"), "at-end")

	// A source lets go only of tuples that a durable snapshot of their target covers.
	watch := askback.OnProgress(func(p askback.Progress) {
		if !r.last && !slices.ContainsFunc(p.Tasks, func(i askback.TaskInfo) bool {
			return i.Counts.Snapshots == 0 || i.Alias.Operator == "in" && (i.Counts.Emitted < 50 || i.Retained > 0)
		}) {
			stop()
		}
	})
	_, err := askback.Run(ctx, top, askback.WithDir(dir), askback.WithStrategy(r.strategy), askback.WithSnapshotEvery(5*time.Millisecond), watch)
	if !r.last && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

const stepsTotal = 2 * (100 + 99*100/2)

func TestStepsThatComputeComeAndGo(t *testing.T) {
	all := []string{"behind-source", "behind-clock", "between", "at-end"}
	for name, filters := range map[string][2][]string{"added": {nil, all}, "removed": {all, nil}} {
		t.Run(name, func(t *testing.T) {
			dir, next := t.TempDir(), &stepsRun{filters: filters[1], last: true}
			if err := runSteps[string](t, dir, &stepsRun{filters: filters[0]}); err != nil {
				t.Fatal(err)
			}
			if err := runSteps[string](t, dir, next); err != nil || next.restored.Load() != 2 || next.total.Load() != stepsTotal {
				t.Errorf("%v; %d steps restored, total %d", err, next.restored.Load(), next.total.Load())
			}
		})
	}
}

func TestOtherStrategyIsRefused(t *testing.T) {
	for _, s := range [][2]strategy.Strategy{{strategy.Backtrack, strategy.Ack}, {strategy.Ack, strategy.Backtrack}} {
		dir, same := t.TempDir(), &stepsRun{strategy: s[0], last: true}
		if err := runSteps[string](t, dir, &stepsRun{strategy: s[0]}); err != nil {
			t.Fatal(err)
		}
		if err := runSteps[string](t, dir, &stepsRun{strategy: s[1], last: true}); !errors.Is(err, askback.ErrOtherPlan) {
			t.Errorf("%v after %v: %v", s[1], s[0], err)
		}
		if err := runSteps[string](t, dir, same); err != nil || same.total.Load() != stepsTotal {
			t.Errorf("%v again: %v, total %d", s[0], err, same.total.Load())
		}
	}
}

func TestStateWithOtherKeysFails(t *testing.T) {
	dir := t.TempDir()
	if err := runSteps[string](t, dir, &stepsRun{}); err != nil {
		t.Fatal(err)
	}
	if err := runSteps[int](t, dir, &stepsRun{last: true}); err == nil || !strings.Contains(err.Error(), `state "sums" holds a key of another type`) {
		t.Error(err)
	}
}
