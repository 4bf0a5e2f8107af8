package results

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A quote is a value with the answer that a service gave for it.
type quote struct{ N, Price int }

// quoting returns a service that never gives the same answer twice.
func quoting() func(context.Context, int) (quote, error) {
	price := 0
	return func(_ context.Context, n int) (quote, error) { price++; return quote{n, price}, nil }
}

func quoteTotal(in stream.Stream[quote]) stream.Stream[stream.Entry[int, int]] {
	return stream.Aggregate(stream.KeyBy(in, func(quote) int { return 0 }), "total", func(sum *int, q quote) { *sum += q.Price })
}

// checkQuotes checks that the values 0 to n-1 came once and in order, and that the total is theirs.
func checkQuotes(t testing.TB, quotes []quote, totals []stream.Entry[int, int], n int) {
	t.Helper()
	sum := 0
	for i, q := range quotes {
		if sum += q.Price; q.N != i {
			t.Fatalf("value %d is at place %d", q.N, i)
		}
	}
	if len(quotes) != n || len(totals) != 1 || totals[0].Value != sum {
		t.Fatalf("%d values with the sum %d and the totals %v, want %d values and that sum", len(quotes), sum, totals, n)
	}
}

func TestALookupWhoseAnswersChange(t *testing.T) {
	run := func(declare func(stream.Stream[quote]) stream.Stream[quote]) ([]quote, error) {
		h := streamtest.New(t)
		in := streamtest.In[int](h, "in")
		out := streamtest.Out(h, "out", declare(stream.TryMap(in.Stream(), "lookup", quoting())))
		in.Send(1, 2, 3)
		for h.Start(); len(out.Values()) == 0 && h.Step(); {
		}
		h.Kill("lookup")
		err := h.TryFinish()
		return out.Values(), err
	}
	if got, err := run(stream.Stream[quote].Nondeterministic); err != nil || len(got) != 3 {
		t.Errorf("%v, %v, want 3 values", got, err)
	}
	if _, err := run(stream.Stream[quote].Isolate); err == nil || !strings.Contains(err.Error(), "call Nondeterministic on the step's stream") {
		t.Errorf("undeclared: %v, want the remedy", err)
	}
}

func TestNoStepSeesTwoAnswersForOneValue(t *testing.T) {
	t.Parallel()
	steps := map[string]func(stream.Stream[int]) stream.Stream[quote]{
		"TryMap": func(in stream.Stream[int]) stream.Stream[quote] {
			return stream.TryMap(in, "ask", quoting()).Nondeterministic()
		},
		"Lookup": func(in stream.Stream[int]) stream.Stream[quote] {
			return stream.Lookup(in, "ask", quoting(), stream.InFlight(2))
		},
	}
	for name, step := range steps {
		for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
			if name != "Lookup" && s == strategy.Barrier && nightly.Pick(true, false) {
				continue
			}
			t.Run(fmt.Sprint(name, "/", s), func(t *testing.T) {
				n := nightly.Pick(3, 20)
				streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
					in, seen := streamtest.In[int](h, "in"), map[int]int{}
					quotes := stream.Map(step(in.Stream()), "see", func(q quote) quote {
						if was, ok := seen[q.N]; ok && was != q.Price && s == strategy.Backtrack { // barrier rolls this step back too
							t.Errorf("value %d has the answers %d and %d", q.N, was, q.Price)
						}
						seen[q.N] = q.Price
						return q
					})
					out, total := streamtest.Out(h, "out", quotes), streamtest.Out(h, "sum", quoteTotal(quotes))
					for i := range n {
						in.Send(i)
					}
					h.Finish()
					checkQuotes(t, out.Values(), total.Values(), n)
				}, streamtest.WithStrategy(s))
			})
		}
	}
}

// The state of a nondeterministic step agrees with its output.
func TestANondeterministicStepWithState(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in, draws := streamtest.In[int](h, "in"), 0
		type drawn struct{ All []int }
		lists := stream.Aggregate(stream.KeyBy(in.Stream(), func(int) int { return 0 }).Every(time.Second), "draw", func(d *drawn, _ int) {
			draws++
			d.All = append(d.All, draws)
		}).Nondeterministic()
		out := streamtest.Out(h, "out", lists)
		in.Send(1, 2)
		h.Advance(time.Second)
		in.Send(3)
		h.Finish()
		got := out.Values()
		if len(got) != 2 || len(got[1].Value.All) != 3 || !slices.Equal(got[0].Value.All, got[1].Value.All[:2]) {
			t.Errorf("%v, want a list of two draws, and the same with a third", got)
		}
	})
}

