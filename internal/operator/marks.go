package operator

import (
	"context"
	"slices"
	"sync"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/msgid"
)

// HandleMark gives the first step a watermark of one channel, or its end, whatever that does to the
// task's event time. The step has a Mark.
func (x *Instance) HandleMark(ctx context.Context, ch msgid.Channel, at int64, out bolt.Emitter) error {
	x.begin(ctx, out)
	x.at = &place{step: x.steps[0].Name}
	x.steps[0].Mark(x.port(ch), int(ch.Source.Index), at)
	return x.err
}

// TakesMarks reports whether HandleMark may be called.
func (x *Instance) TakesMarks() bool { return x.steps[0].Mark != nil }

func (x *Instance) port(ch msgid.Channel) int {
	return x.op.Inputs[x.op.input(ch.Source.Operator, ch.Stream)].Targets[0].Port
}

// Busy reports whether the task must not tell its targets that it is idle.
func (x *Instance) Busy() bool { return x.steps[0].Busy != nil && x.steps[0].Busy() }

// Loading reports whether the values of the first port had better wait for those of the others.
func (x *Instance) Loading() bool { return x.steps[0].Loading != nil && x.steps[0].Loading() }

// Ungreeted reports whether Greet is due.
func (x *Instance) Ungreeted() bool { return x.steps[0].Ungreeted != nil && x.steps[0].Ungreeted() }

// Greet calls that of the first step, which emits nothing.
func (x *Instance) Greet(ctx context.Context, out bolt.Emitter) {
	x.begin(ctx, out)
	x.steps[0].Greet()
}

// Alert calls that of the first step.
func (x *Instance) Alert() {
	if len(x.steps) > 0 && x.steps[0].Alert != nil {
		x.steps[0].Alert()
	}
}

// BadRows is that of contract.Task.
func (h Host) BadRows(n int, first error) { contract.TaskOf(h.x.task).BadRows(n, first) }

// OutputType returns that of the values of an output.
func (h Host) OutputType(i int) *Type { return h.step.Outputs[i].Type }

// StepName returns the name of the step.
func (h Host) StepName() string { return h.step.Name }

// Summary returns a value in words, for an error.
func (t *Type) Summary(v Ref) string { return t.summary(v) }

// OfFirstPort reports whether a channel leads to that.
func (x *Instance) OfFirstPort(ch msgid.Channel) bool { return x.port(ch) == 0 }

// OfTable reports whether the tuples are edits of a table, which would be wrong without one of them.
func (x *Instance) OfTable() bool {
	steps := x.op.Meaning().Steps
	return len(steps) > 0 && steps[0].Kind == meaning.BaseTable
}

// Channels returns how many lead to a port of the first step.
func (h Host) Channels(port int) (n int) {
	for _, in := range h.x.op.Inputs {
		if slices.ContainsFunc(in.Targets, func(t Target) bool { return t.Step == 0 && t.Port == port }) {
			n += in.Tasks
		}
	}
	return n
}

// Deploy returns a number that changes when the user's functions may have. Each reading after Prepare is logged.
func (h Host) Deploy() uint64 { return contract.TaskOf(h.x.task).Deploy() }

// Shared is that of contract.Task.
func (h Host) Shared() *sync.Map { return contract.TaskOf(h.x.task).Shared() }

// Record is that of contract.Task.
func (h Host) Record(fresh uint64) uint64 { return contract.TaskOf(h.x.task).Record(fresh) }

// WarnHere is that of contract.Task.
func (h Host) WarnHere(text string) { contract.TaskOf(h.x.task).WarnHere(h.step.Name, text) }
