package results

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func itself[T any](v T) T { return v }

func ignore[T any](context.Context, T) error { return nil }

// After a kill a function that is fused with its source gets the values since the last snapshot again, in their order.
func TestForEachGoesOnFromASnapshot(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		repeated := false
		for steps := range 12 {
			h := streamtest.New(t, streamtest.WithStrategy(s))
			in := streamtest.In[int](h, "in")
			var got []int
			stream.ForEach(in.Stream(), "each", func(_ context.Context, v int) error {
				got = append(got, v)
				return nil
			})
			in.Send(1, 2, 3)
			h.Advance(time.Minute)
			in.Send(4, 5)
			h.KillAt(h.Steps()+steps, "in")
			h.Finish()
			again := slices.Equal(got, []int{1, 2, 3, 4, 5, 4, 5}) || slices.Equal(got, []int{1, 2, 3, 4, 4, 5})
			if repeated = repeated || again; !again && !slices.Equal(got, []int{1, 2, 3, 4, 5}) {
				t.Errorf("%v, killed after %d steps: got %v", s, steps, got)
			}
		}
		if !repeated {
			t.Errorf("%v: no kill came before the snapshot", s)
		}
	}
}

// The error of a step is a failure, also if it wraps one by which a source tells that it has no value.
func TestErrorOfAStepDoesNotEndItsSource(t *testing.T) {
	for _, cause := range []error{io.EOF, spout.ErrIdle} {
		top := stream.New("t")
		tried := stream.TryMap(stream.From(top, "in", stream.Slice(1, 2, 3)), "try", func(_ context.Context, v int) (int, error) {
			if v == 2 {
				return 0, fmt.Errorf("post: %w", cause)
			}
			return v, nil
		})
		stream.ForEach(tried, "out", ignore).Isolate()
		err := streamtest.Of(t, top).TryFinish()
		if e, is := errors.AsType[*bolt.TupleError](err); !is || e.Step != "try" || !errors.Is(err, cause) {
			t.Errorf("%v: the job ends with %v", cause, err)
		}
	}
}

// brokenOnce is a source of one value whose connection breaks before that.
type brokenOnce struct {
	err  *error
	done bool
}

func (b brokenOnce) New() stream.Reader[int] { return &b }

func (b *brokenOnce) Next(_ context.Context, out func(int)) (err error) {
	if err, *b.err = *b.err, nil; err != nil {
		return err
	}
	if b.done {
		return io.EOF
	}
	b.done = true
	out(1)
	return nil
}

func (b *brokenOnce) Position(dst []byte) []byte { return fmt.Append(dst, b.done) }

func (b *brokenOnce) Seek(position []byte) error {
	b.done = string(position) == "true"
	return nil
}

func TestOutageDoesNotEndASource(t *testing.T) {
	for _, outage := range []error{bolt.Outage(io.EOF), spout.Away(io.EOF), &url.Error{Op: "Get", Err: io.EOF}} {
		for _, where := range []string{"source", "sink"} {
			var ofSource, ofSink error = outage, nil
			if where == "sink" {
				ofSource, ofSink = nil, bolt.Outage(outage)
			}
			top, written, calls := stream.New("t"), false, 0
			stream.ForEach(stream.From(top, "in", brokenOnce{err: &ofSource}), "each", func(context.Context, int) (err error) {
				if calls++; calls <= 8 { // all that precede a restart
					err = ofSink
				}
				written = written || err == nil
				return err
			})
			if _, err := askback.Run(t.Context(), top); err != nil || !written {
				t.Errorf("%T of the %s: written %v, %v", outage, where, written, err)
			}
		}
	}
}

// wrapping is a reader that wraps the io.EOF of another.
type wrapping struct{ brokenOnce }

func (w wrapping) New() stream.Reader[int] { return &w }

func (w *wrapping) Next(ctx context.Context, out func(int)) error {
	if err := w.brokenOnce.Next(ctx, out); err != nil {
		return fmt.Errorf("read: %w", err)
	}
	return nil
}

// Only a bare io.EOF ends a source. A wrapped one is a failure, so no count is emitted as if it were final.
func TestOnlyABareEOFEndsASource(t *testing.T) {
	count := func(source stream.Source[int]) (got []int64, err error) {
		top := stream.New("t")
		counts := stream.KeyBy(stream.From(top, "in", source), itself).Combine().Count("count")
		stream.ForEach(counts, "each", func(_ context.Context, e stream.Entry[int, int64]) error {
			got = append(got, e.Value)
			return nil
		})
		natstest.Bubble(t, func(t *testing.T) { _, err = askback.Run(t.Context(), top) })
		return got, err
	}
	bare := brokenOnce{err: new(error)}
	if got, err := count(bare); err != nil || !slices.Equal(got, []int64{1}) {
		t.Errorf("a bare io.EOF gives the counts %v: %v", got, err)
	}
	if got, err := count(wrapping{bare}); !strings.Contains(fmt.Sprint(err), "read: EOF") || len(got) > 0 {
		t.Errorf("a wrapped io.EOF gives the counts %v: %v", got, err)
	}
}

