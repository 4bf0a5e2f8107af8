package results

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

var year2106 = event{"broken", time.Date(2106, 2, 7, 0, 0, 0, 0, time.UTC)}

// idleInput returns an input that is idle after a minute, and its values with their event time.
func idleInput(h *streamtest.Harness, name string, tasks int) (*streamtest.Input[event], stream.Stream[event]) {
	in := streamtest.In[event](h, name)
	return in, stream.AssignTime(in.Stream().Parallel(tasks).IdleAfter(time.Minute), name+"-clock", event.when, 0)
}

func idleMinutes(s stream.Stream[event]) stream.Windowed[string, event] {
	return stream.Window(stream.KeyBy(s, event.key), stream.Tumbling(time.Minute)).DropLate()
}

// idleRest lets the sources go idle, also if one is killed meanwhile and begins to wait anew.
func idleRest(h *streamtest.Harness) {
	for range 3 {
		h.Advance(2 * time.Minute)
	}
}

// idleKills runs a test under both strategies: without a kill, and with a task killed at some of its steps, at night at many.
func idleKills(t *testing.T, run func(testing.TB, *streamtest.Harness)) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		plain := streamtest.New(t, streamtest.WithStrategy(s))
		run(t, plain)
		tasks := plain.Tasks()
		for i, n := 0, nightly.Pick(20, 1000); i < n && !t.Failed(); i++ {
			step, task := plain.Steps()*i/n, tasks[i%len(tasks)]
			t.Run(fmt.Sprint(s, " ", task, " at ", step), func(t *testing.T) {
				h := streamtest.New(t, streamtest.WithStrategy(s))
				h.KillAt(step, task)
				run(t, h)
			})
		}
	}
}

func noneLateAfterIdle(t testing.TB, h *streamtest.Harness) {
	t.Helper()
	if n := h.Late(); n != 0 {
		t.Errorf("%d values are late", n)
	}
}

func TestMaxAhead(t *testing.T) {
	const m, hour = time.Minute, time.Hour
	for name, c := range map[string]struct {
		ahead, bound time.Duration
		at           []time.Duration
		closed, late int
	}{
		"one value two hours ahead":     {hour, 10 * time.Second, []time.Duration{0, time.Second, 2 * hour, m, 2 * m, 3 * m}, 2, 0},
		"two that are not in a row":     {hour, 0, []time.Duration{0, time.Second, 2 * hour, m, 2 * hour, 2 * m}, 2, 0},
		"two in a row":                  {hour, 0, []time.Duration{0, time.Second, 2 * hour, 2 * hour, m}, 1, 1},
		"exactly as far as it may be":   {hour, 0, []time.Duration{0, 0, hour, m}, 1, 1},
		"the first one":                 {hour, 0, []time.Duration{2 * hour, 0, m, 2 * m}, 2, 0},
		"a bound that is longer":        {m, hour, []time.Duration{0, m, 5 * hour, 2 * m, -50 * m, 70 * m, 70 * m}, 4, 0},
		"sparse values, one behind":     {m, 0, []time.Duration{0, 10 * m, 20 * m, 30 * m, 40 * m}, 3, 0},
		"sparse values and a wrong one": {m, 0, []time.Duration{0, 10 * m, 9 * hour, 20 * m, 30 * m, 40 * m}, 3, 0},
		"longer than the default":       {100 * hour, 0, []time.Duration{0, 0, 99 * hour}, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			h := streamtest.New(t)
			in := streamtest.In[event](h, "in")
			out := counts(h, idleMinutes(stream.AssignTime(in.Stream(), "clock", event.when, c.bound).MaxAhead(c.ahead)).Count("count"))
			for _, d := range c.at {
				in.Send(at("a", d))
				restore(h)
			}
			h.Settle()
			if len(out.Values()) != c.closed || int(h.Late()) != c.late {
				t.Errorf("closed %q, and %d values are late: want %d and %d", out.Values(), h.Late(), c.closed, c.late)
			}
		})
	}
}

