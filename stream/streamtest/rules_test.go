package streamtest

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// seconds is a source whose first task reads the numbers below a limit. The others end at once.
type seconds struct {
	limit *byte
	next  byte
	task  int
}

func (s seconds) New() stream.Reader[int64]    { return &s }
func (s *seconds) Open(ctx bolt.Context) error { s.task = ctx.Task().Alias.Index; return nil }
func (s *seconds) Position(dst []byte) []byte  { return append(dst, s.next) }
func (s *seconds) Seek(at []byte) error        { s.next = at[0]; return nil }

func (s *seconds) Next(_ context.Context, out func(int64)) error {
	switch {
	case s.task > 0:
		return io.EOF
	case s.next == *s.limit:
		return spout.ErrIdle
	}
	out(int64(s.next))
	s.next++
	return nil
}

// Under the routing of release 0.2 a task got values although its own source had ended. It gets none after the
// switch, and must give up what it holds.
func TestEventTimeGoesOnAfterTheSwitchOfRouting(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		h, limit := New(t, WithStrategy(s)), byte(25)
		h.rules = rules.Sixth
		in := stream.From(h.Topology(), "in", seconds{limit: &limit}).Parallel(2).Isolate()
		timed := stream.AssignTime(in, "time", func(n int64) time.Time { return time.Unix(1_700_000_000+n, 0) }, 0)
		out := Out(h, "out", stream.WindowAll(timed, stream.Tumbling(10*time.Second)).Combine().DropLate().Count("count"))
		h.Settle()
		h.Checkpoint()
		h.rules = rules.Latest
		h.Restart()
		limit = 55
		h.Settle()
		h.Kill("time")
		h.Settle()
		h.Checkpoint()
		var counted int64
		for _, r := range out.Values() {
			counted += r.Value
		}
		if counted != 50 {
			t.Errorf("%v: %v, want five windows of ten values", s, out.Values())
		}
	}
}

// Under the rules of release 0.3 a Deduplicate holds its values on an idle input, and a ranking by the clock waits for
// later results. Both go on after the switch.
func TestWaitsEndAfterTheSwitch(t *testing.T) {
	type count = stream.Result[int, int64]
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		h := New(t, WithStrategy(s))
		h.rules = rules.Seventh
		in := In[int](h, "in")
		values, self := in.Stream().Parallel(2).IdleAfter(time.Second), func(n int) int { return n }
		timed := stream.AssignTime(values, "time", func(int) time.Time { return time.Unix(1e9, 0) }, time.Minute)
		joined := stream.Map(timed, "join", self).Parallel(1)
		once := Out(h, "passed", stream.KeyBy(joined, self).Deduplicate("once", time.Hour).DropLate())
		minutes := stream.Tumbling(time.Minute)
		counts := stream.Window(stream.KeyBy(joined.ByProcessingTime(), self), minutes).Count("count").Parallel(2)
		counts = stream.AssignTime(counts, "clock", count.Time, 0)
		keys := Out(h, "out", stream.WindowAll(counts, minutes).Count("keys"))

		in.Send(1, 2, 3, 1)
		h.Advance(2 * time.Minute)
		h.Checkpoint()
		if len(once.Values())+len(keys.Values()) > 0 {
			t.Errorf("%v: %v and %v under the earlier rules, want nothing", s, once.Values(), keys.Values())
		}
		h.rules = rules.Latest
		h.Restart()
		h.Advance(time.Minute)
		if got := keys.Values(); len(once.Values()) != 3 || len(got) != 1 || got[0].Value != 3 {
			t.Errorf("%v: %v and %v, want three values and a count of 3", s, once.Values(), got)
		}
	}
}

// alarm sets a timer one second after the first value.
type alarm struct {
	last   bool
	timers *stream.Timers[int]
}

func (a *alarm) Open(c *stream.Context) (err error) {
	if a.last {
		c.ReplayTimersLast()
	}
	a.timers, err = stream.OpenTimers(c, "alarm", func(_ *stream.Context, _ int, _ time.Time, out func(string)) error {
		out("timer")
		return nil
	})
	return err
}

func TestReplayKeepsTheOrderOfTimers(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(1_700_000_000+second, 0) }
	take := func(a *alarm, _ *stream.Context, second int64, out func(string)) error {
		if second == 0 {
			a.timers.Set(0, at(1))
		}
		out("value")
		return nil
	}
	for last, want := range map[bool]int{false: 2, true: 3} {
		h := New(t)
		h.rules = rules.Eighth
		in := In[int64](h, "in")
		keyed := stream.KeyBy(stream.AssignTime(in.Stream(), "time", at, 0), func(int64) int { return 0 })
		alarms := stream.Process("alarm", func() *alarm { return &alarm{last: last} }, stream.OnKeyed(keyed, take))
		out := Out(h, "out", alarms)
		for _, second := range []int64{0, 1, 1} {
			in.Send(second)
			h.Advance(time.Second)
		}
		h.Finish()
		if got := out.Values(); slices.Index(got, "timer") != want {
			t.Errorf("with ReplayTimersLast %v: %v, want the timer after %d values", last, got, want)
		}
	}
}

// A ruledMirror has other keys under the rules of release 0.4.
type ruledMirror map[string]int

func (m ruledMirror) New() stream.Writer[table.Write[int]] { return m }

func (m ruledMirror) NewKey() func([]byte, int) ([]byte, error) { return m.NewKeyUnder(rules.Latest) }

func (ruledMirror) NewKeyUnder(r rules.Rules) func([]byte, int) ([]byte, error) {
	return func(dst []byte, n int) ([]byte, error) { return fmt.Append(dst, r.AvroBytesHaveLength(), n%10), nil }
}

func (m ruledMirror) Write(_ context.Context, w table.Write[int]) error {
	switch w.Op {
	case table.Insert, table.Update:
		m[string(w.Key)] = w.Row
	case table.Delete:
		delete(m, string(w.Key))
	}
	return nil
}

func TestMirrorGetsNewKeysWithTheRules(t *testing.T) {
	h, got := New(t), ruledMirror{}
	h.rules = rules.Eighth
	in := In[int](h, "in")
	table.To(table.Latest(in.Stream(), "rows", func(n int) int { return n % 10 }, nil), "out", got)
	in.Send(1, 2)
	h.Advance(time.Second)
	if want := (ruledMirror{"true 1": 1, "true 2": 2}); !maps.Equal(got, want) {
		t.Errorf("under the earlier rules the mirror has %v", got)
	}
	h.Checkpoint()
	h.rules = rules.Latest
	h.Restart()
	h.deploy-- // a run changes its rules within one deploy
	in.Send(11)
	h.Advance(time.Second)
	if want := (ruledMirror{"false 1": 11, "false 2": 2}); !maps.Equal(got, want) {
		t.Errorf("under the latest rules the mirror has %v", got)
	}
}
