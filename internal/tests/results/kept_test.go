package results

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

func TestStateThatEmbedsATimeSurvivesARestore(t *testing.T) {
	type latest struct {
		time.Time
		Count int
	}
	h := streamtest.New(t)
	in := streamtest.In[event](h, "in")
	all := stream.Aggregate(stream.KeyBy(in.Stream(), event.key), "latest", func(l *latest, e event) { l.Time, l.Count = e.At, l.Count+1 })
	out := streamtest.Out(h, "out", stream.Map(all, "count", func(e stream.Entry[string, latest]) int { return e.Value.Count }))
	in.Send(at("a", 0), at("a", 1))
	restore(h)
	in.Send(at("a", 2))
	h.Finish()
	same(t, out.Values(), "3")
}

func TestAZoneInStateSurvivesARestore(t *testing.T) {
	type visits struct {
		Last time.Time
		Days int
		Seen map[time.Time]int
	}
	east := time.FixedZone("", 9*3600)
	h := streamtest.New(t)
	in := streamtest.In[event](h, "in")
	all := stream.Aggregate(stream.KeyBy(in.Stream(), event.key), "days", func(v *visits, e event) {
		now := e.At.In(east)
		if v.Last.IsZero() || now.Day() != v.Last.Day() {
			v.Days++
		}
		if v.Last = now; v.Seen == nil {
			v.Seen = map[time.Time]int{}
		}
		v.Seen[time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, east)]++
		v.Seen[noon]++
	})
	out := streamtest.Out(h, "out", stream.Map(all, "number", func(e stream.Entry[string, visits]) string {
		return fmt.Sprint(e.Value.Days, len(e.Value.Seen))
	}))
	in.Send(at("a", 8*time.Hour)) // 05:00 there
	restore(h)
	in.Send(at("a", 9*time.Hour))
	h.Finish()
	same(t, out.Values(), "1 2")
}

// Each value is one of a table by its number, in each of two slices that a window merges.
func countDistinct[V comparable](t *testing.T, want int, values ...func() V) {
	t.Helper()
	h := streamtest.New(t)
	in := streamtest.In[int](h, "in")
	n := 40 * len(values) // the accumulators are thinned out on the way
	timed := stream.AssignTime(in.Stream(), "clock", func(i int) time.Time { return noon.Add(time.Duration(2*i/n) * time.Minute) }, 0)
	w := stream.Window(stream.KeyBy(timed, func(int) string { return "a" }), stream.Hopping(2*time.Minute, time.Minute)).DropLate()
	out := counts(h, stream.AggregateWindow(w, "distinct", stream.Distinct(func(i int) V { return values[i%len(values)]() })))
	for i := range n {
		if in.Send(i); i%(n/3) == 5 {
			restore(h)
		}
	}
	h.Finish()
	same(t, out.Values(), fmt.Sprint("11:59 a ", want), fmt.Sprint("12:00 a ", want), fmt.Sprint("12:01 a ", want))
}

func always[V any](v V) func() V { return func() V { return v } }

func TestDistinctCountsNaNOnce(t *testing.T) {
	nan, minus := math.NaN(), math.Copysign(0, -1)
	countDistinct(t, 3, always(nan), always(-nan), always(0.0), always(minus), always(1.0))
	type point struct {
		Name string
		At   [2]float32
	}
	of := func(name string, x, y float64) func() point {
		return always(point{name, [2]float32{float32(x), float32(y)}})
	}
	countDistinct(t, 4, of("a", nan, 0), of("a", nan, minus), of("a", 0, nan), of("b", 0, nan), of("b", 0, 0))
}

func TestDistinctGoesByKeys(t *testing.T) {
	elsewhere := func() time.Time { return noon.In(time.FixedZone("east", 9*3600)) }
	countDistinct(t, 2, always(noon), elsewhere, always(noon.Local()), always(noon.Add(1)))
	countDistinct(t, 3, func() *big.Int { return big.NewInt(1) }, func() *big.Int { return big.NewInt(2) }, always[*big.Int](nil))
}

func TestDistinctDoesNotGrowWithNaNs(t *testing.T) {
	agg := stream.Distinct(func(v float64) float64 { return v })
	var seen map[float64]bool
	for i := range 20_000 {
		agg.Add(&seen, float64(i%127))
		agg.Add(&seen, math.NaN())
	}
	if size, n := len(seen), agg.Result(&seen); n != 128 || size > 4*n {
		t.Errorf("%d values in %d entries, want 128", n, size)
	}
}

// NaN is the least number, wherever it stands.
func TestExtremesWithNaN(t *testing.T) {
	self, nan := func(v float64) float64 { return v }, math.NaN()
	two := func(a, b any) string { return fmt.Sprint(a, b) }
	agg := stream.Both(
		stream.Both(stream.Min(self), stream.Max(self), func(a, b float64) string { return two(a, b) }),
		stream.Both(stream.TopK(3, self), stream.MaxBy(self), func(a, b []float64) string { return two(a, b) }),
		func(a, b string) string { return a + " " + b })
	h := streamtest.New(t)
	in := streamtest.In[[4]float64](h, "in")
	each := stream.FlatMap(in.Stream(), "each", func(v [4]float64, out func(float64)) {
		for _, x := range v {
			out(x)
		}
	})
	results := stream.AggregateLast(stream.KeyBy(each, func(float64) int { return 0 }), "extremes", 4, 4, agg)
	out := streamtest.Out(h, "out", stream.Map(results, "value", func(e stream.Entry[int, string]) string { return e.Value }))
	in.Send([4]float64{nan, 1, 2, nan}, [4]float64{2, nan, nan, 1}, [4]float64{nan, nan, nan, nan})
	h.Finish()
	same(t, out.Values(), "NaN 2 [2 1 NaN] [2]", "NaN 2 [2 1 NaN] [2]", "NaN NaN [NaN NaN NaN] [NaN NaN NaN NaN]")
}

