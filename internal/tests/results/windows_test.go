package results

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// Fixed windows with any offset hold the values that a plain program puts into them: with thousands open, with keys far ahead of the watermark and
// behind it, with Combine, and across restores. Every second seed collects the values, since such accumulators are merged in another way.
func TestManyOpenWindowsWithOffsets(t *testing.T) {
	for seed := range uint64(nightly.Seeds(16, 400)) {
		r := rand.New(rand.NewPCG(seed, 0))
		every := time.Duration(1+r.IntN(3)) * time.Second
		size, offset := every+time.Duration(r.IntN(4)*r.IntN(4))*time.Second, time.Duration(r.IntN(20_000)-10_000)*time.Millisecond
		bound := time.Duration(r.IntN(600)) * time.Second
		h := streamtest.New(t)
		in := streamtest.In[event](h, "in")
		w := stream.Window(stream.KeyBy(stream.AssignTime(in.Stream(), "clock", event.when, bound), event.key), stream.Hopping(size, every).Offset(offset)).DropLate()
		var results stream.Stream[stream.Result[string, int64]]
		if seed%4 == 0 {
			w = w.Combine()
		}
		if seed%2 == 0 {
			results = w.Count("count")
		} else {
			results = stream.AggregateWindow(w, "count", stream.Collect(func(all []event) int64 { return int64(len(all)) }))
		}
		out := streamtest.Out(h, "out", results)

		type window struct {
			key   string
			start int64
		}
		want, late, keys := map[window]int64{}, uint64(0), 1+r.IntN(2)*300
		in.Send(at("first", 0), at("first", 0)) // two values begin event time
		newest := time.Duration(0)
		for i := range 800 {
			d := time.Duration(i)*time.Second - time.Duration(r.Int64N(int64(bound+2*size)))
			if r.IntN(4) == 0 {
				d = newest - bound - time.Duration(r.Int64N(int64(size))) // just behind the watermark
			}
			e, watermark, missed := at(fmt.Sprint(r.IntN(keys)), d),
				noon.Add(newest-bound).Truncate(100*time.Millisecond), false
			for start := e.At.Add(-time.Duration((e.At.UnixNano() - int64(offset)) % int64(every))); start.Add(size).After(e.At); start = start.Add(-every) {
				if start.Add(size).After(watermark) {
					want[window{e.Key, start.UnixNano()}]++
				} else {
					missed = true
				}
			}
			if newest = max(newest, d); missed {
				late++
			}
			if in.Send(e); r.IntN(400) == 0 {
				restore(h)
			}
		}
		h.Finish()
		got := slices.DeleteFunc(out.Values(), func(r stream.Result[string, int64]) bool { return r.Key == "first" })
		for _, r := range got {
			if n := want[window{r.Key, r.Start.UnixNano()}]; n != r.Value || r.End.Sub(r.Start) != size {
				t.Fatalf("seed %d: %v, want %d", seed, r, n)
			}
		}
		if len(got) != len(want) || h.Late() != late || !slices.IsSortedFunc(got, func(a, b stream.Result[string, int64]) int { return a.End.Compare(b.End) }) {
			t.Errorf("seed %d: %d results and %d late, want %d in order and %d", seed, len(got), h.Late(), len(want), late)
		}
	}
}

// Keys that were far ahead come out in the order in which they came, whenever the windows have reached them.
func TestHoppingKeepsTheOrderOfKeysFarAhead(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[event](h, "in")
	timed := stream.AssignTime(in.Stream(), "clock", event.when, 24*time.Hour)
	out := streamtest.Out(h, "out", stream.Window(stream.KeyBy(timed, event.key), stream.Hopping(3*time.Minute, time.Minute)).DropLate().Count("count"))
	for i := range 300 {
		in.Send(at(fmt.Sprintf("%03d", i), time.Duration(i*37%100)*time.Minute))
	}
	h.Finish()
	if got := out.Values(); len(got) != 900 || !slices.IsSortedFunc(got, func(a, b stream.Result[string, int64]) int {
		return cmp.Or(a.End.Compare(b.End), cmp.Compare(a.Key, b.Key))
	}) {
		t.Errorf("%v", got)
	}
}

