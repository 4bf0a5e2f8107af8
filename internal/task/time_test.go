package task

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// Event time is the least watermark of the timed inputs that are not idle, and the newest when all are. A restore changes nothing.
func TestEventTimeOfIdleInputs(t *testing.T) {
	const a, b, c = 0, 1, 2
	const idle = -1
	type step struct {
		input int
		at    int64 // a watermark, or idle
		now   int64
	}
	for name, test := range map[string]struct {
		rules   rules.Rules
		untimed bool // input c
		steps   []step
	}{
		"the last input to end was idle":   {steps: []step{{a, 600, 0}, {b, 400, 0}, {c, allTime, 400}, {a, idle, 400}, {b, allTime, 600}, {a, allTime, allTime}}},
		"the newest input is idle last":    {steps: []step{{a, 600, 0}, {b, 400, 0}, {c, idle, 400}, {b, idle, 600}, {a, idle, 600}, {c, 500, 600}, {c, 800, 800}}},
		"the newest input is idle first":   {steps: []step{{a, 600, 0}, {b, 400, 0}, {a, idle, 0}, {b, idle, 0}, {c, idle, 600}}},
		"the newest input has ended":       {steps: []step{{a, 600, 0}, {b, 400, 0}, {a, allTime, 0}, {c, idle, 400}, {b, idle, 600}}},
		"format 2 stays at the least":      {rules: rules.Second, steps: []step{{a, 600, 0}, {b, 500, 0}, {c, 400, 400}, {a, idle, 400}, {b, idle, 400}, {c, allTime, 500}, {a, 700, 700}}},
		"an untimed input outlasts others": {untimed: true, steps: []step{{a, 600, 0}, {c, 900, 0}, {b, 400, 400}, {a, overTime, 400}, {b, idle, 600}, {b, allTime, overTime}, {a, allTime, overTime}, {c, allTime, allTime}}},
	} {
		for _, restored := range []bool{false, true} {
			var e eventTime
			for i, s := range test.steps {
				if restored {
					if _, err := e.decode(e.append(nil)); err != nil {
						t.Fatal(err)
					}
				}
				e.rules, e.of(3, c).untimed = test.rules, test.untimed
				if s.at == idle {
					e.setIdle(3, s.input)
					e.rise()
				} else {
					e.active(recovery.Input(s.input))
					e.raise(3, recovery.Input(s.input), s.at)
				}
				if e.now != s.now {
					t.Errorf("%s, restored %v: after step %d event time is %d, want %d", name, restored, i+1, e.now, s.now)
					break
				}
			}
		}
	}
}

// An untimed input is not named as the one that holds event time back, also before the first watermark.
func TestUntimedInputIsNotBlamed(t *testing.T) {
	core := &assemble(Config{}).clock
	core.cfg.Task = &topology.Task{}
	for _, name := range []string{"rules", "orders"} {
		core.cfg.Task.In = append(core.cfg.Task.In, &topology.Channel{ID: msgid.Channel{Source: msgid.Alias{Operator: name}}})
	}
	core.eventTime.of(2, 0).untimed = true
	for range 2 {
		p := core.progress()
		if p.Since = time.Unix(1, 0); p.Source.Operator != "orders" || !p.Uses() {
			t.Errorf("event time is held back by %v, and is in use: %v", p.Source, p.Uses())
		}
		core.eventTime.raise(2, 1, 100)
	}
}

// Aligned ticks come on full multiples of their interval, and at once if one passed while the task was down.
func TestAlignedTicks(t *testing.T) {
	minute := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		last, now time.Duration // since the full minute: the tick that runs, and the clock
		aligned   bool
		want      recovery.Tick
	}{
		{0, 0, true, 60_000},
		{0, 2 * time.Millisecond, true, 59_998},
		{0, 1500 * time.Microsecond, true, 59_999},
		{7 * time.Second, 8 * time.Second, true, 52_000},
		{-time.Millisecond, 0, true, 0},
		{7 * time.Second, 59 * time.Minute, true, 0},
		{59 * time.Minute, 0, true, 60_000}, // the clock was set back
		{7 * time.Second, 8 * time.Second, false, 60_000},
	} {
		core := timer{tickEvery: 60_000, loop: &loop{work: recovery.Action{Value: uint64(minute.Add(c.last).UnixNano())}}}
		core.cfg.Now = func() time.Time { return minute.Add(c.now) }
		core.cfg.Task = &topology.Task{Operator: &topology.Operator{Tick: time.Minute, Aligned: c.aligned}}
		if got := core.untilTick(); got != c.want {
			t.Errorf("after the tick at %v it is %v: the next one is in %d ms, want %d", c.last, c.now, got, c.want)
		}
	}
}

// An input that is ahead of another by more than MaxDrift waits for it, for a second, unless both have their tuples from the same task.
func TestInputsAreAligned(t *testing.T) {
	from := func(sources ...*topology.Task) *topology.Task {
		t := &topology.Task{}
		for _, s := range sources {
			t.In = append(t.In, &topology.Channel{Source: s})
		}
		return t
	}
	common := from()
	joining := from(from(common), from(common), from()) // the first two are the sides of a diamond
	for _, c := range []struct {
		at   [3]int64 // the watermarks, in seconds
		held [3]bool
	}{
		{[3]int64{8, 9, 10}, [3]bool{}},
		{[3]int64{8, 11, 11}, [3]bool{2: true}},
		{[3]int64{8, 20, 8}, [3]bool{}},
		{[3]int64{20, 11, 8}, [3]bool{true, true, false}},
	} {
		core := &assemble(Config{}).clock
		core.now = 5000
		core.cfg.Task, core.cfg.Plan = joining, &topology.Plan{MaxDrift: 2 * time.Second}
		for in, at := range c.at {
			core.eventTime.raise(3, recovery.Input(in), at*int64(time.Second))
		}
		for in, want := range c.held {
			core.holdUntil = 0
			core.align(recovery.Input(in))
			if got := core.held(in); got != want {
				t.Errorf("with watermarks of %v s input %d is held: %v, want %v", c.at, in, got, want)
			}
			core.now += holdFor
			if core.held(in) {
				t.Errorf("with watermarks of %v s input %d is held for ever", c.at, in)
			}
		}
	}
}
