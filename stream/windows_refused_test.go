package stream_test

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// What cannot be is refused when the topology is built, with the remedy.
func TestWindowsRefused(t *testing.T) {
	type raw struct {
		Body []byte
		At   time.Time
	}
	acts := func(w stream.Windows, agg stream.Aggregation[Act, int64, int64]) func(*stream.Topology) {
		return func(t *stream.Topology) {
			in := stream.AssignTime(stream.From(t, "acts", stream.Slice[Act]()), "clock", actTime, 0)
			w := stream.Window(stream.KeyBy(in, func(a Act) string { return a.Key }), w).DropLate()
			stream.Filter(stream.AggregateWindow(w, "windows", agg), "rest", func(stream.Result[string, int64]) bool { return false })
		}
	}
	sum, minute := stream.Sum(number), stream.Tumbling(time.Minute)
	noMerge := stream.Fold(sum.Add, nil)
	raws := func(agg stream.Aggregation[raw, []raw, []raw]) func(*stream.Topology) {
		return func(t *stream.Topology) {
			at := func(r raw) time.Time { return r.At }
			w := stream.WindowAll(stream.AssignTime(stream.From(t, "raws", stream.Slice[raw]()), "clock", at, 0), minute).DropLate()
			stream.Filter(stream.AggregateWindow(w, "windows", agg), "rest", func(stream.Result[struct{}, []raw]) bool { return false })
		}
	}
	for want, declare := range map[string]func(*stream.Topology){
		`call AssignTime between it and step "acts"`: func(t *stream.Topology) {
			in := stream.From(t, "acts", stream.Slice[Act]())
			stream.Window(stream.KeyBy(in, func(a Act) string { return a.Key }), minute).DropLate().Count("windows")
		},
		"":                             acts(minute, noMerge),
		"Tumbling(0s): take 1ms to":    acts(stream.Tumbling(0), sum),
		"Tumbling(-1m0s): take 1ms":    acts(stream.Tumbling(-time.Minute), sum),
		"Tumbling(2540400h0m0s): take": acts(stream.Tumbling(290*365*24*time.Hour), sum),
		"Sessions(0s): take 1ms to":    acts(stream.Sessions(0), sum),
		"Hopping(1m0s, 0s): take windows at least 1ms apart":                                            acts(stream.Hopping(time.Minute, 0), sum),
		"Hopping(1m0s, -1s): take windows at least 1ms apart":                                           acts(stream.Hopping(time.Minute, -time.Second), sum),
		"Hopping(1s, 1m0s): values between two windows would be in none: take windows at most 1s apart": acts(stream.Hopping(time.Second, time.Minute), sum),
		"a value would be in 3600000 windows: take at most 100000":                                      acts(stream.Hopping(time.Hour, time.Millisecond), sum),
		"the zero Windows": acts(stream.Windows{}, sum),
		`step "windows": the aggregation has no Merge`:                       acts(stream.Hopping(time.Minute, time.Second), noMerge),
		"no Merge, which hopping windows, sessions, Lateness and Early need": acts(stream.Sessions(time.Minute), noMerge),
		"the aggregation has no Add":                                         acts(minute, stream.Aggregation[Act, int64, int64]{}),
		"Sum: its function is nil":                                           acts(minute, stream.Sum[Act, int64](nil)),
		"TopK: k is less than 1":                                             raws(stream.TopK(0, func(raw) int { return 0 })),
	} {
		topology := stream.New("refused")
		declare(topology)
		_, err := topology.Builder().Build()
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
}

// A value without a proper time fails the step that reads the time, which names it.
func TestTimesRefused(t *testing.T) {
	run := func(at time.Time, windows stream.Windows, assign bool) (*streamtest.Output[stream.Result[string, int64]], error) {
		h := streamtest.New(t)
		in := streamtest.In[Act](h, "acts")
		of := actTime
		if !assign { // the window's function is the first that reads the time
			of = func(Act) time.Time { return time.Date(1750, 1, 1, 0, 0, 1, 0, time.UTC) }
		}
		timed := stream.AssignTime(in.Stream(), "clock", of, time.Second)
		w := stream.Window(stream.KeyBy(timed.TimeBy(actTime), func(a Act) string { return a.Key }), windows).DropLate()
		out := streamtest.Out(h, "out", w.Count("count"))
		in.Send(Act{Key: "first", At: at}, Act{Key: "second", At: at})
		return out, h.TryFinish()
	}
	date := func(year int) time.Time { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC) }
	for _, windows := range []stream.Windows{stream.Tumbling(time.Second), stream.Hopping(5*time.Second, 2*time.Second), stream.Sessions(time.Second), stream.Tumbling(50 * 365 * 24 * time.Hour)} {
		for _, assign := range []bool{true, false} {
			for at, want := range map[time.Time]string{
				{}:                               "the zero time.Time",
				date(1749):                       "event time 1749-01-01T00:00:00Z is not between the years 1750 and 2200",
				date(2200):                       "event time 2200-01-01",
				date(1 << 30):                    "is not between",
				date(-1 << 30):                   "is not between",
				time.Unix(-1<<62, 0):             "is not between",
				time.Unix(1<<62, 0):              "is not between",
				date(1750).Add(-time.Nanosecond): "event time 1749-12-31T23:59:59.999999999Z",
			} {
				if _, err := run(at, windows, assign); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "first") {
					t.Errorf("%v: %v, want %s and the value", at, err, want)
				}
			}
			for _, at := range []time.Time{date(1750), date(2200).Add(-time.Nanosecond)} {
				out, err := run(at, windows, assign)
				results := out.Values()
				if err != nil || len(results) == 0 {
					t.Errorf("%v: %v", at, err)
				}
				for _, r := range results {
					if r.Value != 1 || r.Start.After(at) || !r.End.After(at) {
						t.Errorf("%v: %v", at, r)
					}
				}
			}
		}
	}
	if _, err := run(time.Time{}, stream.AllTime(), false); err != nil {
		t.Errorf("AllTime reads no time, and fails: %v", err)
	}
}
