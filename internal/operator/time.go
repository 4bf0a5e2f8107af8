package operator

import (
	"context"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// HandleWatermark implements bolt.WatermarkHandler. An operator that assigns event time has that, and not the one of its inputs.
func (x *Instance) HandleWatermark(ctx context.Context, at time.Time, out bolt.Emitter) error {
	if over := at.UnixNano() == int64(eventtime.Over); over && !x.op.EndsEarly || !over && x.assigns && !at.Equal(bolt.EndOfTime) {
		return nil
	}
	x.begin(ctx, out)
	x.advance(at)
	return x.err
}

// advance processes the progress of event time in each step, those before that are read by others, and passes it on. All steps behind one with lateness
// read it, for it is the first: its input is by key.
//
// At eventtime.Over the steps that go by event time come to their end, and those that go by the end of the input do not.
// Such a step does not pass it on, or its results would be late for the steps behind it.
func (x *Instance) advance(at time.Time) { x.advanceSteps(x.steps, at) }

func (x *Instance) advanceSteps(steps []*step, at time.Time) {
	ended, over := at.Equal(bolt.EndOfTime), at.UnixNano() == int64(eventtime.Over)
	for _, p := range steps {
		switch {
		case p.Advance == nil || x.err != nil:
		case ended || over && !p.Clocked && !p.AllTime:
			x.at = &place{step: p.Name}
			p.Advance(timeline.End)
		case !over && !p.Clocked:
			x.at = &place{step: p.Name}
			p.Advance(at.UnixNano())
		}
		switch {
		case p.Withholds != nil && p.Withholds(at.UnixNano()):
			return
		case !over || x.err != nil:
		case p.Over != nil:
			p.Over()
		case p.Finish != nil && !p.Combines, p.AllTime:
			return
		}
		if p.Lateness > 0 && !ended && !over {
			at = at.Add(-p.Lateness)
		}
	}
	if x.err == nil {
		if out, ok := x.out.(tuple.WatermarkEmitter); ok {
			x.setErr(out.EmitWatermark(at))
		}
	}
}

// Late implements bolt.LateCounter.
func (x *Instance) Late() (all, dropped uint64) {
	for _, p := range x.steps {
		if p.Late == nil {
			continue
		}
		n := p.Late()
		all += n
		if p.DropsLate {
			dropped += n
		}
	}
	return all, dropped
}

// Unmatched returns how many values have found no row of a table.
func (x *Instance) Unmatched() (n uint64) {
	for _, p := range x.steps {
		if p.Missed != nil {
			n += p.Missed()
		}
	}
	return n
}

// OpenWindows returns how many windows are open: one for each key. Windows that overlap share their
// parts, which are counted in their place.
func (x *Instance) OpenWindows() (n int) {
	for _, p := range x.steps {
		if p.Open != nil {
			n += p.Open()
		}
	}
	return n
}

// Assigned implements eventtime.Assigner. An operator has one step at most that assigns event time.
func (x *Instance) Assigned() *eventtime.Assigned {
	for _, p := range x.steps {
		if p.Assigned != nil {
			return p.Assigned()
		}
	}
	return nil
}

// Untimed implements eventtime.Inputs.
func (x *Instance) Untimed(operator, stream string) bool {
	in := x.op.input(operator, stream)
	return in >= 0 && x.op.Inputs[in].Untimed
}

// Retimed implements eventtime.Inputs.
func (x *Instance) Retimed() bool { return x.op.Retimed }

// Unused implements eventtime.Inputs.
func (x *Instance) Unused(ch msgid.Channel) bool {
	i := x.op.input(ch.Source.Operator, ch.Stream)
	if i < 0 || !x.op.Pointwise || !x.op.Inputs[i].Forward || x.rules.ShufflesForwardEdges() {
		return false
	}
	return lane.TaskKey(ch.Source.Index, x.op.Inputs[i].Tasks).Target(x.task.Task().Parallel) != ch.Target.Index
}

// HandleSample takes the time of a value that went to another task, or that of a clock; see tuple.Sample.
func (x *Instance) HandleSample(ctx context.Context, ch msgid.Channel, at int64, out bolt.Emitter) error {
	x.begin(ctx, out)
	if take := x.steps[0].Sample; take != nil {
		take(int(ch.Source.Index), at)
	}
	return x.err
}

// lead sends the time of a tick to the operators that follow the clock of a step.
func (x *Instance) lead(s *step, now time.Time) {
	if x.err != nil || !x.rules.AssignTimeFollowsClocks() {
		return
	}
	for _, to := range s.Followers {
		contract.TaskOf(x.task).SendSample(to, now.UnixNano())
	}
}

// InFuture is that of contract.Task.
func (h Host) InFuture(at int64, tolerance time.Duration) bool {
	return contract.TaskOf(h.x.task).InFuture(at, tolerance)
}

// A Clock is the event time of one task of a step, and the count of the values that came too late for
// it. Both are part of the task's state.
type Clock struct {
	Now  int64
	Kept *state.Map[string, int64] // "now", "late", and the step's further times
}

// Open opens the clock's state.
func (c *Clock) Open(ctx state.Opener) (err error) {
	c.Kept, err = state.Open[string, int64](ctx, "clock")
	return err
}

// Read reads the event time of a restored task.
func (c *Clock) Read() {
	if now, ok := c.Kept.Get("now"); ok {
		c.Now = now
	}
}

// Set sets the event time.
func (c *Clock) Set(now int64) {
	c.Now = now
	c.Kept.Put("now", now)
}

// Ending is called before event time ends. The step is about to emit all that waits for a time, so
// values of a later plan are late up to then.
func (c *Clock) Ending(until int64) {
	if last := max(c.Now, until); c.Now != timeline.End && last > timeline.Min {
		c.Kept.Put("last", last)
	}
}

// ResetsTime reports, during an import, whether the user has given up the step's event time.
func (h Host) ResetsTime() bool { return h.x.choices.ResetsTime(h.step.Clocks) }

// CountLate counts a late value.
func (c *Clock) CountLate() { *c.Kept.Entry("late")++ }

// CountUnmatched counts a value that has found no row.
func (c *Clock) CountUnmatched() { *c.Kept.Entry("unmatched")++ }

// UnmatchedSoFar returns how many were counted.
func (c *Clock) UnmatchedSoFar() uint64 {
	n, _ := c.Kept.Get("unmatched")
	return uint64(n)
}

// IsCount reports whether a key of Clock.Kept is that of a count, and not of a time.
func IsCount(key []byte) bool { return string(key) == "late" || string(key) == "unmatched" }

// LateSoFar returns how many were counted.
func (c *Clock) LateSoFar() uint64 {
	n, _ := c.Kept.Get("late")
	return uint64(n)
}
