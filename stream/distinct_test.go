package stream

import (
	"math"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/tuple"
)

// A replay counts what the release of its log counted.
func TestDistinctUnderEarlierRules(t *testing.T) {
	nans := Both(Distinct(func(int) float64 { return math.NaN() }), Count[int](), func(n int, _ int64) int { return n })
	steps := map[string]func(Keyed[int, int]) Stream[int]{
		"window": func(k Keyed[int, int]) Stream[int] {
			return Map(AggregateWindow(Window(k, AllTime()), "step", nans), "value", func(r Result[int, int]) int { return r.Value })
		},
		"count window": func(k Keyed[int, int]) Stream[int] {
			return Map(AggregateLast(k, "step", 20, 20, nans), "value", func(e Entry[int, int]) int { return e.Value })
		},
	}
	for name, step := range steps {
		for under, want := range map[rules.Rules]byte{rules.Latest: 1, rules.Second: 20, rules.First: 20} {
			top := New("nans")
			To(step(KeyBy(From(top, "in", Slice(1)), func(int) int { return 0 })), "out", Sink[int](exactly[int]{})).Isolate()
			x := must.Get(top.Builder().Build()).Operator("step").Bolt()
			ctx := bolttest.NewContext("step", 0, 1)
			ctx.Who.Rules = int(under)
			if err := x.(bolt.Preparer).Prepare(ctx); err != nil {
				t.Fatal(err)
			}
			out := &lastRow{}
			out.row = tuple.NewRow(bolttest.MustTuple("value", 1).Fields(), &out.keeper)
			for range 20 {
				if err := x.Execute(t.Context(), sentBy(t, "in"), out); err != nil {
					t.Fatal(err)
				}
			}
			if name == "window" {
				must.Do(t, x.(bolt.WatermarkHandler).HandleWatermark(t.Context(), bolt.EndOfTime, out))
			}
			if got := out.keeper[1]; got != want {
				t.Errorf("%s under rules %d: %d values, want %d", name, under, got, want)
			}
		}
	}
}
