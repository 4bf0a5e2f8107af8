package stream_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// An Act is a value with its time, told apart from all others by its number.
type Act struct {
	Key string
	At  time.Time
	N   int64
}

func actTime(a Act) time.Time { return a.At }

// A span of time that windows cover, and which results are expected.
type wanted struct {
	result string // "key start-end values"
	end    time.Time
}

// A division is one way to make windows, with a plain program that does the same.
type division struct {
	name    string
	windows stream.Windows
	plain   func(acts []Act, late time.Duration) (results []wanted, tooLate []Act)
}

var divisions = []division{
	{"Tumbling(2s)", stream.Tumbling(2 * time.Second), hopping(2*time.Second, 2*time.Second)},
	{"Hopping(2s,1s)", stream.Hopping(2*time.Second, time.Second), hopping(2*time.Second, time.Second)},
	{"Hopping(5s,2s)", stream.Hopping(5*time.Second, 2*time.Second), hopping(5*time.Second, 2*time.Second)},
	{"Hopping(1.7s,300ms)", stream.Hopping(1700*time.Millisecond, 300*time.Millisecond), hopping(1700*time.Millisecond, 300*time.Millisecond)},
	{"Hopping(10s,100ms)", stream.Hopping(10*time.Second, 100*time.Millisecond), hopping(10*time.Second, 100*time.Millisecond)},
	{"Sessions(200ms)", stream.Sessions(200 * time.Millisecond), sessions(200 * time.Millisecond)},
	{"Sessions(1s)", stream.Sessions(time.Second), sessions(time.Second)},
	{"AllTime", stream.AllTime(), allTime},
}

// acts returns values around 1970 whose times mostly go on, now and then jump, and are up to a second late, or more.
func acts(r *rand.Rand, n int) []Act {
	at := time.Unix(0, -r.Int64N(int64(20*time.Second)))
	all := make([]Act, n)
	for i := range all {
		at = at.Add(time.Duration(r.Int64N(int64(200 * time.Millisecond))))
		switch r.IntN(40) {
		case 0:
			at = at.Add(5 * time.Second)
		case 1:
			at = at.Add(30 * time.Second)
		}
		back := r.Int64N(int64(time.Second))
		if r.IntN(8) == 0 {
			back = r.Int64N(int64(8 * time.Second))
		}
		all[i] = Act{Key: string(rune('a' + r.IntN(3))), At: at.Add(-time.Duration(back)).Truncate(10 * time.Millisecond).UTC(), N: int64(i)}
	}
	return all
}

// watermark is how far event time has come after a value. The first one alone does not begin it.
func watermark(before time.Time, all []Act, i int, late time.Duration) time.Time {
	for _, a := range all[max(0, i-1) : i+1] {
		at := a.At.Add(-late)
		if at = at.Add(-time.Duration(((at.UnixNano() % 1e8) + 1e8) % 1e8)); i > 0 && at.After(before) {
			before = at
		}
	}
	return before
}

func result(key string, start, end time.Time, values string) wanted {
	numbers := strings.Fields(values)
	slices.Sort(numbers)
	return wanted{fmt.Sprintf("%s %d-%d %v", key, start.UnixMilli(), end.UnixMilli(), numbers), end}
}

func hopping(size, every time.Duration) func([]Act, time.Duration) ([]wanted, []Act) {
	return func(all []Act, late time.Duration) (results []wanted, tooLate []Act) {
		type window struct {
			start int64
			key   string
		}
		open := map[window]string{}
		now := time.Unix(-1e9, 0)
		closed := func(w window) bool { return w.start+int64(size) <= now.UnixNano() }
		for _, a := range all {
			missed := false
			at := a.At.UnixNano()
			for start := at - (at%int64(every)+int64(every))%int64(every); start > at-int64(size); start -= int64(every) {
				if w := (window{start, a.Key}); !closed(w) {
					open[w] += fmt.Sprint(a.N, " ")
				} else {
					missed = true
				}
			}
			if missed {
				tooLate = append(tooLate, a)
			}
			now = watermark(now, all, int(a.N), late)
			for w, values := range open {
				if closed(w) {
					results = append(results, result(w.key, time.Unix(0, w.start), time.Unix(0, w.start).Add(size), values))
					delete(open, w)
				}
			}
		}
		for w, values := range open {
			results = append(results, result(w.key, time.Unix(0, w.start), time.Unix(0, w.start).Add(size), values))
		}
		return results, tooLate
	}
}