func TestLookupKeepsWatermarksAndEventTime(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[event](h, "in")
		timed := stream.AssignTime(in.Stream(), "time", event.when, 0)
		known := stream.Lookup(timed, "ask", func(_ context.Context, e event) (event, error) { return e, nil }, stream.InFlight(1))
		windows := stream.Window(stream.KeyBy(known, event.key), stream.Tumbling(time.Minute))
		out := counts(h, windows.DropLate().Count("count"))
		in.Send(at("a", 0), at("a", time.Second), at("a", 2*time.Minute), at("a", 2*time.Second))
		h.Settle()
		same(t, out.Values(), "12:00 a 2")
		h.Finish()
		same(t, out.Values(), "12:00 a 2", "12:02 a 1")
	})
}

func TestLookupPolicies(t *testing.T) {
	tries := map[int]int{}
	// Value n fails n times, and 9 panics.
	ask := func(_ context.Context, n int) (int, error) {
		if tries[n]++; n == 9 {
			panic("nine")
		} else if tries[n] <= n {
			return 0, errors.New("no")
		}
		return n, nil
	}
	begin := func(options ...stream.LookupOption) (*streamtest.Harness, *streamtest.Input[int], stream.Stream[int]) {
		clear(tries)
		h := streamtest.New(t)
		in := streamtest.In[int](h, "in")
		return h, in, stream.Lookup(in.Stream(), "ask", ask, options...)
	}

	h, in, s := begin(stream.Backoff(2, time.Hour, time.Hour))
	s.Retry(1, time.Hour).IncludePanics()
	out := streamtest.Out(h, "out", s)
	dead := streamtest.Out(h, "dead", stream.Map(stream.DeadLetters[int](s), "text", func(d stream.Dead[int]) string {
		return fmt.Sprint(d.Value, " ", d.Reason)
	}))
	in.Send(5, 6, 9, 0)
	h.Finish()
	if !slices.Equal(out.Values(), []int{5, 0}) || tries[6] != 6 || tries[9] != 2 {
		t.Errorf("%v after the tries %v", out.Values(), tries)
	}
	same(t, dead.Values(), "6 no", "9 panic: nine")

	h, in, s = begin()
	out = streamtest.Out(h, "out", s.Drop())
	in.Send(1, 0)
	h.Settle()
	same(t, out.Values(), "0")
	in.Send(9)
	var panicked *bolt.PanicError
	if err := h.TrySettle(); !errors.As(err, &panicked) || !strings.Contains(string(panicked.Stack), "lookup_test.go") || h.Dropped() != 1 {
		t.Errorf("a panic that the policy does not include: %v, %d dropped", err, h.Dropped())
	}

	h, in, s = begin()
	out = streamtest.Out(h, "out", s)
	in.Send(0, 1)
	var failed *bolt.TupleError
	if err := h.TrySettle(); !errors.As(err, &failed) || failed.ID.Seq != 2 {
		t.Errorf("without a policy: %v", err)
	}
	h.Restart()
	h.Finish()
	same(t, out.Values(), "0", "1")
}

func TestLookupWaitsOutAnOutageInStreamtest(t *testing.T) {
	h, down := streamtest.New(t), true
	in := streamtest.In[int](h, "in")
	out := streamtest.Out(h, "out", stream.Lookup(in.Stream(), "ask", func(_ context.Context, n int) (int, error) {
		if down {
			return 0, bolt.Outage(errors.New("the service is down"))
		}
		return n, nil
	}, stream.InFlight(1)).Drop())
	in.Send(1)
	h.Advance(time.Second)
	if len(out.Values()) > 0 || h.Dropped() > 0 {
		t.Errorf("%v and %d dropped during an outage", out.Values(), h.Dropped())
	}
	down = false
	h.Advance(time.Minute)
	same(t, out.Values(), "1")
}

