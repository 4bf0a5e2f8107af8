package results

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// firsts lets the first event of each key pass, and remembers keys for ten minutes.
type firsts struct{ seen *stream.State[string, bool] }

func newFirsts() *firsts { return new(firsts) }

func (f *firsts) Open(c *stream.Context) (err error) {
	f.seen, err = stream.OpenExpiringState[string, bool](c, "seen", 10*time.Minute)
	return err
}

func (f *firsts) take(_ *stream.Context, e event, out func(string)) error {
	if e.Key == "bad" {
		return errors.New("a bad key")
	}
	if _, ok := f.seen.Get(e.Key); !ok {
		f.seen.Put(e.Key, true)
		out(fmt.Sprint(e.Key, " ", e.At.Sub(noon)))
	}
	return nil
}

func firstsOf(in stream.Stream[event]) stream.Stream[string] {
	return stream.Process("firsts", newFirsts, stream.OnKeyed(stream.KeyBy(in, event.key), (*firsts).take))
}

// clockedIn adds an input with event time.
func clockedIn(h *streamtest.Harness, name string, late time.Duration) (*streamtest.Input[event], stream.Stream[event]) {
	in := streamtest.In[event](h, name)
	return in, stream.AssignTime(in.Stream(), name+"-clock", event.when, late)
}

func wantLines(t testing.TB, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("\n got %q\nwant %q", got, want)
	}
}

func wantFailure(t testing.TB, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%v\nwant an error with %s", err, part)
		}
	}
}

// killHereAndThere is KillEverywhere for a run of many steps: by day it kills all the named tasks at a few of them.
func killHereAndThere(t *testing.T, names []string, test func(testing.TB, *streamtest.Harness), options ...streamtest.Option) {
	if nightly.Pick(false, true) {
		streamtest.KillEverywhere(t, test, options...)
		return
	}
	h := streamtest.New(t, options...)
	test(t, h)
	for step := 1; step < h.Steps() && !t.Failed(); step += 1 + h.Steps()/8 {
		killed := streamtest.New(t, options...)
		killed.KillAt(step, names...)
		if test(t, killed); t.Failed() {
			t.Logf("killed at step %d", step)
		}
	}
}

const eightyYears = 80 * 365 * 24 * time.Hour

// A key that is written by the first value after a quiet time lives for its ten minutes, as all others do.
func TestExpiringStateKeepsTheFirstKeyAfterAQuietTime(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in, timed := clockedIn(h, "in", 0)
		out := streamtest.Out(h, "out", firstsOf(timed))
		in.Send(at("a", 0), at("b", time.Second), at("c", time.Hour), at("c", time.Hour))
		h.Finish()
		wantLines(t, out.Values(), "a 0s", "b 1s", "c 1h0m0s")
	})
}

// Keys expire by the times of the values, wherever the watermark is.
func TestExpiringStateGoesByTheTimesOfValues(t *testing.T) {
	const m, day = time.Minute, 24 * time.Hour
	for name, c := range map[string]struct {
		late   time.Duration
		events []event
		pass   []int
	}{
		"a key after a silence":         {0, []event{at("a", 0), at("a", m), at("a", 60*m)}, []int{0, 2}},
		"at the very time":              {0, []event{at("a", 0), at("a", 10*m-1), at("a", 10*m)}, []int{0, 2}},
		"a long bound":                  {day, []event{at("a", 0), at("b", m), at("a", 11*m), at("a", 5*m), at("a", 20*m)}, []int{0, 1, 2}},
		"a silence of days":             {0, []event{at("a", 0), at("b", m), at("c", 5*day), at("c", 5*day), at("c", 5*day+m)}, []int{0, 1, 2}},
		"a wrong clock and other keys":  {0, []event{at("a", 0), at("b", m), at("x", eightyYears), at("a", 2*m), at("x", eightyYears)}, []int{0, 1, 2}},
		"a wrong clock and its own key": {0, []event{at("a", 0), at("b", m), at("a", eightyYears), at("a", 2*m), at("a", 12*m), at("a", 13*m)}, []int{0, 1, 2, 4}},
		"a clock far behind":            {0, []event{at("a", 0), at("b", m), at("a", -eightyYears), at("c", 2*m), at("a", 3*m)}, []int{0, 1, 3}},
	} {
		for _, restores := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", restores), func(t *testing.T) {
				h := streamtest.New(t)
				in, timed := clockedIn(h, "in", c.late)
				out := streamtest.Out(h, "out", firstsOf(timed))
				for _, e := range c.events {
					if in.Send(e); restores {
						restore(h)
					}
				}
				h.Finish()
				var want []string
				for _, i := range c.pass {
					want = append(want, fmt.Sprint(c.events[i].Key, " ", c.events[i].At.Sub(noon)))
				}
				wantLines(t, out.Values(), want...)
			})
		}
	}
}