func sessions(gap time.Duration) func([]Act, time.Duration) ([]wanted, []Act) {
	return func(all []Act, late time.Duration) (results []wanted, tooLate []Act) {
		type session struct {
			key         string
			start, last time.Time
			values      string
		}
		var open []session
		now := time.Unix(-1e9, 0)
		put := func(s session) { results = append(results, result(s.key, s.start, s.last.Add(gap), s.values)) }
		for _, a := range all {
			own := session{a.Key, a.At, a.At, fmt.Sprint(a.N, " ")}
			covers := func(s session) bool { return s.key == a.Key && !s.start.After(a.At) }
			isLate := a.At.Before(now) && !slices.ContainsFunc(open, covers)
			open = slices.DeleteFunc(open, func(s session) bool {
				if isLate || s.key != a.Key || !a.At.Add(gap).After(s.start) || !a.At.Before(s.last.Add(gap)) {
					return false
				}
				if s.start.Before(own.start) {
					own.start = s.start
				}
				if s.last.After(own.last) {
					own.last = s.last
				}
				own.values += s.values
				return true
			})
			if isLate {
				tooLate = append(tooLate, a)
			} else {
				open = append(open, own)
			}
			now = watermark(now, all, int(a.N), late)
			open = slices.DeleteFunc(open, func(s session) bool {
				if s.last.Add(gap).After(now) {
					return false
				}
				put(s)
				return true
			})
		}
		for _, s := range open {
			put(s)
		}
		return results, tooLate
	}
}

func allTime(all []Act, _ time.Duration) (results []wanted, tooLate []Act) {
	values := map[string]string{}
	for _, a := range all {
		values[a.Key] += fmt.Sprint(a.N, " ")
	}
	for key, v := range values {
		results = append(results, result(key, time.Time{}, time.Time{}, v))
	}
	return results, nil
}

// texts aggregates values to a text of their numbers.
var texts = stream.Fold(func(all *string, a Act) { *all += fmt.Sprint(a.N, " ") }, func(into, from *string) { *into += *from })

// collected is texts by Collect.
var collected = stream.Collect(func(all []Act) string {
	var s string
	for _, a := range all {
		s += fmt.Sprint(a.N, " ")
	}
	clear(all) // it may: no snapshot holds them any more
	return s
})

// run returns the results and late values, as they came.
func (d division) run(h *streamtest.Harness, all []Act, late time.Duration, whole bool) (results []stream.Result[string, string], tooLate []Act) {
	in := streamtest.In[Act](h, "acts")
	timed := stream.AssignTime(in.Stream(), "clock", actTime, late)
	w := stream.Window(stream.KeyBy(timed, func(a Act) string { return a.Key }), d.windows)
	var texted stream.Stream[stream.Result[string, string]]
	if whole {
		texted = stream.AggregateWindow(w, "windows", collected)
	} else {
		texted = stream.AggregateWindow(w, "windows", texts)
	}
	out, later := streamtest.Out(h, "out", texted), streamtest.Out(h, "too-late", stream.Late[Act](texted))
	in.Send(all...)
	h.Finish()
	return out.Values(), later.Values()
}

