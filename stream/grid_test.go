package stream

import (
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
)

// Calendar windows follow each other without a gap through the whole range of event time, and each begins where the clocks pass its beginning.
func TestCalendarWindowsTileTime(t *testing.T) {
	for _, name := range nightly.Pick([]string{"America/Havana", "Pacific/Apia"}, []string{"America/Havana", "Pacific/Apia", "America/St_Johns", "America/Sitka",
		"Asia/Manila", "Asia/Beirut", "Africa/Cairo", "Africa/Casablanca", "America/Nuuk", "America/Santiago", "Antarctica/Troll", "Europe/Dublin"}) {
		zone := must.Get(time.LoadLocation(name))
		for _, w := range []Windows{Days(zone), Weeks(time.Sunday, zone).Offset(-time.Hour), Months(zone)} {
			g := w.grid()
			wall := func(at int64) int64 {
				_, offset := time.Unix(0, at).In(zone).Zone()
				return floorDiv(at, 1e9) + int64(offset) - int64(w.offset/time.Second)
			}
			for k, at := g.last(minTime), minTime; at < maxTime; k++ {
				start, end := g.start(k), g.end(k)
				if start > at || end < at || end > start && (g.last(start) != k || g.first(end-1) != k) {
					t.Fatalf("%s: window %d is from %v to %v, after one that ends %v", w.calendarText(), k, w.in(start), w.in(end), w.in(at))
				}
				if midnight := g.dates.midnight(k); wall(start) < midnight || wall(start-1) >= midnight {
					t.Fatalf("%s: window %d begins %v", w.calendarText(), k, w.in(start))
				}
				at = end
			}
		}
	}
}

// A slice holds its time, and no window begins or ends in it. Times outside the range of event time overflow nothing.
func TestSliceOfWindows(t *testing.T) {
	zone := must.Get(time.LoadLocation("Asia/Kathmandu"))
	for _, w := range []Windows{Tumbling(time.Hour).Offset(-7), Hopping(5*time.Second, 2*time.Second).Offset(1300 * time.Millisecond), Days(zone), Months(zone).Offset(-time.Hour),
		Tumbling(maxWindow).Offset(1), Tumbling(maxWindow).Offset(-1)} {
		g := w.grid()
		alike := func(a, b int64) bool { return g.first(a) == g.first(b) && g.last(a) == g.last(b) }
		for _, at := range []int64{minTime, -1, 0, 1, 1.7e18, maxTime - 1} {
			if from, to := w.slice(at); from > at || to <= at || !alike(max(from, minTime), min(to, maxTime)-1) {
				t.Errorf("%+v: the slice of %d is from %d to %d", w, at, from, to)
			}
		}
		if from, to := w.slice(endOfTime); from < maxTime || to <= from {
			t.Errorf("%+v: the slice of the end of time is from %d to %d", w, from, to)
		}
	}
}