// Merged streams each keep their own function for the time.
func TestExpiringStateOfMergedStreams(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		killHereAndThere(t, []string{"firsts"}, func(t testing.TB, h *streamtest.Harness) {
			left, timed := clockedIn(h, "left", 0)
			right := streamtest.In[event](h, "right")
			shifted := stream.AssignTime(right.Stream(), "shifted", func(e event) time.Time { return e.At.Add(time.Hour) }, 0)
			out := streamtest.Out(h, "out", firstsOf(stream.Merge(timed, shifted)))
			right.Send(at("a", 0), at("b", time.Minute))
			h.Settle()
			left.Send(at("a", 0), at("a", 55*time.Minute), at("b", 62*time.Minute))
			h.Finish()
			wantLines(t, out.Values(), "a 0s", "a 55m0s", "b 1m0s")
		}, streamtest.WithStrategy(s))
	}
}

// The error for a value that has waited names that value. A step with a policy takes values at once.
func TestErrorOfAValueThatHasWaited(t *testing.T) {
	for _, drops := range []bool{false, true} {
		h := streamtest.New(t)
		left, l := clockedIn(h, "left", 0)
		right, r := clockedIn(h, "right", 0)
		step := firstsOf(stream.Merge(l, r))
		if drops {
			step = step.Drop()
		}
		out := streamtest.Out(h, "out", step)
		left.Send(at("a", 0), at("bad", time.Second), at("b", time.Hour))
		h.Settle()
		right.Send(at("c", time.Hour), at("c", time.Hour))
		if err := h.TryFinish(); !drops {
			wantFailure(t, err, "a bad key", `"bad"`, "firsts")
		} else if wantLines(t, out.Values(), "a 0s", "b 1h0m0s", "c 1h0m0s"); err != nil || h.Dropped() != 1 {
			t.Errorf("%v, and %d dropped", err, h.Dropped())
		}
	}
}

// Where the time of values is unknown, no key expires early, and keys do expire.
func TestExpiringStateWithUnknownTimes(t *testing.T) {
	type other event
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		asReplayed(h)
		const m = time.Minute
		in, timed := clockedIn(h, "in", 5*m)
		keyed := stream.KeyBy(stream.Map(timed, "other", func(e event) other { return other(e) }), func(o other) string { return o.Key })
		out := streamtest.Out(h, "out", stream.Process("firsts", newFirsts,
			stream.OnKeyed(keyed, func(f *firsts, c *stream.Context, o other, out func(string)) error { return f.take(c, event(o), out) })))
		in.Send(at("a", 0), at("b", m), at("c", 60*m), at("d", 74*m), at("c", 69*m), at("d", 76*m), at("c", 76*m))
		h.Finish()
		wantLines(t, out.Values(), "a 0s", "b 1m0s", "c 1h0m0s", "d 1h14m0s", "c 1h16m0s")
	})
}

// By processing time a key lives from when its value was taken, not from the tick before.
func TestExpiringStateByProcessingTime(t *testing.T) {
	killHereAndThere(t, []string{"firsts"}, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[event](h, "in")
		out := streamtest.Out(h, "out", stream.Process("firsts", newFirsts,
			stream.OnKeyed(stream.KeyBy(in.Stream().ByProcessingTime(), event.key), (*firsts).take),
			stream.OnTick(time.Hour, func(*firsts, *stream.Context, time.Time, func(string)) error { return nil })))
		h.Start()
		for _, minutes := range []time.Duration{0, 9, 11, 119, 121, 130} {
			h.Advance(noon.Add(minutes * time.Minute).Sub(h.Now()))
			in.Send(at("a", minutes*time.Minute))
			h.Settle()
		}
		wantLines(t, out.Values(), "a 0s", "a 11m0s", "a 1h59m0s", "a 2h10m0s")
	}, streamtest.WithTime(noon))
}