// Thousands of sessions of one key are opened, moved and joined in any order.
func TestManyOpenSessionsOfOneKey(t *testing.T) {
	for seed := range uint64(nightly.Seeds(2, 50)) {
		r := rand.New(rand.NewPCG(seed, 0))
		h := streamtest.New(t)
		in := streamtest.In[event](h, "in")
		timed := stream.AssignTime(in.Stream(), "clock", event.when, 24*time.Hour)
		out := boundsOutOfSessions(h, stream.Window(stream.KeyBy(timed, event.key), stream.Sessions(5*time.Second)).DropLate().Count("count"))
		seconds := r.Perm(20_000)[:4000]
		for i, s := range seconds {
			if in.Send(at("a", time.Duration(s)*time.Second)); i == 2000 {
				restore(h)
			}
		}
		h.Finish()
		slices.Sort(seconds)
		var want []string
		for first, i := 0, 1; i <= len(seconds); i++ {
			if i == len(seconds) || seconds[i] >= seconds[i-1]+5 {
				want = append(want, sessionText("a", noon.Add(time.Duration(seconds[first])*time.Second), noon.Add(time.Duration(seconds[i-1]+5)*time.Second), int64(i-first)))
				first = i
			}
		}
		if !slices.Equal(out.Values(), want) {
			t.Errorf("seed %d: %d sessions are not the %d that the values make", seed, len(out.Values()), len(want))
		}
	}
}

func sessionText(key string, start, end time.Time, n int64) string {
	return fmt.Sprint(key, " ", start.Format(time.TimeOnly), "-", end.Format(time.TimeOnly), " ", n)
}

func boundsOutOfSessions(h *streamtest.Harness, s stream.Stream[stream.Result[string, int64]]) *streamtest.Output[string] {
	return streamtest.Out(h, "out", stream.Map(s, "text", func(r stream.Result[string, int64]) string { return sessionText(r.Key, r.Start, r.End, r.Value) }))
}

// lateOfWindows ends the late values in a sink, each as "12:00 key".
func lateOfWindows[R any](h *streamtest.Harness, of stream.Stream[R]) *streamtest.Output[string] {
	return streamtest.Out(h, "late", stream.Map(stream.Late[event](of), "late-text", func(e event) string { return e.At.Format("15:04 ") + e.Key }))
}

// idleUntilClosed lets time pass until there are results, and restores all tasks. A source that is killed begins to wait anew.
func idleUntilClosed(t testing.TB, h *streamtest.Harness, out *streamtest.Output[string]) {
	for i := 0; len(out.Values()) == 0; i++ {
		if h.Advance(2 * time.Second); i == 10 {
			t.Fatal("CloseIdle closes nothing")
		}
	}
	restore(h)
}

// windowsUnderKills runs a test with each strategy: with all tasks killed at some of its steps, and at night with kills everywhere.
func windowsUnderKills(t *testing.T, test func(testing.TB, *streamtest.Harness)) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		if nightly.Long() {
			streamtest.KillEverywhere(t, test, streamtest.WithStrategy(s))
			continue
		}
		plain := streamtest.New(t, streamtest.WithStrategy(s))
		test(t, plain)
		for step := 0; step < plain.Steps(); step += 1 + plain.Steps()/12 {
			t.Run(fmt.Sprintf("%v,step=%d", s, step), func(t *testing.T) {
				h := streamtest.New(t, streamtest.WithStrategy(s))
				h.KillAt(step, plain.Tasks()...)
				test(t, h)
			})
		}
	}
}

func TestSessionsDoNotOverlapAfterALateValue(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[event](h, "in")
	results := stream.Window(stream.KeyBy(stream.AssignTime(in.Stream(), "clock", event.when, 0), event.key), stream.Sessions(10*time.Minute)).Count("count")
	out, late := boundsOutOfSessions(h, results), lateOfWindows(h, results)
	in.Send(at("a", 0), at("a", 4*time.Minute), at("b", 15*time.Minute), at("a", 9*time.Minute), at("a", -2*time.Minute))
	h.Finish()
	same(t, out.Values(), "a 12:00:00-12:14:00 2", "b 12:15:00-12:25:00 1")
	same(t, late.Values(), "12:09 a", "11:58 a")
}

// After CloseIdle a value that would have continued a session is late, and begins no other one.
// A value of another key is not.
func TestCloseIdleReportsAMissedSession(t *testing.T) {
	windowsUnderKills(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[event](h, "in")
		timed := stream.AssignTime(in.Stream().IdleAfter(time.Second), "clock", event.when, 0)
		results := stream.Window(stream.KeyBy(timed, event.key), stream.Sessions(10*time.Minute)).CloseIdle().Count("count")
		out, late := boundsOutOfSessions(h, results), lateOfWindows(h, results)
		in.Send(at("a", 0), at("c", 0), at("a", 4*time.Minute))
		idleUntilClosed(t, h, out)
		in.Send(at("a", 9*time.Minute), at("b", 9*time.Minute), at("c", 10*time.Minute), at("a", 14*time.Minute))
		in.Send(at("a", 23*time.Minute), at("a", 30*time.Minute), at("a", 13*time.Minute)) // more than a gap later
		h.Finish()
		same(t, out.Values(), "a 12:00:00-12:14:00 2", "c 12:00:00-12:10:00 1", "a 12:14:00-12:40:00 3",
			"b 12:09:00-12:19:00 1", "c 12:10:00-12:20:00 1")
		same(t, late.Values(), "12:09 a", "12:13 a")
	})
}