// CloseIdle closes the windows of the right values, and not that of the wrong one, wherever that is.
func TestCloseIdleDoesNotFollowAWrongClock(t *testing.T) {
	a, b, c := at("a", 0), at("a", time.Second), at("a", 2*time.Second)
	for _, wrong := range []event{year2106, at("fast", 72*time.Hour)} {
		for name, values := range map[string][]event{
			"between": {a, wrong, b, c}, "first": {wrong, a, b, c}, "last": {a, b, c, wrong}, "before one": {wrong, a}, "after one": {a, wrong}, "alone": {wrong},
		} {
			for _, way := range []string{"plain", "live", "shuffled", "two tasks"} {
				if name == "alone" && wrong != year2106 && way != "live" {
					continue // only the machine's clock could tell
				}
				t.Run(fmt.Sprint(wrong.Key, " ", name, " ", way), func(t *testing.T) {
					var options []streamtest.Option
					tasks := 1
					switch way {
					case "live":
						options = append(options, streamtest.WithTime(noon))
					case "two tasks":
						tasks = 2
					}
					h := streamtest.New(t, options...)
					in, timed := idleInput(h, "in", tasks)
					if way == "shuffled" {
						timed = stream.Map(timed.Rebalance(), "same", func(e event) event { return e }).Parallel(2)
					}
					out := counts(h, idleMinutes(timed).CloseIdle().Count("count").Parallel(1))
					in.Send(values...)
					h.Advance(2 * time.Minute)
					if len(values) == 1 {
						same(t, out.Values())
					} else {
						same(t, out.Values(), fmt.Sprint("12:00 a ", len(values)-1))
					}
					in.Send(at("a", time.Hour), at("a", time.Hour), at("a", time.Hour))
					h.Finish()
					noneLateAfterIdle(t, h)
				})
			}
		}
	}
}

// A value that was too far ahead is not believed later either, when the others have come near it.
func TestCloseIdleKeepsDoubting(t *testing.T) {
	h := streamtest.New(t)
	in, timed := idleInput(h, "in", 1)
	out := counts(h, idleMinutes(timed.MaxAhead(time.Hour)).Count("count").CloseIdle())
	in.Send(at("a", 0), at("a", 0), at("fast", 2*time.Hour), at("a", 50*time.Minute), at("a", 90*time.Minute))
	h.Advance(2 * time.Minute)
	same(t, out.Values(), "12:00 a 2", "12:50 a 1", "13:30 a 1")
}

// Values that move no watermark are closed at each idle time: the first one, and one after a weekend.
func TestCloseIdleClosesLoneValues(t *testing.T) {
	idleKills(t, func(t testing.TB, h *streamtest.Harness) {
		in, timed := idleInput(h, "in", 1)
		out := counts(h, idleMinutes(timed).Count("count").CloseIdle())
		var want []string
		for _, key := range []string{"friday", "monday"} {
			in.Send(event{key, h.Now()})
			want = append(want, h.Now().Format("15:04 ")+key+" 1")
			idleRest(h)
			same(t, out.Values(), want...)
			h.Advance(64 * time.Hour)
		}
	})

	h := streamtest.New(t) // its clock says 2001
	in, timed := idleInput(h, "in", 2)
	out := counts(h, idleMinutes(timed).Count("count").CloseIdle())
	var want []string
	for i := range 4 {
		e := at("a", time.Duration(i)*5*time.Minute)
		in.Send(e)
		want = append(want, e.At.Format("15:04")+" a 1")
		h.Advance(2 * time.Minute)
		same(t, out.Values(), want...)
	}
}

func TestCloseIdleWithASourceThatHasEnded(t *testing.T) {
	for _, endsFirst := range []bool{true, false} {
		h := streamtest.New(t)
		a, timed := idleInput(h, "a", 1)
		b := streamtest.In[event](h, "b")
		out := counts(h, idleMinutes(stream.Merge(timed, stream.AssignTime(b.Stream().IdleAfter(time.Hour), "clock", event.when, 0))).CloseIdle().Count("count"))
		a.Send(at("a", 0), at("a", time.Second))
		b.Send(at("b", 0), at("b", 3*time.Minute))
		if !endsFirst {
			h.Advance(2 * time.Minute)
		}
		b.Close()
		restore(h)
		h.Advance(2 * time.Minute)
		same(t, out.Values(), "12:00 a 2", "12:00 b 1", "12:03 b 1")
	}
}

