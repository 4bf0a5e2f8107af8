package results

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// orderSource adds a source with event time.
func orderSource(h *streamtest.Harness, name string, bound time.Duration) (*streamtest.Input[event], stream.Stream[event]) {
	in := streamtest.In[event](h, name)
	return in, stream.AssignTime(in.Stream(), name+"-clock", event.when, bound)
}

// orderEqual compares values by their texts, in their order.
func orderEqual[T any](t testing.TB, values []T, want ...string) {
	t.Helper()
	var got []string
	for _, v := range values {
		got = append(got, fmt.Sprint(v))
	}
	if !slices.Equal(got, want) {
		t.Errorf("\n got %q\nwant %q", got, want)
	}
}

var orderYear2106 = time.Date(2106, 2, 7, 0, 0, 0, 0, time.UTC).Sub(noon)

func expiringCounts(t *testing.T, events []event, want ...string) {
	t.Helper()
	h := streamtest.New(t)
	in, timed := orderSource(h, "in", 0)
	out := streamtest.Out(h, "out", stream.KeyBy(timed, event.key).ExpireAfter(10*time.Minute).Count("count"))
	for _, e := range events {
		in.Send(e)
		restore(h)
	}
	h.Finish()
	same(t, out.Values(), want...)
}

// Values of one key that are a second apart are one count, whatever came before them.
func TestExpireAfterKeepsAKeyThatHasJustHadAValue(t *testing.T) {
	expiringCounts(t, []event{at("a", 0), at("a", time.Second), at("b", time.Hour), at("b", time.Hour+time.Second)}, "{a 2}", "{b 2}")
}

// After an hour without a value, a key that expires in ten minutes begins anew.
func TestExpireAfterBeginsAnewAfterASilence(t *testing.T) {
	expiringCounts(t, []event{at("a", 0), at("a", time.Second), at("a", time.Hour)}, "{a 2}", "{a 1}")
	expiringCounts(t, []event{at("a", 0), at("a", 10*time.Minute-1), at("a", 20*time.Minute-1)}, "{a 2}", "{a 1}")
}

// A value from a wrong clock is a result of its own, wherever it comes.
func TestExpireAfterKeepsAWrongClockApart(t *testing.T) {
	for place := range 5 {
		for _, wrong := range []time.Duration{orderYear2106, -50 * 365 * 24 * time.Hour} {
			events := []event{at("a", 0), at("a", time.Second), at("a", time.Hour), at("a", time.Hour+time.Second)}
			expiringCounts(t, slices.Insert(events, place, at("a", wrong)), "{a 2}", "{a 2}", "{a 1}")
		}
	}
}

func TestExpireAfterLosesNoLateValue(t *testing.T) {
	expiringCounts(t, []event{at("a", 0), at("a", time.Hour), at("a", 55*time.Minute), at("a", 20*time.Minute), at("b", 0), at("b", time.Second)},
		"{a 1}", "{a 2}", "{a 1}", "{b 2}")
}

// With one source, Every emits each value at the next tick: the first one too, and those within the bound.
func TestExpireAfterKeepsEveryLively(t *testing.T) {
	h := streamtest.New(t)
	in, timed := orderSource(h, "in", time.Minute)
	keys := stream.KeyBy(timed, event.key).ExpireAfter(10 * time.Minute).Every(time.Second)
	out := streamtest.Out(h, "out", stream.Aggregate(keys, "sum", func(n *int, _ event) { *n++ }))
	var want []string
	for _, c := range []struct {
		at   time.Duration
		want []string
	}{{0, []string{"{a 1}"}}, {time.Second, []string{"{a 2}"}}, {2 * time.Second, []string{"{a 3}"}}, {time.Hour, []string{"{a 3}", "{a 1}"}}} {
		in.Send(at("a", c.at))
		h.Advance(2 * time.Second)
		restore(h)
		want = append(want, c.want...)
		orderEqual(t, out.Values(), want...)
	}
}

// Values of unknown time do not expire early, though the watermark is a bound behind them.
func TestExpireAfterWithoutTimes(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		asReplayed(h)
		in, timed := orderSource(h, "in", 5*time.Minute)
		keys := stream.KeyBy(stream.Map(timed, "key", event.key), func(k string) string { return k })
		out := streamtest.Out(h, "out", keys.ExpireAfter(10*time.Minute).Count("count"))
		in.Send(at("a", 0), at("a", time.Second), at("b", time.Hour), at("c", 74*time.Minute), at("b", 69*time.Minute), at("c", 2*time.Hour))
		h.Settle()
		h.Finish()
		same(t, out.Values(), "{a 2}", "{b 2}", "{c 2}")
	})
}