// A drain repeats no call, also if the next program has another plan.
func TestForEachAcrossADeploy(t *testing.T) {
	var calls [20_000]atomic.Int32
	dir, begun := askback.WithDir(t.TempDir()), make(chan struct{})
	job := func(rate float64) (*stream.Topology, *stream.SinkStep[int64]) {
		top := stream.New("t")
		in := stream.From(top, "in", stream.Generate(int64(len(calls)), itself[int64]).Rate(rate))
		return top, stream.ForEach(in, "each", func(_ context.Context, i int64) error {
			if calls[i].Add(1) == 1 && i == 10 {
				close(begun)
			}
			return nil
		})
	}
	slow, each := job(100)
	each.Isolate()
	must.Get(askback.Run(t.Context(), slow, dir, askback.WithDrain(begun, 0)))
	fused, _ := job(0)
	if report := must.Get(askback.Run(t.Context(), fused, dir)); !report.Moved {
		t.Error("the state has not moved")
	}
	for i := range calls {
		if got := calls[i].Load(); got != 1 {
			t.Fatalf("value %d had %d calls", i, got)
		}
	}
}

func TestReplayDoesNotCallAFusedForEach(t *testing.T) {
	var calls, mapped atomic.Int32
	top, dir, rarely := stream.New("t"), askback.WithDir(t.TempDir()), askback.WithSnapshotEvery(time.Hour)
	in := stream.From(top, "in", stream.Slice(1, 2, 3))
	stream.ForEach(in, "each", func(context.Context, int) error { calls.Add(1); return nil })
	stream.ForEach(stream.Map(in, "map", func(v int) int { mapped.Add(1); return v }).Isolate(), "out", ignore)
	must.Get(askback.Run(t.Context(), top, dir, rarely))
	must.Get(askback.Replay(t.Context(), top, "map.0", dir, rarely))
	if calls.Load() != 3 || mapped.Load() != 6 {
		t.Errorf("%d calls of the function and %d of the map: want 3 and 6", calls.Load(), mapped.Load())
	}
}

// A short outage repeats only its own call, and the report counts the values.
func TestForEachGetsOverShortOutages(t *testing.T) {
	top, calls, got := stream.New("t"), 0, []int{}
	stream.ForEach(stream.From(top, "in", stream.Slice(1, 2, 3, 4, 5)), "each", func(_ context.Context, v int) error {
		if calls++; calls == 3 || calls == 6 {
			return bolt.Outage(errors.New("503"))
		}
		got = append(got, v)
		return nil
	})
	report := must.Get(askback.Run(t.Context(), top))
	if n := report.Totals().Consumed; !slices.Equal(got, []int{1, 2, 3, 4, 5}) || n != 5 {
		t.Errorf("got %v, counted as %d", got, n)
	}
}

// A source that reads in batches takes its turns, and so its snapshots, while a slow function works through one.
func TestSlowForEachMakesItsSourceYield(t *testing.T) {
	top := stream.New("t")
	stream.ForEach(stream.From(top, "in", stream.Slice(1)), "each", func(ctx context.Context, _ int) error {
		yield := reading.TaskOf(ctx).Yield()
		for end := time.Now().Add(time.Minute); !yield.Load(); time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				return errors.New("the source is not asked to yield")
			}
		}
		return nil
	})
	must.Get(askback.Run(t.Context(), top))
}

// A bolt that fails with io.EOF ends neither its source nor one pass over that.
func TestErrorOfABoltIsNoEnd(t *testing.T) {
	for _, passes := range []int{1, 2} {
		failed := false
		broken := bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
			if failed {
				return nil
			}
			failed = true
			return io.EOF
		})
		numbers := spout.Generate(3, func(i int64, out spout.Emitter) error { return out.Emit(i) })
		b := topology.New("t")
		b.Spout("in", spout.Repeat(spout.Through(numbers).Fields("n").Then("call", broken), passes)).Fields("n")
		err := streamtest.Of(t, b).TryFinish()
		if _, is := errors.AsType[*bolt.TupleError](err); !is {
			t.Errorf("%d passes: the job ends with %v", passes, err)
		}
	}
}