// After CloseIdle a value that is in closed and in open hopping windows goes into the open ones, and is late.
func TestCloseIdleReportsMissedHoppingWindows(t *testing.T) {
	for _, lateness := range []bool{false, true} {
		windowsUnderKills(t, func(t testing.TB, h *streamtest.Harness) {
			in := streamtest.In[event](h, "in")
			timed := stream.AssignTime(in.Stream().IdleAfter(time.Second), "clock", event.when, 0)
			w := stream.Window(stream.KeyBy(timed, event.key), stream.Hopping(3*time.Minute, time.Minute)).CloseIdle()
			if lateness {
				w = w.Lateness(time.Minute)
			}
			results := w.Count("count")
			if lateness {
				stream.Filter(stream.Revisions(results), "revisions", func(stream.Revision[string, int64]) bool { return false })
			}
			out, late := counts(h, results), lateOfWindows(h, results)
			in.Send(at("a", 0), at("a", time.Second))
			idleUntilClosed(t, h, out)
			in.Send(at("b", 2*time.Second), at("c", 2*time.Minute), at("c", 2*time.Minute), at("d", 3*time.Minute))
			h.Finish()
			same(t, out.Values(), "11:58 a 2", "11:59 a 2", "12:00 a 2", "12:01 c 2", "12:02 c 2", "12:01 d 1", "12:02 d 1", "12:03 d 1")
			same(t, late.Values(), "12:00 b", "12:02 c", "12:02 c")
			if h.Late() != 3 {
				t.Errorf("%d are counted as late", h.Late())
			}
		})
	}
}

// So does one in a step behind CloseIdle. Without CloseIdle other values miss a window, and are late too.
func TestMissedWindowsBehindCloseIdle(t *testing.T) {
	for _, closeIdle := range []bool{false, true} {
		h := streamtest.New(t)
		in := streamtest.In[event](h, "in")
		timed := stream.AssignTime(in.Stream().IdleAfter(time.Second), "clock", event.when, 0)
		first := stream.Window(stream.KeyBy(timed, event.key), stream.Sessions(2*time.Minute)).DropLate()
		if closeIdle {
			first = first.CloseIdle()
		}
		starts := stream.Map(first.Count("sessions"), "starts", func(r stream.Result[string, int64]) event { return event{r.Key, r.Start} }).TimeBy(event.when)
		results := stream.Window(stream.KeyBy(starts, event.key), stream.Hopping(2*time.Minute, time.Minute)).Count("count")
		out, late := counts(h, results), lateOfWindows(h, results)
		in.Send(at("a", 0), at("a", time.Second))
		h.Advance(4 * time.Second)
		in.Send(at("b", time.Minute), at("c", 2*time.Minute+2*time.Second))
		h.Finish()
		if closeIdle {
			same(t, out.Values(), "11:59 a 1", "12:00 a 1", "12:01 b 1", "12:01 c 1", "12:02 c 1")
			same(t, late.Values(), "12:01 b")
		} else { // the session of a is emitted after 12:01
			same(t, out.Values(), "12:00 a 1", "12:01 b 1", "12:01 c 1", "12:02 c 1")
			same(t, late.Values(), "12:00 a", "12:01 b")
		}
	}
}

// The key and the value of a result are its own: later results do not overwrite its bytes, and its times keep their offsets.
func TestResultsOfWindowsWithBytesAndTimes(t *testing.T) {
	type note struct {
		Name, Body []byte
		At         time.Time
	}
	east := time.FixedZone("", 5*3600+1800)
	for _, windows := range []stream.Windows{stream.Days(east), stream.Hopping(2*time.Hour, time.Hour).Offset(time.Minute), stream.Sessions(time.Hour)} {
		h := streamtest.New(t)
		in := streamtest.In[note](h, "in")
		timed := stream.AssignTime(in.Stream(), "clock", func(n note) time.Time { return n.At }, 0)
		w := stream.Window(stream.KeyBy(timed, func(n note) []byte { return n.Name }), windows).DropLate()
		out := streamtest.Out(h, "out", stream.AggregateWindow(w, "notes", stream.Collect(func(all []note) []note { return all })))
		in.Send(note{[]byte("aa"), []byte("one"), noon.In(east)}, note{[]byte("bb"), []byte("two"), noon.In(east)})
		restore(h)
		in.Send(note{[]byte("aa"), []byte("six"), noon.In(east)})
		h.Finish()
		var got []string
		for _, r := range out.Values() {
			for _, n := range r.Value {
				got = append(got, fmt.Sprintf("%s %s %s", r.Key, n.Body, n.At.Format("15:04Z07:00")))
			}
		}
		slices.Sort(got)
		same(t, slices.Compact(got), "aa one 17:30+05:30", "aa six 17:30+05:30", "bb two 17:30+05:30")
	}
}
