package window

import (
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
)

// calendar returns calendar windows as package stream declares them. Weeks begin on Sunday.
func calendar(unit meaning.Kind, zone *time.Location, offset time.Duration) Shape {
	size := time.Second * map[meaning.Kind]time.Duration{meaning.Days: daySeconds, meaning.Weeks: 7 * daySeconds, meaning.Months: 146097 * daySeconds / (400 * 12)}[unit]
	return Shape{Size: size, Every: size, Offset: offset, Zone: zone, Unit: unit}
}

// Calendar windows follow each other without a gap through the whole range of event time, and each begins where the clocks pass its beginning.
func TestCalendarWindowsTileTime(t *testing.T) {
	for _, name := range nightly.Pick([]string{"America/Havana", "Pacific/Apia"}, []string{"America/Havana", "Pacific/Apia", "America/St_Johns", "America/Sitka",
		"Asia/Manila", "Asia/Beirut", "Africa/Cairo", "Africa/Casablanca", "America/Nuuk", "America/Santiago", "Antarctica/Troll", "Europe/Dublin"}) {
		zone := must.Get(time.LoadLocation(name))
		for _, w := range []Shape{calendar(meaning.Days, zone, 0), calendar(meaning.Weeks, zone, -time.Hour), calendar(meaning.Months, zone, 0)} {
			g := w.grid()
			wall := func(at int64) int64 {
				_, offset := time.Unix(0, at).In(zone).Zone()
				return timeline.FloorDiv(at, 1e9) + int64(offset) - int64(w.Offset/time.Second)
			}
			for k, at := g.last(timeline.Min), timeline.Min; at < timeline.Max; k++ {
				start, end := g.start(k), g.end(k)
				if start > at || end < at || end > start && (g.last(start) != k || g.first(end-1) != k) {
					t.Fatalf("%s: window %d is from %v to %v, after one that ends %v", name+" "+string(w.Unit), k, w.in(start), w.in(end), w.in(at))
				}
				if midnight := g.dates.midnight(k); wall(start) < midnight || wall(start-1) >= midnight {
					t.Fatalf("%s: window %d begins %v", name+" "+string(w.Unit), k, w.in(start))
				}
				at = end
			}
		}
	}
}

// A slice holds its time, and no window begins or ends in it. Times outside the range of event time overflow nothing.
func TestSliceOfWindows(t *testing.T) {
	zone := must.Get(time.LoadLocation("Asia/Kathmandu"))
	for _, w := range []Shape{
		{Size: time.Hour, Every: time.Hour, Offset: time.Hour - 7}, {Size: 5 * time.Second, Every: 2 * time.Second, Offset: 1300 * time.Millisecond},
		calendar(meaning.Days, zone, 0), calendar(meaning.Months, zone, -time.Hour),
		{Size: timeline.MaxSpan, Every: timeline.MaxSpan, Offset: 1}, {Size: timeline.MaxSpan, Every: timeline.MaxSpan, Offset: timeline.MaxSpan - 1},
	} {
		g := w.grid()
		alike := func(a, b int64) bool { return g.first(a) == g.first(b) && g.last(a) == g.last(b) }
		for _, at := range []int64{timeline.Min, -1, 0, 1, 1.7e18, timeline.Max - 1} {
			if from, to := w.slice(at); from > at || to <= at || !alike(max(from, timeline.Min), min(to, timeline.Max)-1) {
				t.Errorf("%+v: the slice of %d is from %d to %d", w, at, from, to)
			}
		}
		if from, to := w.slice(timeline.End); from < timeline.Max || to <= from {
			t.Errorf("%+v: the slice of the end of time is from %d to %d", w, from, to)
		}
	}
}
