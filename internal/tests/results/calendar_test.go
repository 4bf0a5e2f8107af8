package results

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

func zoneNamed(name string) *time.Location { return must.Get(time.LoadLocation(name)) }

// boundsText shows a window with the offsets and the location of its times.
func boundsText[V any](start, end time.Time, value V) string {
	return fmt.Sprint(start.Format(time.RFC3339), " ", end.Format(time.RFC3339), " ", start.Location(), " ", value)
}

func boundsOut[K, V any](h *streamtest.Harness, name string, s stream.Stream[stream.Result[K, V]]) *streamtest.Output[string] {
	return streamtest.Out(h, name, stream.Map(s, name+"-text", func(r stream.Result[K, V]) string { return boundsText(r.Start, r.End, r.Value) }))
}

// hourly returns a value for each of n hours.
func hourly(from time.Time, n int) (all []event) {
	for i := range n {
		all = append(all, event{"a", from.Add(time.Duration(i) * time.Hour).UTC()})
	}
	return all
}

func TestDaysOf23And25Hours(t *testing.T) {
	york := zoneNamed("America/New_York")
	values := slices.Concat(hourly(time.Date(2026, 3, 7, 23, 0, 0, 0, york), 25), hourly(time.Date(2026, 11, 1, 0, 0, 0, 0, york), 26))
	want := []string{
		"2026-03-07T00:00:00-05:00 2026-03-08T00:00:00-05:00 America/New_York 1",
		"2026-03-08T00:00:00-05:00 2026-03-09T00:00:00-04:00 America/New_York 23",
		"2026-03-09T00:00:00-04:00 2026-03-10T00:00:00-04:00 America/New_York 1",
		"2026-11-01T00:00:00-04:00 2026-11-02T00:00:00-05:00 America/New_York 25",
		"2026-11-02T00:00:00-05:00 2026-11-03T00:00:00-05:00 America/New_York 1",
	}
	count := func(h *streamtest.Harness, values []event) []string {
		in := streamtest.In[event](h, "in")
		timed := stream.AssignTime(in.Stream(), "clock", event.when, time.Hour)
		out := boundsOut(h, "out", stream.Window(stream.KeyBy(timed, event.key), stream.Days(york)).DropLate().Count("count"))
		in.Send(values[:3]...)
		h.Checkpoint()
		in.Send(values[3:]...)
		h.Finish()
		return out.Values()
	}
	same(t, count(streamtest.New(t), values), want...)

	values, want = values[22:26], []string{strings.Replace(want[1], "York 23", "York 2", 1), want[2], strings.Replace(want[3], "York 25", "York 1", 1)}
	windowsUnderKills(t, func(t testing.TB, h *streamtest.Harness) { same(t, count(h, values), want...) })
}

// A calendarCase is calendar windows, and how to tell them from a reading of the clocks.
type calendarCase struct {
	windows stream.Windows
	offset  time.Duration
	begins  func(date time.Time) bool // a window begins on that date
	days    int                       // how many a window has at most
}

func calendarCases(zone *time.Location, r *rand.Rand) []calendarCase {
	daily, first := func(time.Time) bool { return true }, time.Weekday(r.IntN(7))
	offset := time.Duration(r.IntN(15)-4) * 30 * time.Minute
	return []calendarCase{
		{stream.Days(zone), 0, daily, 1},
		{stream.Days(zone).Offset(offset), offset, daily, 1},
		{stream.Weeks(first, zone), 0, func(date time.Time) bool { return date.Weekday() == first }, 7},
		{stream.Months(zone).Offset(offset), offset, func(date time.Time) bool { return date.Day() == 1 }, 31},
	}
}

// beginnings reads the clocks of a zone at every second near which their date changes, and returns the times at which a later window begins than any before.
func (c calendarCase) beginnings(zone *time.Location, from, to time.Time) (all []time.Time) {
	dateOf := func(at time.Time) time.Time {
		_, ahead := at.In(zone).Zone()
		return at.UTC().Add(time.Duration(ahead)*time.Second - c.offset).Truncate(24 * time.Hour)
	}
	offsetOf := func(at time.Time) int { _, ahead := at.In(zone).Zone(); return ahead }
	latest := dateOf(from)
	for at := from; at.Before(to); {
		step := time.Second
		for _, longer := range []time.Duration{time.Minute, time.Hour} {
			if next := at.Add(longer); offsetOf(next) == offsetOf(at) && dateOf(next).Equal(dateOf(at)) {
				step = longer
			}
		}
		at = at.Add(step)
		for begun := false; latest.Before(dateOf(at)); {
			if latest = latest.Add(24 * time.Hour); c.begins(latest) && !begun {
				all, begun = append(all, at.In(zone)), true
			}
		}
	}
	return all
}