// Nor do those of a source that is read ahead.
func TestExpireAfterWithoutTimesOfTwoSources(t *testing.T) {
	h := streamtest.New(t)
	asReplayed(h)
	fast, fastTimed := orderSource(h, "fast", 0)
	slow, slowTimed := orderSource(h, "slow", 0)
	keys := stream.Merge(stream.Map(fastTimed, "fast-key", event.key), stream.Map(slowTimed, "slow-key", event.key))
	out := streamtest.Out(h, "out", stream.KeyBy(keys, strings.ToLower).ExpireAfter(10*time.Minute).Count("count"))
	fast.Send(at("a", time.Hour), at("a", time.Hour))
	restore(h)
	slow.Send(at("b", 0), at("b", time.Second), at("c", 30*time.Minute), at("a", 61*time.Minute))
	h.Settle()
	h.Finish()
	same(t, out.Values(), "{a 3}", "{b 2}", "{c 1}")
}

// By processing time a key lives from the arrival of its value, also where ticks are rare.
func TestExpireAfterByProcessingTimeCountsFromArrival(t *testing.T) {
	h := streamtest.New(t, streamtest.WithTime(noon))
	in := streamtest.In[event](h, "in")
	out := streamtest.Out(h, "out", stream.KeyBy(in.Stream().ByProcessingTime(), event.key).ExpireAfter(time.Minute).Every(time.Hour).Count("count"))
	for _, wait := range []time.Duration{59*time.Minute + 30*time.Second, 59 * time.Second, time.Minute, 0} {
		in.Send(at("a", 0))
		h.Advance(wait)
		restore(h)
	}
	h.Finish()
	orderEqual(t, out.Values(), "{a 1}", "{a 1}", "{a 2}", "{a 1}") // the second is the tick's
}

// An invalid time, and a panic, are errors of the value that has them, though values wait.
func TestExpireAfterGivesUpTheRightValue(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[event](h, "in")
	timed := stream.AssignTime(in.Stream(), "clock", event.when, time.Hour).TimeBy(func(e event) time.Time {
		if e.Key == "zero" {
			return time.Time{}
		}
		return e.At
	})
	sums := stream.Aggregate(stream.KeyBy(timed, event.key).ExpireAfter(time.Minute), "sum", func(n *int, e event) {
		if e.Key == "panic" {
			panic("no")
		}
		*n++
	})
	dead := streamtest.Out(h, "dead", stream.Map(stream.DeadLetters[event](sums.IncludePanics()), "key", func(d stream.Dead[event]) string { return d.Value.Key }))
	out := streamtest.Out(h, "out", sums)
	in.Send(at("a", 0), at("zero", time.Second), at("panic", 2*time.Second), at("a", 3*time.Second))
	h.Finish()
	same(t, out.Values(), "{a 2}")
	same(t, dead.Values(), "zero", "panic")
}

// An orderValue is a value that can be told from all others.
type orderValue struct {
	Key  string
	At   time.Time
	N    int
	Text []byte
}

func (v orderValue) key() string    { return v.Key }
func (v orderValue) String() string { return string(v.Text) }

// An orderRun is random sources, whose values are out of order within the bound and often have the same time.
type orderRun struct {
	*rand.Rand
	bound, d time.Duration
	sources  [][]orderValue
	sorted   []orderValue // by time, then source, then arrival
}

func newOrderRun(seed uint64) *orderRun {
	r := &orderRun{Rand: rand.New(rand.NewPCG(seed, 61))}
	r.bound, r.d = time.Duration(r.IntN(3)*4)*time.Second, time.Duration(2+r.IntN(5))*time.Second
	for range 1 + seed%3 {
		var of []orderValue
		now := noon
		for range 25 {
			now = now.Add(time.Duration(r.IntN(3)+r.IntN(8)/7*20) * time.Second)
			n, late := len(r.sorted)+len(of), time.Duration(r.IntN(1+int(r.bound/time.Second)))*time.Second
			of = append(of, orderValue{string(rune('a' + r.IntN(3))), now.Add(-late), n, fmt.Append(nil, n)})
		}
		r.sources, r.sorted = append(r.sources, of), append(r.sorted, of...)
	}
	slices.SortFunc(r.sorted, func(a, b orderValue) int { return cmp.Or(a.At.Compare(b.At), a.N-b.N) })
	return r
}