// check compares results and late values with those of the plain program.
func (d division) check(t testing.TB, results []stream.Result[string, string], tooLate []Act, all []Act, late time.Duration) {
	t.Helper()
	var got []wanted
	for _, r := range results {
		got = append(got, result(r.Key, r.Start, r.End, r.Value))
	}
	if !slices.IsSortedFunc(got, func(a, b wanted) int { return a.end.Compare(b.end) }) {
		t.Errorf("results are not in the order of their ends: %v", got)
	}
	want, wantLate := d.plain(all, late)
	byText := func(a, b wanted) int { return cmp.Compare(a.result, b.result) }
	slices.SortFunc(got, byText)
	slices.SortFunc(want, byText)
	for i := range max(len(got), len(want)) {
		if i >= len(got) || i >= len(want) || got[i].result != want[i].result {
			t.Errorf("%d results, want %d; from %d on:\ngot  %v\nwant %v", len(got), len(want), i, got[min(i, len(got)):min(i+3, len(got))], want[min(i, len(want)):min(i+3, len(want))])
			break
		}
	}
	if !slices.Equal(tooLate, wantLate) {
		t.Errorf("late %v\nwant %v", tooLate, wantLate)
	}
}

// Windows of each kind hold what a plain program finds, in an order that no kill changes.
func TestWindows(t *testing.T) {
	seeds := nightly.Seeds[uint64](50, 150)
	for _, d := range divisions {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			for seed := range seeds {
				r := rand.New(rand.NewPCG(seed, 5))
				all, late, whole := acts(r, 80), time.Duration(r.IntN(3))*700*time.Millisecond, r.IntN(3) == 0
				results, tooLate := d.run(streamtest.New(t), all, late, whole)
				d.check(t, results, tooLate, all, late)
				for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
					h := streamtest.New(t, streamtest.WithStrategy(s))
					for range 1 + r.IntN(4) {
						h.KillAt(r.IntN(250), []string{"acts", "windows", "out"}[r.IntN(3)])
					}
					again, lateAgain := d.run(h, all, late, whole)
					if !slices.Equal(again, results) || !slices.Equal(lateAgain, tooLate) {
						t.Errorf("%v with kills: %v\nwithout: %v\nlate %v\nwithout %v", s, again, results, lateAgain, tooLate)
					}
				}
				if t.Failed() {
					t.Fatalf("seed %d, late %v, whole %v", seed, late, whole)
				}
			}
		})
	}
}

// The same with a kill at every point of a run.
func TestWindowsKilledEverywhere(t *testing.T) {
	for _, d := range divisions {
		t.Run(d.name, func(t *testing.T) {
			r := rand.New(rand.NewPCG(1, 6))
			all := acts(r, 40)
			streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
				results, tooLate := d.run(h, all, 700*time.Millisecond, false)
				d.check(t, results, tooLate, all, 700*time.Millisecond)
			})
		})
	}
}

// The busiest key of each window: the results of windows are on time for windows further on, and in the one that ends with theirs.
func TestWindowsOfWindows(t *testing.T) {
	all := acts(rand.New(rand.NewPCG(3, 6)), 60)
	size, every := 5*time.Second, 2*time.Second
	type count = stream.Result[string, int64]
	want := map[time.Time]int64{}
	results, _ := hopping(size, every)(all, 700*time.Millisecond)
	for _, r := range results {
		want[r.end] = max(want[r.end], int64(len(strings.Fields(r.result))-2))
	}
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[Act](h, "acts")
		timed := stream.AssignTime(in.Stream(), "clock", actTime, 700*time.Millisecond)
		counts := stream.Window(stream.KeyBy(timed, func(a Act) string { return a.Key }), stream.Hopping(size, every)).DropLate().Count("count").Parallel(2)
		busiest := stream.AggregateWindow(stream.WindowAll(counts, stream.Tumbling(every)), "busiest", stream.Max(func(c count) int64 { return c.Value }))
		out, late := streamtest.Out(h, "out", busiest), streamtest.Out(h, "too-late", stream.Late[count](busiest))
		in.Send(all...)
		h.Finish()
		if len(late.Values()) > 0 || len(out.Values()) != len(want) {
			t.Errorf("%d results, want %d; late %v", len(out.Values()), len(want), late.Values())
		}
		for i, end := range slices.SortedFunc(maps.Keys(want), time.Time.Compare) {
			if r := out.Values()[i]; r.Value != want[end] || r.End.Before(end) || r.Start.After(end) {
				t.Errorf("%v: %v, want %d", end, r, want[end])
			}
		}
	})
}