// Each value is in the window that the clocks of the zone tell, also where these skip midnight or a day, or go back across midnight.
func TestCalendarWindowsFollowTheClocks(t *testing.T) {
	t.Parallel()
	for i, c := range []struct{ zone, date string }{
		{"America/Sao_Paulo", "2018-11-04"}, {"America/Sao_Paulo", "2018-02-18"}, {"America/Havana", "2026-03-08"}, {"America/Havana", "2026-11-01"},
		{"Asia/Beirut", "2026-03-29"}, {"America/St_Johns", "2009-11-01"}, {"America/St_Johns", "2009-03-08"}, {"Pacific/Apia", "2011-12-30"},
		{"Pacific/Kiritimati", "1994-12-31"}, {"America/Sitka", "1867-10-19"}, {"Pacific/Kwajalein", "1969-10-01"}, {"Australia/Lord_Howe", "2026-04-05"},
		{"Asia/Kathmandu", "1986-01-01"}, {"America/New_York", "1883-11-18"}, {"Africa/Monrovia", "1972-01-07"}, {"Europe/Berlin", "1945-09-24"},
		{"America/New_York", "2040-12-31"}, {"Australia/Sydney", "2097-01-01"}, {"Asia/Tokyo", "1750-01-01"}, {"America/Santiago", "2200-01-01"}, {"UTC", "1970-01-01"},
	} {
		for round := range nightly.Pick(1, 20) {
			seed := uint64(100*round + i)
			r, zone, around := rand.New(rand.NewPCG(seed, 0)), zoneNamed(c.zone), must.Get(time.Parse(time.DateOnly, c.date))
			for n, cal := range calendarCases(zone, r) {
				margin := time.Duration(cal.days+5) * 24 * time.Hour
				begins := cal.beginnings(zone, around.Add(-margin), around.Add(margin))
				var values []event
				for at := around.Add(-48 * time.Hour); at.Before(around.Add(48 * time.Hour)); at = at.Add(time.Duration(r.Int64N(int64(time.Hour)))) {
					values = append(values, event{"a", at})
				}
				for _, at := range begins[1 : len(begins)-1] {
					values = append(values, event{"a", at.UTC()}, event{"a", at.Add(-1).UTC()})
				}
				values = slices.DeleteFunc(values, func(e event) bool { return e.At.Year() < 1750 || e.At.Year() >= 2200 })
				slices.SortFunc(values, func(a, b event) int { return a.At.Compare(b.At) })
				var want []string
				for k := 1; k < len(begins); k++ {
					in := slices.DeleteFunc(slices.Clone(values), func(e event) bool { return e.At.Before(begins[k-1]) || !e.At.Before(begins[k]) })
					if len(in) > 0 {
						want = append(want, boundsText(begins[k-1], begins[k], len(in)))
					}
				}
				t.Run(fmt.Sprintf("%s,%s,%d,seed=%d", c.zone, c.date, n, seed), func(t *testing.T) { countByCalendar(t, cal.windows, r.IntN(4), values, want) })
			}
		}
	}
}

// countByCalendar counts values in one of four ways, with a restore half-way.
func countByCalendar(t *testing.T, windows stream.Windows, way int, values []event, want []string) {
	h := streamtest.New(t)
	in := streamtest.In[event](h, "in")
	w := stream.WindowAll(stream.AssignTime(in.Stream(), "clock", event.when, 0), windows).DropLate()
	switch way {
	case 1:
		w = w.Combine()
	case 2:
		w = w.Lateness(30 * time.Hour)
	case 3:
		w = w.Early(5 * time.Hour)
	}
	results := w.Count("count")
	out := boundsOut(h, "out", results)
	var revisions *streamtest.Output[string]
	if way >= 2 {
		revisions = streamtest.Out(h, "revisions", stream.Map(stream.Revisions(results), "revised", func(r stream.Revision[struct{}, int64]) string {
			return boundsText(r.Start, r.End, r.Value)
		}))
	}
	in.Send(values[:len(values)/2]...)
	restore(h)
	in.Send(values[len(values)/2:]...)
	h.Finish()
	if got := out.Values(); !slices.Equal(got, want) {
		t.Errorf("way %d:\n got %q\nwant %q", way, got, want)
	}
	for _, final := range want {
		if revisions != nil && !slices.Contains(revisions.Values(), final) {
			t.Errorf("way %d: no revision is %q", way, final)
		}
	}
}

// The results of days are in their month, not in the next one, and none is late.
func TestMonthsOfDays(t *testing.T) {
	h := streamtest.New(t)
	zone := zoneNamed("Asia/Kathmandu")
	in := streamtest.In[event](h, "in")
	days := stream.WindowAll(stream.AssignTime(in.Stream(), "clock", event.when, 0), stream.Days(zone)).DropLate().Count("days")
	out := boundsOut(h, "out", stream.WindowAll(days, stream.Months(zone)).DropLate().Count("months"))
	in.Send(hourly(time.Date(2028, 1, 30, 0, 0, 0, 0, zone), 32*24)...)
	h.Finish()
	same(t, out.Values(), "2028-01-01T00:00:00+05:45 2028-02-01T00:00:00+05:45 Asia/Kathmandu 2",
		"2028-02-01T00:00:00+05:45 2028-03-01T00:00:00+05:45 Asia/Kathmandu 29", "2028-03-01T00:00:00+05:45 2028-04-01T00:00:00+05:45 Asia/Kathmandu 1")
}