func TestLookupCacheIsNotChangedByALaterStep(t *testing.T) {
	h, calls := streamtest.New(t), 0
	in := streamtest.In[[]byte](h, "in")
	found := stream.Lookup(in.Stream(), "ask", func(_ context.Context, key []byte) ([]int, error) {
		calls++
		return []int{calls}, nil
	}, stream.Cache(10, time.Minute))
	out := streamtest.Out(h, "out", stream.Update(found, "change", func(v *[]int) { (*v)[0] *= 10 }))
	in.Send([]byte("a"), []byte("b"), []byte("a"), []byte("a"))
	h.Advance(time.Minute)
	in.Send([]byte("a"))
	h.Finish()
	if got := fmt.Sprint(out.Values()); got != "[[10] [20] [10] [10] [30]]" {
		t.Error(got)
	}
}

func TestLookupMayKeepItsValues(t *testing.T) {
	type value struct {
		B []byte
		S []int
		M map[int]int
	}
	h := streamtest.New(t)
	in := streamtest.In[value](h, "in")
	var kept []value
	twice := stream.Merge(in.Stream(), in.Stream())
	out := streamtest.Out(h, "out", stream.Lookup(twice, "ask", func(_ context.Context, v value) ([]byte, error) {
		kept = append(kept, v)
		return v.B, nil
	}))
	in.Send(value{[]byte{1}, []int{1}, map[int]int{1: 1}}, value{[]byte{2}, []int{2}, map[int]int{2: 2}})
	h.Finish()
	same(t, out.Values(), "[1]", "[1]", "[2]", "[2]")
	same(t, kept, "{[1] [1] map[1:1]}", "{[1] [1] map[1:1]}", "{[2] [2] map[2:2]}", "{[2] [2] map[2:2]}")
}

func TestLookupGivesUpTheValueWhoseKeyPanics(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[int](h, "in")
	found := stream.LookupBy(in.Stream(), "ask", func(n int) int { return 6 / n }, func(_ context.Context, n int) (int, error) { return n, nil },
		func(n, _ int) int { return n }, stream.Cache(10, time.Minute))
	out := streamtest.Out(h, "out", found.Drop().IncludePanics())
	in.Send(1, 0, 2)
	h.Finish()
	same(t, out.Values(), "1", "2")
}

// Values that share an answer keep their own fields.
func TestLookupBySharesAnswersAndNotValues(t *testing.T) {
	h, calls := streamtest.New(t), 0
	in := streamtest.In[event](h, "in")
	out := streamtest.Out(h, "out", stream.LookupBy(in.Stream(), "ask", event.key,
		func(context.Context, string) (int, error) { calls++; return calls, nil },
		func(e event, answer int) string { return fmt.Sprintf("%s %v %d", e.Key, e.At.Sub(noon), answer) }, stream.Cache(10, time.Minute)))
	in.Send(at("a", 1), at("b", 2), at("a", 3))
	h.Finish()
	same(t, out.Values(), "a 1ns 1", "b 2ns 2", "a 3ns 1")
}

func TestCacheOfValuesThatAreNoKeys(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[[]int](h, "in").Stream()
	streamtest.Out(h, "out", stream.Lookup(in, "ask", func(context.Context, []int) (int, error) { return 0, nil }, stream.Cache(1, 1)))
	if err := refusal(h); err == nil || !strings.Contains(err.Error(), "use LookupBy") {
		t.Errorf("got %v", err)
	}
}

func TestLookupRefusals(t *testing.T) {
	for want, option := range map[string]stream.LookupOption{
		"InFlight(0)":          stream.InFlight(0),
		"Timeout(0s)":          stream.Timeout(0),
		"Backoff(1, 2ns, 1ns)": stream.Backoff(1, 2, 1),
		"Cache(0, 1ns)":        stream.Cache(0, 1),
	} {
		h := streamtest.New(t)
		streamtest.Out(h, "out", stream.Lookup(streamtest.In[int](h, "in").Stream(), "ask", quoting(), option))
		if err := refusal(h); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	h := streamtest.New(t)
	streamtest.Out(h, "out", streamtest.In[int](h, "in").Stream().Nondeterministic())
	if err := refusal(h); err == nil || !strings.Contains(err.Error(), "into a step behind it") {
		t.Errorf("a source: %v", err)
	}
	h = streamtest.New(t)
	combined := stream.KeyBy(streamtest.In[int](h, "in").Stream(), func(n int) int { return n }).Combine()
	streamtest.Out(h, "out", stream.Reduce(combined, "sum", func(a, b int) int { return a + b }).Nondeterministic())
	if err := refusal(h); err == nil || !strings.Contains(err.Error(), "leave Combine out") {
		t.Errorf("with Combine: %v", err)
	}
}