// Windows of windows, with several tasks. When the source wakes up, no task of the first step is left behind as idle.
func TestCloseIdleInChains(t *testing.T) {
	for _, c := range []struct {
		first, second bool
		want          [2]int // results at the first idle time, and at the second
	}{{true, true, [2]int{6, 18}}, {true, false, [2]int{0, 12}}, {false, true, [2]int{0, 12}}, {false, false, [2]int{0, 12}}} {
		h := streamtest.New(t)
		in, timed := idleInput(h, "in", 1)
		minutes := idleMinutes(timed).Count("minutes").Parallel(3)
		if c.first {
			minutes.CloseIdle()
		}
		hours := stream.Window(stream.KeyBy(minutes, func(r stream.Result[string, int64]) string { return r.Key }), stream.Tumbling(time.Hour)).DropLate().Count("hours")
		if c.second {
			hours.CloseIdle()
		}
		out := counts(h, hours)
		for i, times := range [][]time.Duration{{0}, {time.Hour, 2 * time.Hour}} {
			for _, d := range times {
				for _, key := range strings.Fields("a b c d e f") {
					in.Send(at(key, d))
				}
			}
			h.Advance(2 * time.Minute)
			if n := len(out.Values()); n != c.want[i] {
				t.Errorf("%+v: %d results at idle time %d", c, n, i+1)
			}
		}
		h.Finish()
		noneLateAfterIdle(t, h)
	}
}

// A window behind a join gets the pairs at each idle time, and the values without partner if the join has CloseIdle, too.
func TestCloseIdleBehindAJoin(t *testing.T) {
	for _, both := range []bool{false, true} {
		h := streamtest.New(t)
		orders, left := idleInput(h, "orders", 1)
		payments, right := idleInput(h, "payments", 1)
		pairs := stream.Join(stream.KeyBy(left, event.key), stream.KeyBy(right, event.key), stream.Between(0, 10*time.Minute)).DropLate().Left("paid").Parallel(2)
		if both {
			pairs.CloseIdle()
		}
		byKey := stream.KeyBy(pairs, func(p stream.Pair[event, event]) string { return p.Left.Key })
		out := counts(h, stream.Window(byKey, stream.Tumbling(time.Minute)).DropLate().CloseIdle().Count("count"))
		orders.Send(at("a", 0), year2106, at("b", time.Second), at("c", time.Second))
		payments.Send(at("a", 5*time.Minute)) // the first value of its source
		h.Advance(2 * time.Minute)
		unpaid := []string{"12:10 b 1", "12:10 c 1"}
		if both {
			same(t, out.Values(), append(unpaid, "12:05 a 1")...)
		} else {
			same(t, out.Values(), "12:05 a 1")
		}
		orders.Send(at("d", time.Hour))
		payments.Send(at("d", time.Hour))
		h.Advance(2 * time.Minute)
		same(t, out.Values(), append(unpaid, "12:05 a 1", "13:00 d 1")...)
		h.Finish()
		noneLateAfterIdle(t, h)
	}
}

// Rules that are never idle do not keep CloseIdle from firing timers.
func TestCloseIdleBesideAnUntimedInput(t *testing.T) {
	idleKills(t, func(t testing.TB, h *streamtest.Harness) {
		in, timed := idleInput(h, "in", 1)
		rules, events := withRules(h, timed)
		out := streamtest.Out(h, "out", stream.Map(events.CloseIdle(), "key", event.key))
		rules.Send("strict")
		in.Send(at("a", 0), at("b", time.Second))
		idleRest(h)
		same(t, out.Values(), "a", "b", "a-again", "b-again")
	})
}

// A window keeps the event time of a Process with rules, although a step beside it assigns another.
func TestWindowBesideAnotherTimeBehindRules(t *testing.T) {
	h := streamtest.New(t)
	in, timed := idleInput(h, "in", 1)
	_, events := withRules(h, timed)
	events = stream.Map(events.Global(), "same", func(e event) event { return e })
	streamtest.Out(h, "ahead", stream.AssignTime(events, "anew", func(e event) time.Time { return e.At.Add(time.Hour) }, 0))
	counts(h, idleMinutes(events.TimeBy(event.when)).Count("count"))
	in.Send(at("a", 0), at("a", time.Second), at("a", 2*time.Second))
	h.Finish()
	noneLateAfterIdle(t, h)
}

