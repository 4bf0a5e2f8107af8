package task

import (
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/tuple"
)

// On probation the earlier program may yet go on. A spout releases no input, and no sink is called. All
// other steps work, so that a fault in them shows. Those that are fused with a sink run until a value
// reaches it, and the task waits there, within the call:
//
//	Work ─► steps ─► awaitCommit ─► Config.Wait ─► … the probation ends ─► TakeOver ─► Write
//
// To the machine that is a run which pauses, as before a retry. No output of the call leaves the task meanwhile.

// firstWork is how far an incarnation has come on probation.
type firstWork struct {
	hasTuple, hasEnd bool // among the frames that it has received
	trying, passed   bool // the operator is within its first tuple, or past it
	withheld         bool // a run of the operator waits for the end of the probation
	gated            bool // its sinks call awaitCommit
	atSink           bool // a value waits there, or the end of a source
}

// ReportProbation sets what a task's record says of the probation.
func (c *Core) ReportProbation(t *status.Task) {
	t.Probation, t.Eager, t.FirstTuple, t.Feeds = c.phase.onProbation(), false, "", nil
	if !t.Probation {
		return
	}
	first := &c.phase.first
	hasWork := first.hasTuple || first.hasEnd || c.op.spout != nil || c.work.Kind == recovery.Finish
	hasValue := first.atSink && !c.op.typed.Ended() // the end of a source proves nothing of its steps
	t.Eager = hasValue || c.sink.rehearsed || first.withheld && hasWork
	t.Feeds = c.fedOperators()
	switch {
	case c.op.spout != nil || c.cfg.Task.Operator.System:
	case first.passed, first.hasTuple && t.Eager:
		t.FirstTuple = status.FirstPassed
	case first.trying, first.hasTuple && c.consumer.lookahead != nil: // which begins its calls before the delivery
		t.FirstTuple = status.FirstRunning
	}
}

// fedOperators returns the operators to which the task has emitted a tuple.
func (l *loop) fedOperators() (names []string) {
	for o, ch := range l.cfg.Task.Out {
		target := ch.Target.Operator
		fed := uint64(l.emitted(o)) > l.outputs.channels[o].marks
		if fed && !target.System && !ch.Source.Operator.System && !slices.Contains(names, target.Name) {
			names = append(names, target.Name)
		}
	}
	return names
}

// noteFrame looks for work in a frame that has come on probation. A watermark is none: it would end the
// probation before the first record is read.
func (l *loop) noteFrame(in int, f *channel.Frame) {
	first := &l.phase.first
	first.hasTuple = first.hasTuple || l.frameHas(in, f, tuple.Data)
	first.hasEnd = first.hasEnd || !first.hasTuple && l.frameHas(in, f, tuple.End)
}

// frameHas reports whether a frame has an item of some kind.
func (l *loop) frameHas(in int, f *channel.Frame, kind tuple.Item) bool {
	var cur tuple.Cursor
	cur.Reset(f.Payload(), l.cfg.Task.In[in].Origin(f.First))
	for {
		item, err := cur.Next()
		if err != nil || item == tuple.None {
			return false
		}
		if item == kind {
			return true
		}
	}
}

// beginFirst precedes the execution of a frame on probation. The call may take long, so it reports beforehand.
func (l *loop) beginFirst() {
	first := &l.phase.first
	if !first.passed && l.frameHas(int(l.work.Input), &l.work.Frame, tuple.Data) {
		first.trying = true
		l.cfg.Publish()
	}
}

// passFirst follows the first tuple that the operator has processed or given up.
func (l *loop) passFirst() {
	l.phase.first.trying, l.phase.first.passed = false, true
	l.cfg.Publish()
}

// gateSinks lets the steps run on probation that are fused with a sink, if the task can wait within a call.
func (c *Core) gateSinks() {
	op, s := c.op.typed, &c.sink
	if !c.phase.probation || op == nil || !op.FusesSink() || c.cfg.Wait == nil {
		return
	}
	if s.outage.Away != nil || s.outage.Doubtful || s.outage.Occupy != nil || s.rehearsed {
		return // such a sink needs a snapshot or a restart before its first value
	}
	c.phase.first.gated = true
	op.GateSinks(c.awaitCommit)
}

// withheld reports whether the operator's next run must wait for the end of the probation.
func (d *sink) withheld() bool {
	first := &d.phase.first
	if !d.phase.onProbation() || !d.op.hasEffects(d.cfg.Task) {
		return false
	}
	switch d.work.Kind {
	case recovery.Poll:
		first.withheld = d.op.spout != nil && !first.gated
	case recovery.Deliver:
		first.withheld = !first.gated
	case recovery.RunTimer:
		first.withheld = !first.gated || d.op.typed.TicksSink()
	default:
		first.withheld = true
	}
	return first.withheld
}

// awaitCommit precedes the first value of a gated sink, or the end of its source. It returns when the probation is over
// and the sinks have taken their output over, and reports whether they may have the value.
func (c *Core) awaitCommit() bool {
	if c.err == nil && c.phase.onProbation() {
		c.phase.first.atSink, c.paused = true, true
		c.wait()
		c.phase.first.atSink, c.paused = false, false
	}
	if c.err == nil && c.sink.heirs != nil {
		c.takeOver()
	}
	if c.err != nil {
		c.outputs.stopped = bolt.Outage(c.err) // it is no tuple's fault
		return false
	}
	c.op.typed.GateSinks(nil)
	return true
}
