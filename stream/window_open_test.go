package stream

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// A windowTask is one task of a window step that a test gives hits and watermarks. Its output is dropped.
type windowTask struct {
	x    stepTask
	push func(*hit)
}

type hitWindows = Windowed[uint64, hit]

func newWindowTask[A, R any](t testing.TB, windows Windows, set func(hitWindows) hitWindows, agg Aggregation[hit, A, R]) windowTask {
	top := New("hits")
	w := Window(KeyBy(AssignTime(From(top, "hits", noHits{}).IdleAfter(time.Minute), "clock", hitTime, 0), func(h hit) uint64 { return h.User }), windows).DropLate()
	if set != nil {
		w = set(w)
	}
	results := AggregateWindow(w, "count", agg)
	if w.w.revises() {
		Filter(Revisions(results), "no-revisions", func(Revision[uint64, R]) bool { return false })
	}
	x := newStepTask(t, top, "count", bolttest.NewContext("count", 0, 1))
	return windowTask{x, operator.ByAddress[hit](x.part.Ports[0])}
}

func withLateness(w hitWindows) hitWindows { return w.Lateness(time.Minute) }

// BenchmarkOpenWindows opens n windows or sessions, and closes them by a watermark for each. Ten times as many are to take ten times as long.
func BenchmarkOpenWindows(b *testing.B) {
	const step = 10 * time.Second
	hopping, wide := Hopping(5*step, 2*step), Hopping(1000*step, step)
	for _, c := range []struct {
		name    string
		windows Windows
		set     func(hitWindows) hitWindows
		many    bool // each value has a key of its own
		large   bool
	}{
		{name: "tumbling", windows: Tumbling(step)},
		{name: "tumbling-lateness", windows: Tumbling(step), set: withLateness},
		{name: "hopping", windows: hopping},
		{name: "hopping-wide", windows: wide},
		{name: "hopping-keys", windows: hopping, many: true},
		{name: "hopping-keys-large", windows: hopping, many: true, large: true},
		{name: "hopping-lateness", windows: hopping, set: withLateness},
		{name: "sessions", windows: Sessions(step / 2)},
		{name: "sessions-keys", windows: Sessions(step / 2), many: true},
		{name: "sessions-lateness", windows: Sessions(step / 2), set: withLateness},
		{name: "sessions-joined", windows: Sessions(step + 1)},
	} {
		for _, order := range []string{"in-order", "reversed", "shuffled", "two-sources"} {
			for _, n := range []int{20_000, 200_000} {
				b.Run(fmt.Sprintf("%s/%s/n=%d", c.name, order, n), func(b *testing.B) {
					places := placesIn(order, n)
					agg := Count[hit]()
					agg.large = c.large
					for b.Loop() {
						k := newWindowTask(b, c.windows, c.set, agg)
						begin, h := time.Unix(1.7e9, 0), new(hit)
						for _, i := range places {
							if *h = (hit{At: begin.Add(time.Duration(i) * step)}); c.many {
								h.User = uint64(i)
							}
							k.push(h)
						}
						for i := range n + 1001 {
							k.x.advance(begin.Add(time.Duration(i) * step))
						}
						if k.x.host.Failed() || k.x.OpenWindows() > 0 {
							b.Fatal(k.x.host.Failed(), k.x.OpenWindows())
						}
					}
				})
			}
		}
	}
}

// placesIn returns the numbers below n, which is even, in an order.
func placesIn(order string, n int) []int {
	places := rand.New(rand.NewPCG(1, 2)).Perm(n)
	for i := range places {
		switch order {
		case "in-order":
			places[i] = i
		case "reversed":
			places[i] = n - 1 - i
		case "two-sources":
			places[i] = i/2 + i%2*n/2
		}
	}
	return places
}

// CloseIdle goes to the end of the last window that holds a value up to a limit, also where a later value is in a window that begins before it.
func TestEndOfWindowsUpToALimit(t *testing.T) {
	minute := func(n int) time.Time { return time.Date(2026, 1, 1, 0, n, 0, 0, time.UTC) }
	const day = 24 * 60
	for name, c := range map[string]struct {
		windows    Windows
		lateness   bool
		values     []int
		limit, end int
	}{
		"tumbling":          {Tumbling(time.Hour), false, []int{110, 55, 1e6}, 65, 60},
		"tumbling, at it":   {Tumbling(time.Hour), false, []int{110, 65, 55}, 65, 120},
		"offset":            {Tumbling(time.Hour).Offset(-10 * time.Minute), false, []int{55, 200}, 65, 110},
		"hopping":           {Hopping(50*time.Minute, 20*time.Minute), false, []int{5, 35, 48}, 45, 70},
		"hopping, lateness": {Hopping(50*time.Minute, 20*time.Minute), true, []int{5, 100}, 85, 51},
		"months":            {Months(time.UTC), false, []int{30 * day, 50 * day}, 32 * day, 31 * day},
		"sessions":          {Sessions(10 * time.Minute), false, []int{0, 30, 35, 60}, 32, 45},
	} {
		k := newWindowTask(t, c.windows, func(w hitWindows) hitWindows {
			if c.lateness {
				w = withLateness(w)
			}
			return w.CloseIdle()
		}, Count[hit]())
		for _, at := range c.values {
			k.push(&hit{At: minute(at)})
		}
		end := k.x.part.End
		if got := time.Unix(0, end(minute(c.limit).UnixNano())); !got.Equal(minute(c.end)) {
			t.Errorf("%s: %v, want %v", name, got.UTC(), minute(c.end))
		}
		if got := end(minute(-1).UnixNano()); got != timeline.Min {
			t.Errorf("%s: %v before all values", name, time.Unix(0, got).UTC())
		}
	}
}
