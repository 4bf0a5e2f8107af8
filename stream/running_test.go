package stream_test

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

func byThree(in stream.Stream[int64]) stream.Keyed[int64, int64] {
	return stream.KeyBy(in, func(n int64) int64 { return n % 3 })
}

func TestRunning(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[int64](h, "in")
		out := streamtest.Out(h, "out", stream.Reduce(byThree(in.Stream()).Running(), "fold", func(sum, n int64) int64 { return 31*sum + n }).Parallel(2))
		sums, want, got := map[int64]int64{}, map[int64][]int64{}, map[int64][]int64{}
		for n := range int64(20) {
			sums[n%3] = 31*sums[n%3] + n
			want[n%3] = append(want[n%3], sums[n%3])
			if in.Send(n); n == 9 {
				h.Checkpoint()
			}
		}
		h.Finish()
		for _, e := range out.Values() {
			got[e.Key] = append(got[e.Key], e.Value)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestRunningWithExpiry(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[int64](h, "in")
		timed := stream.AssignTime(in.Stream(), "time", func(n int64) time.Time { return time.Unix(1e9+n, 0) }, 5*time.Second)
		out := streamtest.Out(h, "out", stream.Aggregate(byThree(timed).Running().ExpireAfter(20*time.Second), "fold", func(all *[]int64, n int64) { *all = append(*all, n) }))
		for _, n := range []int64{0, 6, 3, 60, 69, 9} { // the last is late
			in.Send(n)
			h.Advance(time.Second)
		}
		h.Finish()
		if got, want := fmt.Sprint(out.Values()), "[{0 [0]} {0 [0 3]} {0 [0 3 6]} {0 [60]} {0 [9]} {0 [60]} {0 [60 69]}]"; got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// A fused step keeps all results, as a sink does that writes batches.
func TestRunningResultsAreCopies(t *testing.T) {
	type sums struct {
		ByName map[string][]int64
		Big    *big.Int
	}
	h := streamtest.New(t)
	in := streamtest.In[int64](h, "in")
	results := stream.Aggregate(byThree(in.Stream()).Running(), "fold", func(s *sums, n int64) {
		if s.Big == nil {
			*s = sums{map[string][]int64{"a": {0}}, new(big.Int)}
		}
		s.ByName["a"][0] += n
		s.Big.Add(s.Big, big.NewInt(n))
	})
	var kept []sums
	stream.Filter(results, "keep", func(e stream.Entry[int64, sums]) bool { kept = append(kept, e.Value); return false })
	in.Send(3, 6, 9)
	h.Finish()
	if got, want := fmt.Sprint(kept), "[{map[a:[3]] 3} {map[a:[9]] 9} {map[a:[18]] 18}]"; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

// The fold's Retry must not add a value again for the failure of a fused step.
func TestRunningAddsOnce(t *testing.T) {
	h, failed := streamtest.New(t), false
	in := streamtest.In[int64](h, "in")
	counts := byThree(in.Stream()).Running().Count("fold").Retry(2, time.Millisecond)
	stream.TryMap(counts, "flaky", func(_ context.Context, e stream.Entry[int64, int64]) (int64, error) {
		if e.Value != 1 {
			t.Errorf("one value counts as %d", e.Value)
		}
		if failed {
			return 0, nil
		}
		failed = true
		return 0, errors.New("once")
	})
	in.Send(3)
	if err := h.TryFinish(); !failed {
		t.Errorf("no result: %v", err)
	}
}

func TestRunningIsRefused(t *testing.T) {
	type keyed = stream.Keyed[int64, int64]
	for name, declare := range map[string]func(keyed){
		"Every":   func(k keyed) { k.Every(time.Second).Count("x") },
		"Combine": func(k keyed) { k.Combine().Count("x") },
		"Window":  func(k keyed) { stream.Window(k, stream.AllTime()).Count("x") },
	} {
		top := stream.New("t")
		declare(byThree(stream.From(top, "in", stream.Slice[int64](1))).Running())
		if _, err := top.Builder().Build(); err == nil || !strings.Contains(err.Error(), "Running") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

type nowhereCounts struct{}

func (s nowhereCounts) New() stream.Writer[stream.Entry[int64, int64]]        { return s }
func (nowhereCounts) Write(context.Context, stream.Entry[int64, int64]) error { return nil }

func TestFoldThatNeverEmitsIsRefused(t *testing.T) {
	type keyed = stream.Keyed[int64, int64]
	endless, plain := stream.Generate(0, func(n int64) int64 { return n }), func(k keyed) keyed { return k }
	for name, c := range map[string]struct {
		from          stream.Source[int64]
		with          func(keyed) keyed
		sink, refused bool
	}{
		"endless":  {endless, plain, true, true},
		"combined": {endless, keyed.Combine, true, true},
		"no sink":  {endless, plain, false, false},
		"running":  {endless, keyed.Running, true, false},
		"every":    {endless, func(k keyed) keyed { return k.Every(time.Second) }, true, false},
		"empty":    {stream.Slice[int64](), plain, true, false},
		"unknown":  {struct{ stream.Source[int64] }{endless}, plain, true, false},
	} {
		top := stream.New("t")
		if counts := c.with(byThree(stream.From(top, "in", c.from))).Count("count"); c.sink {
			stream.To(counts, "out", nowhereCounts{})
		}
		got := must.Get(top.Builder().Build()).Refusal()
		if strings.Contains(fmt.Sprint(got), `source "in" never ends`) != c.refused {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// unending hides that a source is a generator.
type unending struct{ stream.Source[int64] }

func (unending) Endless() bool { return true }

// Only a job that generates its input may run just for its state.
func TestForEachWaitsForAFold(t *testing.T) {
	numbers := stream.Generate(0, func(n int64) int64 { return n })
	for refused, source := range map[bool]stream.Source[int64]{false: numbers, true: unending{numbers}} {
		top := stream.New("t")
		counts := byThree(stream.From(top, "in", source)).Count("count")
		stream.ForEach(counts, "out", func(context.Context, stream.Entry[int64, int64]) error { return nil })
		plan := must.Get(top.Builder().Build())
		if (plan.Refusal() != nil) != refused || len(plan.Warnings()) > 0 {
			t.Errorf("%T: refusal %v, warnings %q", source, plan.Refusal(), plan.Warnings())
		}
	}
}
