package results

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A retyped event is of another type, so its time is unknown.
type retyped struct{ Event event }

func withoutTimes(s stream.Stream[event], name string) stream.Stream[event] {
	there := stream.Map(s, name+"-there", func(e event) retyped { return retyped{e} })
	return stream.Map(there, name+"-back", func(r retyped) event { return r.Event })
}

// A key of the source that is ahead does not expire when the other one catches up, although its time is unknown.
func TestKeyOfUnknownTimeOutlivesTheSlowerSource(t *testing.T) {
	killHereAndThere(t, []string{"firsts"}, func(t testing.TB, h *streamtest.Harness) {
		asReplayed(h)
		fast, ahead := clockedIn(h, "fast", 0)
		slow, behind := clockedIn(h, "slow", 0)
		out := streamtest.Out(h, "out", firstsOf(stream.Merge(withoutTimes(ahead, "a"), withoutTimes(behind, "b"))))
		fast.Send(at("a", time.Hour), at("a", time.Hour))
		restore(h)
		slow.Send(at("b", 0), at("b", 0), at("c", 30*time.Minute))
		restore(h)
		fast.Send(at("a", time.Hour+time.Second))
		h.Finish()
		same(t, out.Values(), "a 1h0m0s", "b 0s", "c 30m0s")
	})
}

// Timers that set themselves again fire as often, whichever source ends first.
func TestTimersDoNotDependOnWhichSourceEndsFirst(t *testing.T) {
	for _, far := range []time.Duration{3 * time.Hour, 100 * time.Hour} {
		var got [2][]string
		for first := range got {
			h := streamtest.New(t)
			a, early := clockedIn(h, "a", 0)
			b, late := clockedIn(h, "b", 0)
			out := streamtest.Out(h, "out", stream.Process("chase", newChaser,
				stream.OnKeyed(stream.KeyBy(stream.Merge(early, late), event.key), (*chaser).take)).Parallel(3))
			ins := []*streamtest.Input[event]{a, b}
			values := [][]event{{at("a", 0), at("b", 0), at("c", 0), at("d", 0)}, {at("z", far), at("z", far)}}
			for _, i := range []int{first, 1 - first} {
				ins[i].Send(values[i]...)
				ins[i].Close()
				restore(h)
			}
			h.Finish()
			got[first] = out.Values()
		}
		same(t, got[1], got[0]...)
	}
}

// CloseIdle releases the values that wait, and a duplicate that comes after the idle time is still one.
func TestDuplicatesDoNotPassAfterCloseIdle(t *testing.T) {
	for _, way := range []string{"one task", "two tasks", "unknown times", "Deduplicate"} {
		t.Run(way, func(t *testing.T) {
			killHereAndThere(t, []string{"firsts"}, func(t testing.TB, h *streamtest.Harness) {
				tasks := 2
				if way == "one task" || way == "unknown times" {
					tasks = 1
				}
				in := streamtest.In[event](h, "in")
				timed := stream.AssignTime(in.Stream().Parallel(tasks).IdleAfter(time.Second), "clock", event.when, 0)
				var passed stream.Stream[string]
				switch way {
				case "Deduplicate":
					once := stream.KeyBy(timed, event.key).Deduplicate("firsts", 10*time.Minute).DropLate().CloseIdle()
					passed = stream.Map(once, "text", func(e event) string { return fmt.Sprint(e.Key, " ", e.At.Sub(noon)) })
				case "unknown times":
					asReplayed(h)
					passed = firstsOf(withoutTimes(timed, "map")).CloseIdle()
				default:
					passed = firstsOf(timed).CloseIdle()
				}
				out := streamtest.Out(h, "out", passed)
				for _, d := range []time.Duration{0, time.Minute, 2 * time.Minute, 9 * time.Minute} {
					in.Send(at("a", d))
					fallSilent(h)
					restore(h)
					same(t, out.Values(), "a 0s")
				}
				in.Send(at("b", 12*time.Minute), at("a", 12*time.Minute))
				fallSilent(h)
				same(t, out.Values(), "a 0s", "b 12m0s", "a 12m0s")
			})
		})
	}
}