// eachOrderRun calls declare with merged sources, each with a time function of its own. It then reads the sources ahead
// of each other, with kills and restores, and calls what declare has returned.
func eachOrderRun(t *testing.T, steps []string, declare func(r *orderRun, h *streamtest.Harness, all stream.Stream[orderValue]) (check func())) {
	for seed := range nightly.Seeds[uint64](6, 600) {
		r := newOrderRun(seed)
		for way := range min(3, 2*len(r.sources)-1) { // the first is ahead, the last is, or they take turns
			h := streamtest.New(t, streamtest.WithStrategy([]strategy.Strategy{strategy.Backtrack, strategy.Barrier}[r.IntN(2)]))
			var ins []*streamtest.Input[orderValue]
			var timed []stream.Stream[orderValue]
			for i := range r.sources {
				in := streamtest.In[orderValue](h, fmt.Sprint("in", i))
				ins = append(ins, in)
				timed = append(timed, stream.AssignTime(in.Stream(), fmt.Sprint("clock", i), func(v orderValue) time.Time { return v.At.Add(0 * time.Duration(i)) }, r.bound))
			}
			check := declare(r, h, stream.Merge(timed...))
			for range 3 {
				h.KillAt(r.IntN(600), steps[r.IntN(len(steps))])
			}
			for left := slices.Clone(r.sources); len(ins) > 0; {
				i := []int{0, len(ins) - 1, r.IntN(len(ins))}[way]
				n := min(len(left[i]), 1+r.IntN(12))
				ins[i].Send(left[i][:n]...)
				if left[i] = left[i][n:]; len(left[i]) == 0 {
					ins, left = slices.Delete(ins, i, i+1), slices.Delete(left, i, i+1)
				}
				if h.Settle(); r.IntN(3) == 0 {
					h.Advance(time.Second)
					restore(h)
				}
			}
			h.Finish()
			if check(); t.Failed() {
				t.Fatalf("seed %d, way %d: %d sources, bound %v, d %v", seed, way, len(r.sources), r.bound, r.d)
			}
		}
	}
}

// The results are the sessions of the sorted values, and the function sees these in order.
func TestExpireAfterIsSequential(t *testing.T) {
	eachOrderRun(t, []string{"in0", "count", "list", "lively"}, func(r *orderRun, h *streamtest.Harness, all stream.Stream[orderValue]) func() {
		keys := stream.KeyBy(all, orderValue.key).ExpireAfter(r.d)
		counts := streamtest.Out(h, "counts", keys.Count("count").Parallel(2))
		add := func(l *[]string, v orderValue) { *l = append(*l, v.String()) }
		lists := streamtest.Out(h, "lists", stream.Aggregate(keys, "list", add))
		lively := streamtest.Out(h, "changes", stream.Map(stream.Aggregate(keys.Every(time.Second), "lively", add), "text", func(e stream.Entry[string, []string]) string {
			return strings.Join(slices.Sorted(slices.Values(e.Value)), " ")
		}))
		return func() {
			var groups []*stream.Entry[string, []string]
			open, last := map[string]*stream.Entry[string, []string]{}, map[string]time.Time{}
			for _, v := range r.sorted {
				if v.At.Sub(last[v.Key]) >= r.d {
					open[v.Key] = &stream.Entry[string, []string]{Key: v.Key}
					groups = append(groups, open[v.Key])
				}
				last[v.Key] = v.At
				add(&open[v.Key].Value, v)
			}
			var wantCounts, wantLists []string
			for _, g := range groups {
				wantCounts, wantLists = append(wantCounts, fmt.Sprintf("{%s %d}", g.Key, len(g.Value))), append(wantLists, fmt.Sprint(*g))
				if want := strings.Join(slices.Sorted(slices.Values(g.Value)), " "); !slices.Contains(lively.Values(), want) {
					t.Errorf("with Every there is no result %q in %q", want, lively.Values())
				}
			}
			same(t, counts.Values(), wantCounts...)
			same(t, lists.Values(), wantLists...)
		}
	})
}