// A window of processing time is closed when the clock reaches its end, and the next value is in the next one.
func TestCalendarAndOffsetByProcessingTime(t *testing.T) {
	for _, c := range []struct {
		windows stream.Windows
		end     string
	}{
		{stream.Days(zoneNamed("Asia/Kathmandu")), "2026-03-02T18:15:00Z"},
		{stream.Days(time.FixedZone("", 7*60)).Offset(-2 * time.Minute), "2026-03-02T23:51:00Z"},
		{stream.Tumbling(time.Hour).Offset(-7 * time.Minute), "2026-03-02T12:53:00Z"},
	} {
		end := must.Get(time.Parse(time.RFC3339, c.end))
		h := streamtest.New(t, streamtest.WithTime(end.Add(-20*time.Minute-time.Second)))
		in := streamtest.In[event](h, "in")
		out := streamtest.Out(h, "out", stream.WindowAll(in.Stream().ByProcessingTime(), c.windows).Count("count"))
		in.Send(event{})
		h.Advance(20 * time.Minute)
		in.Send(event{})
		h.Advance(time.Second)
		if got := out.Values(); len(got) != 1 || !got[0].End.Equal(end) || got[0].Value != 2 {
			t.Errorf("at %v: %v", end, got)
		}
		in.Send(event{})
		h.Finish()
		if got := out.Values(); len(got) != 2 || !got[1].Start.Equal(end) {
			t.Errorf("after %v: %v", end, got)
		}
	}
}

func planOfWindows(t *testing.T, windows stream.Windows) *streamtest.Harness {
	h := streamtest.New(t)
	timed := stream.AssignTime(streamtest.In[event](h, "in").Stream(), "clock", event.when, 0)
	counts(h, stream.Window(stream.KeyBy(timed, event.key), windows).DropLate().Count("count"))
	return h
}

func TestCalendarAndOffsetRefused(t *testing.T) {
	for want, windows := range map[string]stream.Windows{
		"Days: the location is nil: take time.UTC":         stream.Days(nil).Offset(time.Hour),
		"Weeks: the location is nil":                       stream.Weeks(time.Monday, nil),
		"Months: time.Local differs between machines":      stream.Months(time.Local),
		"Weeks(7, …): take a weekday":                      stream.Weeks(7, time.UTC),
		"give time.FixedZone its offset in seconds":        stream.Days(time.FixedZone("east", 5*3600*1000)),
		"Offset(24h0m0s) of Days: take whole seconds":      stream.Days(time.UTC).Offset(24 * time.Hour),
		"Offset(-1ms) of Weeks: take whole seconds":        stream.Weeks(time.Monday, time.UTC).Offset(-time.Millisecond),
		"Offset(672h0m0s) of Months":                       stream.Months(time.UTC).Offset(28 * 24 * time.Hour),
		"a session begins with its first value: leave":     stream.Sessions(time.Hour).Offset(time.Minute),
		"AllTime is one window without a beginning: leave": stream.AllTime().Offset(time.Minute),
		"Tumbling(0s): take":                               stream.Tumbling(0).Offset(time.Minute),
		"the zero Windows":                                 stream.Windows{}.Offset(time.Minute),
	} {
		if err := refusal(planOfWindows(t, windows)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// A log of one kind of windows is not read as that of another.
func TestCalendarAndOffsetAreInThePlan(t *testing.T) {
	paris, day := zoneNamed("Europe/Paris"), stream.Tumbling(24*time.Hour)
	versions := map[any]string{}
	for text, windows := range map[string]stream.Windows{
		"windows of 24h0m0s":                  day,
		"windows of 24h0m0s, offset 16h0m0s":  day.Offset(-8 * time.Hour),
		"days in UTC":                         stream.Days(time.UTC),
		"days in Europe/Paris":                stream.Days(paris),
		"days in Europe/Berlin":               stream.Days(zoneNamed("Europe/Berlin")),
		"days in Europe/Paris, offset 6h0m0s": stream.Days(paris).Offset(6 * time.Hour),
		"days in (1h0m0s from UTC)":           stream.Days(time.FixedZone("", 3600)),
		"days in (-2h0m0s from UTC)":          stream.Days(time.FixedZone("", -7200)),
		"weeks from Sunday in Europe/Paris":   stream.Weeks(time.Sunday, paris),
		"weeks from Monday in Europe/Paris":   stream.Weeks(time.Monday, paris),
		"months in Europe/Paris":              stream.Months(paris),
	} {
		plan := must.Get(planOfWindows(t, windows).Topology().Builder().Build())
		if other, taken := versions[plan.Version]; taken || !strings.Contains(plan.String(), text) {
			t.Errorf("%q has the version of %q, or is not in\n%s", text, other, plan)
		}
		versions[plan.Version] = text
	}
	if day.Offset(time.Hour).Offset(48*time.Hour) != day {
		t.Error("an offset of whole windows makes other windows")
	}
}