// For a call at the step's time, CloseIdle lets the keys expire.
func TestKeysExpireForRulesAtCloseIdle(t *testing.T) {
	h := streamtest.New(t)
	in, timed := idleInput(h, "in", 1)
	rules := streamtest.In[string](h, "rules")
	count := func(f *firsts, _ *stream.Context, _ string, out func(string)) error {
		out(fmt.Sprint(f.seen.Len(), " keys"))
		return nil
	}
	out := streamtest.Out(h, "out", stream.Process("firsts", newFirsts,
		stream.OnKeyed(stream.KeyBy(timed, event.key), (*firsts).take), stream.On(rules.Stream().Broadcast(), count)).CloseIdle())
	in.Send(at("a", 0), at("b", time.Second))
	h.Settle()
	rules.Send("")
	idleRest(h)
	restore(h)
	rules.Send("")
	h.Settle()
	wantLines(t, out.Values(), "a 0s", "b 1s", "2 keys", "0 keys")
}

// A lone value comes out at each idle time, whatever waits with it, and in whatever year a test plays.
func TestCloseIdleEmitsALoneValue(t *testing.T) {
	type events = stream.Stream[event]
	key := func(e stream.Entry[string, int64]) string { return e.Key }
	for name, step := range map[string]func(events) stream.Stream[string]{
		"Sort": func(s events) stream.Stream[string] {
			return stream.Map(stream.Sort(s, "step").DropLate().CloseIdle(), "key", event.key)
		},
		"Deduplicate": func(s events) stream.Stream[string] {
			return stream.Map(stream.KeyBy(s, event.key).Deduplicate("step", time.Minute).DropLate().CloseIdle(),
				"key", event.key)
		},
		"ExpireAfter": func(s events) stream.Stream[string] {
			return stream.Map(stream.KeyBy(s, event.key).ExpireAfter(time.Minute).Count("step").CloseIdle(), "key", key)
		},
		"ExpireAfter of unknown times": func(s events) stream.Stream[string] {
			return stream.Map(stream.KeyBy(withoutTimes(s, "map"), event.key).ExpireAfter(time.Minute).Count("step").CloseIdle(), "key", key)
		},
		"Process": func(s events) stream.Stream[string] { return firstsOf(s).CloseIdle() },
	} {
		for _, year := range []int{1999, 2026, 2027, 2099} {
			for tasks := 1; tasks <= 2; tasks++ {
				h := streamtest.New(t)
				if strings.HasSuffix(name, "unknown times") {
					asReplayed(h)
				}
				in, timed := idleInput(h, "in", tasks)
				out := streamtest.Out(h, "out", step(timed))
				for i := range 4 {
					in.Send(event{fmt.Sprint(i), time.Date(year, 6, 1, i, 0, 0, 0, time.UTC)})
					h.Advance(2 * time.Minute)
					if n := len(out.Values()); n != i+1 {
						t.Errorf("%s in %d with %d tasks: %d of %d values have come out", name, year, tasks, n, i+1)
					}
					restore(h)
				}
			}
		}
	}
}

// At each idle time event time goes to the last expiry, and not further each time.
func TestCloseIdleDoesNotRunAwayWithUnknownTimes(t *testing.T) {
	for _, process := range []bool{false, true} {
		h := streamtest.New(t)
		asReplayed(h)
		in, timed := idleInput(h, "in", 1)
		keys := firstsOf(withoutTimes(timed, "map")).CloseIdle()
		if !process {
			streamtest.Out(h, "unused", keys)
			counted := stream.KeyBy(withoutTimes(timed, "other"), event.key).ExpireAfter(10 * time.Minute).Count("count").CloseIdle()
			keys = stream.Map(counted, "key", func(e stream.Entry[string, int64]) string { return e.Key })
		}
		var last time.Time
		streamtest.Out(h, "out", stream.Process("watch", func() *int { return new(int) },
			stream.On(keys.Rebalance(), func(_ *int, c *stream.Context, _ string, _ func(string)) error {
				last = c.EventTime()
				return nil
			})))
		for i := range 6 {
			in.Send(at(fmt.Sprint(i), 0))
			h.Advance(2 * time.Minute)
		}
		if last.After(noon.Add(11 * time.Minute)) {
			t.Errorf("Process %v: event time has come to %v", process, last)
		}
	}
}

