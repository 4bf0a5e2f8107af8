package stream

import (
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator/window"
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
	if w.shape.Weekday = first; first < time.Sunday || first > time.Saturday {
		w.err = fmt.Sprintf("Weeks(%d, …): take a weekday from time.Sunday (0) to time.Saturday (6)", first)
	}
	return w
}

// Months are windows of the Days from the first of a month to its last.
func Months(loc *time.Location) Windows { return calendarWindows(meaning.Months, monthSeconds, loc) }

func calendarWindows(unit meaning.Kind, seconds time.Duration, loc *time.Location) Windows {
	w := Windows{shape: window.Shape{Size: seconds * time.Second, Every: seconds * time.Second, Unit: unit, Zone: loc}}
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
func (w Windows) maker() string {
	return strings.ToUpper(string(w.shape.Unit[:1])) + string(w.shape.Unit[1:])
}

// zoneOffset returns how far the zone was ahead of UTC when 2020 began. That tells fixed zones of one name apart,
// and no new rule for a zone changes it.
func (w Windows) zoneOffset() time.Duration {
	_, seconds := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC).In(w.shape.Zone).Zone()
	return time.Duration(max(-2*daySeconds, min(seconds, 2*daySeconds))) * time.Second
}

// calendarOffset is Offset for calendar windows.
func (w Windows) calendarOffset(d time.Duration) Windows {
	shortest := min(w.shape.Size, 28*24*time.Hour)
	if w.shape.Offset = d; d.Abs() >= shortest || d%time.Second != 0 {
		w.err = fmt.Sprintf("Offset(%v) of %s: take whole seconds, less than %v before or after midnight", d, w.maker(), shortest)
	}
	return w
}

// calendarText describes calendar windows for the printed plan.
func (w Windows) calendarText() string {
	text := string(w.shape.Unit)
	if w.shape.Unit == meaning.Weeks {
		text += " from " + w.shape.Weekday.String()
	}
	name := w.shape.Zone.String()
	if offset := w.zoneOffset(); !strings.Contains(name, "/") && (name != "UTC" || offset != 0) {
		name = strings.TrimSpace(fmt.Sprintf("%s (%v from UTC)", name, offset))
	}
	return text + " in " + name
}
