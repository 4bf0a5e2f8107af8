package task

import (
	"slices"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/topology"
)

// The inputs of a task are aligned: one whose event time is further ahead of the task's than Plan.MaxDrift has no turn, so its source runs out of credit,
// and so do those before that. No coordinator is needed. (Flink: watermark alignment.)
//
// An input is held only if none of its sources, back to the spouts, is one of the input that it waits for: else that one might never
// come, as in a diamond. And a held input still has a turn each holdFor, since the barrier of a checkpoint may lie behind its tuples. So
// nothing waits for ever, and what a source is ahead grows by a frame a second at the most.
const holdFor recovery.Tick = 1000

// held reports whether an input must wait for the others.
func (c *clock) held(in int) bool {
	return c.now < c.holdUntil && c.ahead(in) && c.phase.quiesce() == 0
}

// lagging implements recovery.Turns.Lagging. What the other inputs are ahead stays open in the task's state,
// which is slower the larger it is. Without event time, branches that meet are kept in step by the age of
// their frames (docs/design/flow-control.md).
func (c *clock) lagging() int {
	switch {
	case !c.load.Pressed:
	case c.eventTime.known && c.eventTime.inputs != nil:
		return c.eventTime.least()
	case len(c.cfg.Task.Operator.Inputs) > 1:
		return recovery.Oldest
	}
	return -1
}

// align takes note of the turn of an input that is ahead.
func (c *clock) align(in recovery.Input) {
	if len(c.cfg.Task.In) > 1 && c.ahead(int(in)) {
		c.holdUntil = c.now + holdFor
		c.counters.Aligned++
	}
}

// ahead reports whether an input has come too far ahead of another, which has other sources. A stream
// is ahead of a table that is not loaded yet.
func (c *clock) ahead(in int) bool {
	var awaited int
	switch x, inputs := c.op.typed, c.cfg.Task.In; {
	case x != nil && x.Loading():
		awaited = slices.IndexFunc(inputs, func(ch *topology.Channel) bool { return !x.OfFirstPort(ch.ID) })
	case c.cfg.Plan.MaxDrift > 0 && c.eventTime.ahead(in, int64(c.cfg.Plan.MaxDrift)):
		awaited = c.eventTime.least()
	default:
		return false
	}
	if c.origins == nil {
		c.origins = origins(c.cfg.Task)
	}
	return c.origins[awaited] != c.origins[in]
}

// origins returns a number for each input of a task, which those have in common that have a task before them in common.
func origins(t *topology.Task) []int {
	of := make([]int, len(t.In))
	first := map[*topology.Task]int{} // the input that a task was found behind
	var visit func(t *topology.Task, in int)
	visit = func(t *topology.Task, in int) {
		if other, seen := first[t]; seen {
			for i, from, to := 0, of[in], of[other]; i < len(of); i++ {
				if of[i] == from {
					of[i] = to
				}
			}
			return
		}
		first[t] = in
		for _, ch := range t.In {
			visit(ch.Source, in)
		}
	}
	for in, ch := range t.In {
		of[in] = in
		visit(ch.Source, in)
	}
	return of
}

// ahead reports whether an input has come further than the task's event time by more than drift, or, before that begins, than the least
// watermark there is.
func (t *eventTime) ahead(in int, drift int64) bool {
	if t.inputs == nil || t.inputs[in].untimed || t.inputs[in].at == noTime || t.inputs[in].at >= overTime || t.now >= overTime {
		return false
	}
	from := t.now
	if !t.known {
		from = t.first
	}
	return t.inputs[in].at > from+drift
}

// least returns the input that holds event time back.
func (t *eventTime) least() int {
	rank := func(in *inputTime) int {
		switch {
		case in.untimed:
			return 3
		case in.at >= overTime:
			return 2
		case in.idle:
			return 1
		}
		return 0
	}
	least := 0
	for i := range t.inputs {
		if in, of := &t.inputs[i], &t.inputs[least]; rank(in) < rank(of) || rank(in) == rank(of) && in.at < of.at {
			least = i
		}
	}
	return least
}