type unwritten struct{}

func (u unwritten) New() stream.Writer[string]        { return u }
func (unwritten) Write(context.Context, string) error { return nil }

// Timers that nothing can fire end a run at once, although its source never ends.
func TestRunFailsForTimersWithoutEventTime(t *testing.T) {
	top := stream.New("timers")
	events := stream.From(top, "in", stream.Generate(0, func(int64) event { return at("a", 0) }))
	stream.To(stream.Process("dunning", newDunning, stream.OnKeyed(stream.KeyBy(events, event.key), (*dunning).take)), "out", unwritten{})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	_, err := askback.Run(ctx, top)
	wantFailure(t, err, `timers "cancel" of step "dunning"`, "AssignTime", "ByProcessingTime")
}

// Timers that the end of the input fires are no cause for a warning. Watermarks pass through windows of processing
// time, but beside another input they do not reach the timers.
func TestTimersWithoutEventTimeOnInputThatEnds(t *testing.T) {
	for _, beside := range []bool{false, true} {
		top := stream.New("timers")
		timed := stream.AssignTime(stream.From(top, "in", stream.Slice(at("a", 0))), "time", event.when, 0)
		results := stream.Map(idleMinutes(timed.ByProcessingTime()).Count("count"), "event", func(r stream.Result[string, int64]) event { return event{r.Key, r.Start} })
		inputs := []stream.Input[*dunning, string]{stream.On(results, (*dunning).take)}
		if beside {
			inputs = append(inputs, stream.On(stream.From(top, "other", stream.Slice(at("b", 0))), (*dunning).take))
		}
		stream.To(stream.Process("dunning", newDunning, inputs...), "out", unwritten{})
		var log strings.Builder
		_, err := askback.Run(t.Context(), top, askback.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		if err != nil || strings.Contains(log.String(), "level=WARN") {
			t.Errorf("beside another input: %v: %v\n%s", beside, err, &log)
		}
	}
}

// The last values before an idle time are not kept back in a deduplication while the window behind it closes.
func TestDeduplicationMakesNothingLateWhenIdle(t *testing.T) {
	pass := func(f *firsts, c *stream.Context, e event, out func(event)) error {
		return f.take(c, e, func(string) { out(e) })
	}
	for _, process := range []bool{false, true} {
		for _, merged := range []bool{false, true} {
			h := streamtest.New(t)
			in, timed := idleInput(h, "in", 2)
			var once stream.Stream[event]
			if keyed := stream.KeyBy(timed, event.key); process {
				once = stream.Process("once", newFirsts, stream.OnKeyed(keyed, pass)).TimeBy(event.when)
			} else {
				once = keyed.Deduplicate("once", time.Minute).DropLate()
			}
			other, busy := clockedIn(h, "other", 0)
			windows := stream.WindowAll(once, stream.Tumbling(time.Minute)).CloseIdle()
			if merged {
				windows = stream.WindowAll(stream.Merge(once, busy).TimeBy(event.when), stream.Tumbling(time.Minute))
			} else {
				streamtest.Out(h, "other-out", busy)
			}
			out := streamtest.Out(h, "out", windows.DropLate().Count("count"))
			in.Send(at("a", 0), at("b", time.Second), at("a", 2*time.Second), at("c", 3*time.Second))
			idleRest(h)
			other.Send(at("x", time.Hour), at("x", time.Hour))
			restore(h)
			if all := out.Values(); len(all) != 1 || all[0].Value != 3 {
				t.Errorf("Process %v, merged %v: %v, want a count of 3", process, merged, all)
			}
			h.Finish()
			noneLateAfterIdle(t, h)
		}
	}
}