func TestIdleSettingsAreRefused(t *testing.T) {
	type events = stream.Stream[event]
	pass := func(e event) event { return e }
	for want, declare := range map[string]func(h *streamtest.Harness, timed events){
		"nothing in the step waits": func(_ *streamtest.Harness, s events) { stream.Map(s, "step", pass).CloseIdle() },
		"AllTime is one window":     func(_ *streamtest.Harness, s events) { stream.WindowAll(s, stream.AllTime()).Count("step").CloseIdle() },
		"goes by processing time":   func(_ *streamtest.Harness, s events) { idleMinutes(s.ByProcessingTime()).Count("step").CloseIdle() },
		"event time does not reach": func(h *streamtest.Harness, _ events) {
			stream.Process("step", func() *ruled { return new(ruled) }, stream.On(streamtest.In[string](h, "rules").Stream(), (*ruled).rule)).CloseIdle()
		},
		`source "busy" is never idle`: func(h *streamtest.Harness, s events) {
			busy := stream.AssignTime(streamtest.In[event](h, "busy").Stream(), "clock", event.when, 0)
			stream.Join(stream.KeyBy(s, event.key), stream.KeyBy(busy, event.key), stream.Between(0, time.Minute)).DropLate().Left("step").CloseIdle()
		},
		"the stream that AssignTime returns": func(_ *streamtest.Harness, s events) { stream.Map(s, "step", pass).MaxAhead(time.Hour) },
		"MaxAhead(0s): take":                 func(_ *streamtest.Harness, s events) { s.MaxAhead(0) },
	} {
		h := streamtest.New(t)
		_, timed := idleInput(h, "in", 1)
		declare(h, timed)
		if err := refusal(h); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// Orders and a table of rates that seldom changes are both idle. The orders that were read do not wait for the next one.
func TestEnrichEmitsWhenBothSidesAreIdle(t *testing.T) {
	for _, after := range []time.Duration{30 * time.Second, 2 * time.Minute, 0} { // 0: the rates end
		h := streamtest.New(t)
		orders, timed := idleInput(h, "orders", 1)
		rates := streamtest.In[event](h, "rates")
		table := stream.AssignTime(rates.Stream().IdleAfter(max(after, time.Second)), "rates-clock", event.when, 0)
		out := streamtest.Out(h, "out", stream.Enrich(stream.KeyBy(timed, event.key), stream.KeyBy(table, event.key)).DropLate().Inner("priced"))
		rates.Send(at("eur", 0), at("usd", 0))
		orders.Send(at("eur", time.Second), at("eur", 2*time.Second), at("eur", 3*time.Second))
		want := 2 // the last one has to wait for event time
		if after == 0 {
			rates.Send(at("usd", time.Hour))
			rates.Close()
			restore(h)
			want = 3
		}
		h.Advance(time.Hour)
		if n := len(out.Values()); n != want {
			t.Errorf("rates idle after %v: %d orders have come out, want %d", after, n, want)
		}
	}
}

// Combine gives the same results where a task of the source is idle and wakes up. The two tasks take the values in turn.
func TestCombineKeepsTheValuesOfATaskThatGoesIdle(t *testing.T) {
	for _, way := range []string{"fused", "shuffled", "hopping", "close idle"} {
		run := func(combine bool) []string {
			h := streamtest.New(t)
			in, timed := idleInput(h, "in", 2)
			windows := stream.Tumbling(time.Minute)
			switch way {
			case "shuffled":
				timed = stream.Map(timed.Rebalance(), "same", func(e event) event { return e })
			case "hopping":
				windows = stream.Hopping(3*time.Minute, 2*time.Minute)
			}
			w := stream.Window(stream.KeyBy(timed, event.key), windows).DropLate()
			if way == "close idle" {
				w = w.CloseIdle()
			}
			if combine {
				w = w.Combine()
			}
			out := counts(h, w.Count("count"))
			in.Send(at("a", 0), at("a", time.Second), at("a", 2*time.Second), at("a", 3*time.Second))
			h.Advance(2 * time.Minute)
			for _, d := range []time.Duration{5 * time.Minute, 5 * time.Minute, 9 * time.Minute} {
				in.Send(at("b", d))
				h.Settle()
			}
			h.Finish()
			noneLateAfterIdle(t, h)
			return out.Values()
		}
		same(t, run(true), run(false)...)
	}
}

func TestCombineEveryEmitsWhileItsSourceIsIdle(t *testing.T) {
	h := streamtest.New(t)
	in, timed := idleInput(h, "in", 2)
	out := streamtest.Out(h, "out", stream.KeyBy(timed, event.key).Combine().Every(time.Minute).Count("count"))
	for round := 1; round <= 2; round++ {
		in.Send(at("a", 0), at("a", time.Second), at("a", 2*time.Second))
		h.Advance(3 * time.Minute)
		if all := out.Values(); len(all) == 0 || all[len(all)-1].Value != int64(3*round) {
			t.Errorf("round %d: %v", round, all)
		}
	}
}

// A combined value keeps its zone through a restore.
func TestCombineKeepsZones(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[event](h, "in")
	hour := func(a, b event) event { return event{fmt.Sprint(a.At.Hour()), b.At} }
	out := streamtest.Out(h, "out", stream.Reduce(stream.KeyBy(in.Stream(), event.key).Combine(), "first", hour))
	in.Send(event{"a", noon.In(time.FixedZone("", 3600))})
	restore(h)
	in.Send(at("a", 0))
	h.Finish()
	if all := out.Values(); len(all) != 1 || all[0].Value.Key != "13" {
		t.Errorf("got %v, want the hour 13", all)
	}
}

// ruled passes events on, and again a minute later. It passes a rule on as an event, too, if that is a duration after noon.
type ruled struct{ again *stream.Timers[string] }

func (r *ruled) Open(c *stream.Context) (err error) {
	r.again, err = stream.OpenTimers(c, "again", func(_ *stream.Context, key string, at time.Time, out func(event)) error {
		out(event{key + "-again", at})
		return nil
	})
	return err
}

func (r *ruled) take(_ *stream.Context, e event, out func(event)) error {
	r.again.Set(e.Key, e.At.Add(time.Minute))
	out(e)
	return nil
}

func (r *ruled) rule(_ *stream.Context, rule string, out func(event)) error {
	if d, err := time.ParseDuration(rule); err == nil {
		out(at("rule", d))
	}
	return nil
}

func withRules(h *streamtest.Harness, timed stream.Stream[event]) (*streamtest.Input[string], stream.Stream[event]) {
	rules := streamtest.In[string](h, "rules")
	return rules, stream.Process("ruled", func() *ruled { return new(ruled) },
		stream.OnKeyed(stream.KeyBy(timed, event.key), (*ruled).take), stream.On(rules.Stream().Broadcast(), (*ruled).rule)).Parallel(2)
}

// Rules hold back no timer and no later window: while events come, when their source is idle, and when it has ended.
func TestUntimedInputHoldsNothingBack(t *testing.T) {
	t.Parallel()
	idleKills(t, func(t testing.TB, h *streamtest.Harness) {
		h.Topology().MaxDrift(time.Second)
		in, timed := idleInput(h, "in", 1)
		rules, events := withRules(h, timed)
		out := counts(h, idleMinutes(events.TimeBy(event.when)).Count("count").Parallel(1).CloseIdle())
		total := streamtest.Out(h, "total-out", stream.Window(stream.KeyBy(events, func(event) string { return "all" }), stream.AllTime()).Count("total").Parallel(1))
		rules.Send("strict")
		in.Send(at("a", 0), at("b", 5*time.Minute))
		h.Settle()
		same(t, out.Values(), "12:00 a 1", "12:01 a-again 1")
		idleRest(h)
		same(t, out.Values(), "12:00 a 1", "12:01 a-again 1", "12:05 b 1")
		in.Close()
		h.Settle()
		same(t, out.Values(), "12:00 a 1", "12:01 a-again 1", "12:05 b 1", "12:06 b-again 1")
		same(t, total.Values())
		rules.Send("1h")
		h.Finish()
		if all := total.Values(); len(all) != 1 || all[0].Value != 6 {
			t.Errorf("all time: %v, want 6 values", all)
		}
	})
}

// Values without event time get one behind the step that merges them with others. Their source is not taken for idle or ended.
func TestUntimedInputCountsBeforeAssignTime(t *testing.T) {
	h := streamtest.New(t)
	in, timed := idleInput(h, "in", 1)
	rules, events := withRules(h, timed)
	other, ahead := idleInput(h, "other", 1)
	counts(h, idleMinutes(stream.Merge(stream.AssignTime(events, "anew", event.when, 0), ahead)).Count("count"))
	in.Send(at("a", 0), at("a", 0))
	other.Send(at("b", time.Hour), at("b", time.Hour))
	idleRest(h)
	rules.Send("5m")
	in.Close()
	idleRest(h)
	rules.Send("10m")
	h.Finish()
	noneLateAfterIdle(t, h)
}

func TestResultsByProcessingTimeAreUntimed(t *testing.T) {
	h := streamtest.New(t)
	in, other := streamtest.In[event](h, "in"), streamtest.In[event](h, "other")
	keys := stream.Map(idleMinutes(other.Stream().ByProcessingTime()).Count("count"), "key", func(r stream.Result[string, int64]) string { return r.Key })
	out := streamtest.Out(h, "out", stream.Process("ruled", func() *ruled { return new(ruled) },
		stream.On(stream.AssignTime(in.Stream(), "clock", event.when, 0), (*ruled).take), stream.On(keys, (*ruled).rule)))
	in.Send(at("a", 0), at("b", time.Hour))
	h.Settle()
	if n := len(out.Values()); n != 3 {
		t.Errorf("%v: want two values and a timer", out.Values())
	}
}