func TestWhatTravelsCanBeKept(t *testing.T) {
	type day time.Time
	type common struct{ ID int }
	type both struct {
		common
		On day
	}
	h := streamtest.New(t)
	in := streamtest.In[both](h, "in")
	out := streamtest.Out(h, "out", stream.Reduce(stream.KeyBy(in.Stream(), func(both) int { return 0 }), "first", func(first, _ both) both { return first }))
	in.Send(both{common{1}, day(noon)})
	restore(h)
	in.Send(both{})
	h.Finish()
	if got := out.Values(); len(got) != 1 || got[0].Value != (both{common{1}, day(noon)}) {
		t.Errorf("got %v", got)
	}
}

// The source overwrites the bytes of each value, and a step that combines is fused with it.
func TestCombineKeepsNoViews(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		type raw = json.RawMessage
		in := streamtest.In[raw](h, "in")
		timed := stream.AssignTime(in.Stream(), "clock", func(raw) time.Time { return noon }, 0)
		all := stream.KeyBy(timed, func(raw) string { return "a" })
		reduced := stream.Reduce(all.Combine(), "reduce", func(_, v raw) raw { return v })
		last := stream.Fold(func(acc *raw, v raw) { *acc = v }, func(into, from *raw) { *into = *from })
		agg := stream.Both(stream.First[raw](), last, func(a, b raw) string { return string(a) + string(b) })
		windows := counts(h, stream.AggregateWindow(stream.Window(all, stream.AllTime()).Combine(), "window", agg))
		out := streamtest.Out(h, "reduced", stream.Map(reduced, "body", func(e stream.Entry[string, raw]) string { return string(e.Value) }))
		in.Send(raw("1"), raw("2"), raw("3"))
		h.Finish()
		same(t, out.Values(), "3")
		same(t, windows.Values(), "00:00 a 13")
	})
}

func TestAnAccumulatorThatCannotBeKeptIsRefused(t *testing.T) {
	type index struct {
		byName map[string]int
	}
	add := func(acc *index, _ event) { acc.byName = nil }
	agg := stream.Aggregation[event, index, int]{Add: add, Merge: func(_, _ *index) {}, Result: func(*index) int { return 0 }}
	h := streamtest.New(t)
	keyed := stream.KeyBy(stream.AssignTime(streamtest.In[event](h, "in").Stream(), "clock", event.when, 0), event.key)
	stream.Aggregate(keyed, "total", add)
	stream.AggregateWindow(stream.Window(keyed, stream.Sessions(time.Hour)).DropLate(), "sessions", agg)
	stream.AggregateLast(keyed, "last", 2, 1, agg)
	err := refusal(h)
	for _, step := range []string{"total", "sessions", "last"} {
		want := `step "` + step + `": its accumulator cannot be kept: codec: results.index cannot be kept in state: index.byName is not exported and would be lost: export it`
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
}

// An accumulator of numbers alone needs no exported field, in any kind of window.
func TestAPlainAccumulatorIsKeptWhole(t *testing.T) {
	type tally struct{ n int }
	agg := stream.Aggregation[event, tally, int]{
		Add:    func(acc *tally, _ event) { acc.n++ },
		Merge:  func(into, from *tally) { into.n += from.n },
		Result: func(acc *tally) int { return acc.n },
	}
	h := streamtest.New(t)
	in := streamtest.In[event](h, "in")
	keyed := stream.KeyBy(stream.AssignTime(in.Stream(), "clock", event.when, 0), event.key)
	sessions := counts(h, stream.AggregateWindow(stream.Window(keyed, stream.Sessions(time.Hour)).DropLate(), "sessions", agg))
	last := streamtest.Out(h, "last-out", stream.AggregateLast(keyed, "last", 4, 2, agg))
	in.Send(at("a", 0))
	restore(h)
	in.Send(at("a", 1))
	h.Finish()
	same(t, sessions.Values(), "12:00 a 2")
	same(t, last.Values(), "{a 2}")
}

// A lastBody stores the bytes of its input without copying them.
type lastBody struct {
	kept *stream.State[int, json.RawMessage]
}

func (l *lastBody) Open(c *stream.Context) (err error) {
	l.kept, err = stream.OpenState[int, json.RawMessage](c, "kept")
	return err
}

func TestAProcessKeepsNoViews(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[string](h, "in")
	var buf []byte // as a frame, it is used again
	bodies := stream.Map(in.Stream().Rebalance(), "bodies", func(s string) json.RawMessage {
		buf = append(buf[:0], s...)
		return buf
	})
	take := func(l *lastBody, _ *stream.Context, v json.RawMessage, out func(string)) error {
		before := l.kept.At(0)
		out(string(*before))
		*before = v
		return nil
	}
	out := streamtest.Out(h, "out", stream.Process("before", func() *lastBody { return new(lastBody) }, stream.On(bodies, take)))
	in.Send("1", "2", "3")
	h.Finish()
	same(t, out.Values(), "", "1", "2")
}