// dunning reminds of an order after a minute, and cancels it after five.
type dunning struct{ cancel, remind *stream.Timers[string] }

func newDunning() *dunning { return new(dunning) }

func (d *dunning) Open(c *stream.Context) (err error) {
	say := func(what string) func(*stream.Context, string, time.Time, func(string)) error {
		return func(_ *stream.Context, key string, _ time.Time, out func(string)) error {
			out(what + " " + key)
			return nil
		}
	}
	if d.cancel, err = stream.OpenTimers(c, "cancel", say("cancel")); err != nil {
		return err
	}
	d.remind, err = stream.OpenTimers(c, "remind", say("remind"))
	return err
}

func (d *dunning) take(_ *stream.Context, e event, _ func(string)) error {
	if e.Key != "" {
		d.remind.Set(e.Key, e.At.Add(time.Minute))
		d.cancel.Set(e.Key, e.At.Add(5*time.Minute))
	}
	return nil
}

// The timers of a step fire in the order of their times, under whatever names they were opened.
func TestTimersOfTwoNamesFireInTheOrderOfTime(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in, timed := clockedIn(h, "in", 0)
		out := streamtest.Out(h, "out", stream.Process("dunning", newDunning, stream.OnKeyed(stream.KeyBy(timed, event.key), (*dunning).take)))
		in.Send(at("order", 0), at("", 10*time.Minute), at("last", 10*time.Minute))
		h.Finish()
		wantLines(t, out.Values(), "remind order", "cancel order", "remind last", "cancel last")
	})
}

// Timers that no event time reaches fire when the input ends.
func TestTimersWithoutEventTimeFireAtTheEnd(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[event](h, "in")
		out := streamtest.Out(h, "out", stream.Process("dunning", newDunning, stream.OnKeyed(stream.KeyBy(in.Stream(), event.key), (*dunning).take)))
		in.Send(at("order", 0), at("last", time.Hour))
		h.Finish()
		wantLines(t, out.Values(), "remind order", "cancel order", "remind last", "cancel last")
	})
}

// Time would not pass for timers and expiring state that a method opens, so they are refused there.
func TestTimersAreOpenedInOpen(t *testing.T) {
	for _, open := range []func(c *stream.Context) error{
		newDunning().Open,
		func(c *stream.Context) error {
			_, err := stream.OpenExpiringState[string, bool](c, "seen", time.Minute)
			return err
		},
	} {
		h := streamtest.New(t)
		in := streamtest.In[event](h, "in")
		streamtest.Out(h, "out", stream.Process("lazy", func() int { return 0 }, stream.On(stream.AssignTime(in.Stream(), "clock", event.when, 0),
			func(_ int, c *stream.Context, _ event, _ func(string)) error { return open(c) })))
		in.Send(at("order", 0))
		wantFailure(t, h.TryAdvance(time.Hour), `of step "lazy"`, "open it in the processor's method Open")
	}
}

// A Process without state knows its event time too, and the same after a restore.
func TestEventTimeOfAProcessWithoutState(t *testing.T) {
	tell := func(c *stream.Context, out func(string)) error {
		if now := c.EventTime(); now.Equal(bolt.EndOfTime) {
			out("end")
		} else {
			out(now.Format("2006 15:04"))
		}
		return nil
	}
	for _, fused := range []bool{false, true} {
		streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
			in := streamtest.In[event](h, "in")
			values := in.Stream()
			if fused {
				values = values.Rebalance()
			}
			out := streamtest.Out(h, "out", stream.Process("tell", func() int { return 0 },
				stream.On(stream.AssignTime(values, "clock", event.when, time.Minute), func(_ int, c *stream.Context, _ event, out func(string)) error { return tell(c, out) }),
				stream.OnEnd(func(_ int, c *stream.Context, out func(string)) error { return tell(c, out) })))
			in.Send(at("a", 0), at("a", 5*time.Minute))
			restore(h)
			in.Send(at("a", 9*time.Minute), at("a", 0))
			h.Finish()
			wantLines(t, out.Values(), "0001 00:00", "0001 00:00", "2026 12:04", "2026 12:08", "end")
		})
	}
}

