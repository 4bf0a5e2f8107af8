package stream

import (
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/stored/meaning"
)

// The usual lengths of calendar windows, in seconds. That of a month is the mean of 400 years.
const (
	daySeconds   = 24 * 60 * 60
	weekSeconds  = 7 * daySeconds
	monthSeconds = 146097 * daySeconds / (400 * 12)
)

// Days are windows from midnight to midnight on the clocks of a time zone, so a day has 23 or 25 hours when these are
// changed. Start and End of the results are in loc.
//
// A day begins when the clocks first reach or pass its midnight, and ends when the next one begins. So every time is in
// exactly one day, also where midnight is skipped or comes twice.
//
// Loc is time.UTC, or comes from time.LoadLocation or time.FixedZone. time.Local is refused, since it differs between
// machines. All machines that run the topology need the same rules for the zone.
func Days(loc *time.Location) Windows { return calendarWindows(meaning.Days, daySeconds, loc) }

// Weeks are windows of seven Days, from the weekday first on.
func Weeks(first time.Weekday, loc *time.Location) Windows {
	w := calendarWindows(meaning.Weeks, weekSeconds, loc)
	if w.weekday = first; first < time.Sunday || first > time.Saturday {
		w.err = fmt.Sprintf("Weeks(%d, …): take a weekday from time.Sunday (0) to time.Saturday (6)", first)
	}
	return w
}

// Months are windows of the Days from the first of a month to its last.
func Months(loc *time.Location) Windows { return calendarWindows(meaning.Months, monthSeconds, loc) }

func calendarWindows(unit meaning.Kind, seconds time.Duration, loc *time.Location) Windows {
	w := Windows{size: seconds * time.Second, every: seconds * time.Second, unit: unit, zone: loc}
	const remedy = `take time.UTC, or a zone by its name, as time.LoadLocation("Europe/Paris") returns it`
	switch {
	case loc == nil:
		w.err = fmt.Sprintf("%s: the location is nil: %s", w.maker(), remedy)
	case loc == time.Local || loc.String() == "Local":
		w.err = fmt.Sprintf("%s: time.Local differs between machines, so tasks could disagree on where a window ends: %s", w.maker(), remedy)
	case w.zoneOffset().Abs() > 24*time.Hour:
		w.err = fmt.Sprintf("%s: zone %q is more than a day away from UTC: give time.FixedZone its offset in seconds", w.maker(), loc)
	default:
		codec.OfferLocation(loc) // so that a Start from a snapshot is == to that of a later result
	}
	return w
}

// maker returns the name of the function that has made calendar windows.
func (w Windows) maker() string { return strings.ToUpper(string(w.unit[:1])) + string(w.unit[1:]) }

// zoneOffset returns how far the zone was ahead of UTC when 2020 began. That tells fixed zones of one name apart,
// and no new rule for a zone changes it.
func (w Windows) zoneOffset() time.Duration {
	_, seconds := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC).In(w.zone).Zone()
	return time.Duration(max(-2*daySeconds, min(seconds, 2*daySeconds))) * time.Second
}

// calendarOffset is Offset for calendar windows.
func (w Windows) calendarOffset(d time.Duration) Windows {
	shortest := min(w.size, 28*24*time.Hour)
	if w.offset = d; d.Abs() >= shortest || d%time.Second != 0 {
		w.err = fmt.Sprintf("Offset(%v) of %s: take whole seconds, less than %v before or after midnight", d, w.maker(), shortest)
	}
	return w
}

// calendarText describes calendar windows for the printed plan.
func (w Windows) calendarText() string {
	text := string(w.unit)
	if w.unit == meaning.Weeks {
		text += " from " + w.weekday.String()
	}
	name := w.zone.String()
	if offset := w.zoneOffset(); !strings.Contains(name, "/") && (name != "UTC" || offset != 0) {
		name = strings.TrimSpace(fmt.Sprintf("%s (%v from UTC)", name, offset))
	}
	return text + " in " + name
}

// A dates finds where calendar windows begin, and remembers the last answers. Window 0 is the one that begins on
// 1 January 1970, or in that week. A day that a zone has skipped is a window that ends where it begins.
type dates struct {
	of    Windows
	known [16]struct {
		k, start int64
		there    bool
	}
}

// holding returns the window that holds a time. For a time far outside the range of event time it is a nearer one,
// which is outside too.
func (d *dates) holding(at int64) int64 {
	at = max(minTime-2*int64(d.of.size), min(at, maxTime+2*int64(d.of.size)))
	k := floorDiv(at, int64(d.of.size)) // off by two at most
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
		wall := d.midnight(k) + int64(d.of.offset/time.Second)
		known.k, known.start, known.there = k, firstShowing(wall, d.of.zone)*int64(time.Second), true
	}
	return known.start
}

// midnight returns when the first day of window k begins in UTC, in Unix seconds.
func (d *dates) midnight(k int64) int64 {
	switch d.of.unit {
	case meaning.Weeks:
		return k*weekSeconds + int64(d.of.weekday-time.Thursday)*daySeconds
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
			next = (floorDiv(at, daySeconds) + 1) * daySeconds
		}
		if reached := max(at, wall-int64(offset)); reached < next || change.IsZero() {
			return reached
		}
		at = next
	}
}
