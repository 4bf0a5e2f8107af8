package window

import (
	"time"

	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/meaning"
)

const daySeconds = 24 * 60 * 60

// A dates finds where calendar windows begin, and remembers the last answers. Window 0 is the one that begins on
// 1 January 1970, or in that week. A day that a zone has skipped is a window that ends where it begins.
type dates struct {
	of    Shape
	known [16]struct {
		k, start int64
		there    bool
	}
}

// holding returns the window that holds a time. For a time far outside the range of event time it is a nearer one,
// which is outside too.
func (d *dates) holding(at int64) int64 {
	at = max(timeline.Min-2*int64(d.of.Size), min(at, timeline.Max+2*int64(d.of.Size)))
	k := timeline.FloorDiv(at, int64(d.of.Size)) // off by two at most
	for d.start(k) > at {
		k--
	}
	for d.start(k+1) <= at {
		k++
	}
	return k
}

// start returns when window k begins.
func (d *dates) start(k int64) int64 {
	known := &d.known[uint64(k)%uint64(len(d.known))]
	if !known.there || known.k != k {
		wall := d.midnight(k) + int64(d.of.Offset/time.Second)
		known.k, known.start, known.there = k, firstShowing(wall, d.of.Zone)*int64(time.Second), true
	}
	return known.start
}

// midnight returns when the first day of window k begins in UTC, in Unix seconds.
func (d *dates) midnight(k int64) int64 {
	switch d.of.Unit {
	case meaning.Weeks:
		return k*7*daySeconds + int64(d.of.Weekday-time.Thursday)*daySeconds
	case meaning.Months:
		return time.Date(1970, time.Month(k+1), 1, 0, 0, 0, 0, time.UTC).Unix()
	}
	return k * daySeconds
}

// firstShowing returns when the clocks of a zone first reach or pass what those of UTC show at the time wall. Both
// are Unix seconds. time.Date does not say which time it picks where the clocks skip one, or show it twice.
func firstShowing(wall int64, zone *time.Location) int64 {
	for at := wall - 2*daySeconds; ; { // from one change of the clocks to the next
		t := time.Unix(at, 0).In(zone)
		_, offset := t.Zone()
		_, change := t.ZoneBounds()
		next := change.Unix()
		if next <= at { // for years that follow a rule, ZoneBounds ends a leap year a day early
			next = (timeline.FloorDiv(at, daySeconds) + 1) * daySeconds
		}
		if reached := max(at, wall-int64(offset)); reached < next || change.IsZero() {
			return reached
		}
		at = next
	}
}
