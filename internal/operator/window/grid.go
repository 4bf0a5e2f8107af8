package window

import (
	"time"

	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/meaning"
)

// A Shape tells how time is divided into windows.
type Shape struct {
	Size   time.Duration // of a session: the gap; of calendar windows: the usual one; of AllTime: timeline.End
	Every  time.Duration // from the start of a window to that of the next one; 0 for sessions
	Offset time.Duration // 0 or more and less than Every, except for calendar windows

	Zone    *time.Location // nil unless they are calendar windows
	Unit    meaning.Kind   // of these: Days, Weeks or Months
	Weekday time.Weekday   // the first of a week
}

// in returns a time as the results of the windows have it.
func (w *Shape) in(at int64) time.Time {
	if w.Zone != nil {
		return time.Unix(0, at).In(w.Zone)
	}
	return time.Unix(0, at).UTC()
}

// A grid numbers the windows that have fixed places in time: tumbling, hopping and calendar windows, and AllTime.
// It belongs to one goroutine.
type grid struct {
	size, every int64
	origin      int64 // where window 0 begins. It is 0 or less, so that no difference to an event time overflows
	dates       dates // of calendar windows, which have no use for the others
}

func (w Shape) grid() grid {
	g := grid{size: int64(w.Size), every: int64(w.Every), dates: dates{of: w}}
	if w.Offset != 0 && w.Zone == nil {
		g.origin = int64(w.Offset - w.Every)
	}
	return g
}

// start returns when window k begins.
func (g *grid) start(k int64) int64 {
	if g.dates.of.Zone != nil {
		return g.dates.start(k)
	}
	return k*g.every + g.origin
}

// end returns when window k ends.
func (g *grid) end(k int64) int64 {
	if g.dates.of.Zone != nil {
		return g.dates.start(k + 1)
	}
	return k*g.every + g.origin + g.size
}

// first returns the first window that holds a time. All before it have ended by then.
func (g *grid) first(at int64) int64 {
	if g.dates.of.Zone != nil {
		return g.dates.holding(at)
	}
	return timeline.FloorDiv(at-g.size-g.origin, g.every) + 1
}

// last returns the last window that holds a time.
func (g *grid) last(at int64) int64 {
	if g.dates.of.Zone != nil {
		return g.dates.holding(at)
	}
	return timeline.FloorDiv(at-g.origin, g.every)
}

// slice returns the times around at between which no window begins or ends. It is not for sessions and AllTime.
// For a time far after the range of event time it returns a nearer slice, which is after it too.
func (w Shape) slice(at int64) (from, to int64) {
	g := w.grid()
	if w.Zone != nil {
		k := g.last(at)
		return g.start(k), g.end(k)
	}
	length := timeline.GCD(g.size, g.every)
	origin := g.origin % length
	at = min(at, timeline.Max+length)
	from = at - timeline.FloorMod(timeline.FloorMod(at, length)-origin, length)
	return from, from + min(length, timeline.End-max(0, from))
}