type rawEvent struct {
	Key  []byte
	Body json.RawMessage
	At   time.Time
}

// rawKeeper keeps bytes of its values, and the keys that its timers and All give it.
type rawKeeper struct {
	bodies *stream.State[[]byte, json.RawMessage]
	timers *stream.Timers[[]byte]
	keys   [][]byte
}

func (r *rawKeeper) Open(c *stream.Context) (err error) {
	if r.bodies, err = stream.OpenState[[]byte, json.RawMessage](c, "bodies"); err != nil {
		return err
	}
	r.timers, err = stream.OpenTimers(c, "timers", func(_ *stream.Context, key []byte, _ time.Time, _ func(string)) error {
		r.keys = append(r.keys, key)
		r.timers.Delete([]byte("z"))
		return nil
	})
	return err
}

func TestProcessKeepsBytes(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[rawEvent](h, "in")
	timed := stream.AssignTime(in.Stream(), "clock", func(e rawEvent) time.Time { return e.At }, 0)
	out := streamtest.Out(h, "out", stream.Process("keep", func() *rawKeeper { return new(rawKeeper) },
		stream.On(timed, func(r *rawKeeper, _ *stream.Context, e rawEvent, _ func(string)) error {
			body := bytes.Clone(e.Body)
			r.bodies.Put(e.Key, body)
			clear(body) // as a frame is used again
			r.timers.Set(e.Key, e.At)
			return nil
		}),
		stream.OnEnd(func(r *rawKeeper, _ *stream.Context, out func(string)) error {
			for key, body := range r.bodies.All() {
				r.keys = append(r.keys, key, body)
			}
			out(string(bytes.Join(r.keys, []byte(" "))))
			return nil
		})))
	in.Send(rawEvent{[]byte("a"), []byte("[1]"), noon}, rawEvent{[]byte("b"), []byte("[2]"), noon})
	h.Finish()
	wantLines(t, out.Values(), "a b a [1] b [2]")
}

type opensOnly func(*stream.Context) error

func (o opensOnly) Open(c *stream.Context) error { return o(c) }

func TestStateOfAWrongTypeIsRefusedForGood(t *testing.T) {
	for _, open := range []opensOnly{
		func(c *stream.Context) error { _, err := stream.OpenState[string, func()](c, "odd"); return err },
		func(c *stream.Context) error { _, err := stream.OpenState[func(), int](c, "odd"); return err },
	} {
		h := streamtest.New(t)
		permanent := false
		streamtest.Out(h, "out", stream.Process("keep", func() opensOnly {
			return func(c *stream.Context) error {
				err := open(c)
				permanent = bolt.IsPermanent(err)
				return err
			}
		}, stream.On(streamtest.In[event](h, "in").Stream(), func(opensOnly, *stream.Context, event, func(string)) error { return nil })))
		if wantFailure(t, h.TryFinish(), `state "odd" of step "keep"`); !permanent {
			t.Error("the error is not permanent")
		}
	}
}

// Values that come by a call may be of a type that cannot be stored. They do not wait.
func TestExpiringStateWithValuesThatCannotWait(t *testing.T) {
	h := streamtest.New(t)
	left, l := clockedIn(h, "left", 0)
	_, r := clockedIn(h, "right", 0)
	lazy := stream.Map(stream.Merge(l, r), "lazy", func(e event) func() event { return func() event { return e } }).
		TimeBy(func(f func() event) time.Time { return f().At })
	out := streamtest.Out(h, "out", stream.Process("firsts", newFirsts,
		stream.On(lazy, func(f *firsts, c *stream.Context, e func() event, out func(string)) error { return f.take(c, e(), out) })))
	left.Send(at("a", 0), at("a", time.Minute), at("a", time.Hour))
	h.Checkpoint()
	wantLines(t, out.Values(), "a 0s", "a 1h0m0s")
}
