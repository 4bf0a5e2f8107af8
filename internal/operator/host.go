package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
)

// A Part is the code of one step in one task. A function is nil if the step has nothing to do there.
// Times are in Unix nanoseconds. A step may change its functions in Prepare.
type Part struct {
	Ports   []Push
	Edge    *int     // if not nil, it is set to the edge by which a value comes to a merged port
	Reading *Reading // of a source
	ByIndex bool     // the key of each value is looked up in the step's index; see Instance.Fetch

	Prepare func(bolt.Context) error // opens the state, which is restored after that
	Tick    func(now time.Time)
	Finish  func()

	LastTick bool // Tick is called once more when the input has ended, before Finish

	// Advance takes the progress of event time, or of processing time for a step that goes by that.
	Advance func(now int64)
	// Over emits at eventtime.Over what Finish would emit when the input ends.
	Over func()

	// End returns how far event time must come to close all that waits because of values up to the
	// time limit, or timeline.Min if nothing waits. CloseIdle calls it.
	End func(limit int64) int64
	// Settle takes the values that wait before a time. They may set timers, so End is asked again.
	Settle func(end int64)
	// Close is for a step whose event time CloseIdle does not move: it emits what waits for that time.
	Close func(end int64)
	// Idle is for a step without CloseIdle: it emits what it holds, and leaves event time as it is.
	Idle func()
	// Waiting reports whether values wait for event time; see Step.HeldRemedy.
	Waiting func() bool

	// Of a step that combines behind a source: whether it holds values, and what it does before the
	// source is idle.
	Holds  func() bool
	Vacate func()

	// Partitions is reading.Steps.Assign, of the step that assigns event time.
	Partitions func(*eventtime.Clocks) (settle func())
	// KeptTime reports whether that step has imported its event time.
	KeptTime func() bool
	// Sample gives that step the time of a value that another task has got, or that of a clock (Step.Followers).
	// Channel is the index of the task that has sent it.
	Sample func(channel int, at int64)

	// Withholds reports whether a watermark, which Advance has had, goes no further.
	Withholds func(at int64) bool
	// These count for an operator's first step; see marks.go.
	Mark    func(port, channel int, at int64)
	Busy    func() bool
	Loading func() bool
	// Greet is a run of its own, which comes before any new input for as long as Ungreeted reports true.
	Greet     func()
	Ungreeted func() bool

	// Unclosed returns a number for the round that the step has yet to close; 0 if there is none.
	Unclosed func() int64

	// Alert lets a restored step call Host.BadRows. It is called whenever the task's status is read.
	Alert func()

	Missed   func() uint64 // how many values found no row of a table
	Late     func() uint64 // how many values came too late
	Open     func() int    // how many windows are open
	Assigned func() *eventtime.Assigned

	Writer any        // has the optional interfaces of a bolt, such as bolt.Snapshotter
	User   any        // the user's processor or writer
	IDs    Identifier // the writer, if it needs message ids

	// Bolt returns the instance with further interfaces. It counts for an operator's first step, if no
	// step has a snapshot of its own.
	Bolt func(*Instance) bolt.Bolt

	// Imported is called when the step's state has been imported. It may emit.
	Imported func()
	Absorber *Absorber // nil unless Combine could come before the step
	Leftover *Table    // one that it only imports; may be nil
}

// An Identifier is stream.Identifier.
type Identifier interface{ Identify(id msgid.ID) }

// A Host is what a step sees of its task. It is a struct and no interface, so that the calls for
// each value are inlined.
type Host struct {
	x    *Instance
	step *step
}

// Output returns the function that takes the values of one of the step's outputs: it calls the
// fused steps, and emits for the others.
func (h Host) Output(i int) Push {
	o := &h.step.Outputs[i]
	pushes := h.x.targets(o.Calls)
	for _, s := range o.Streams {
		pushes = append(pushes, o.Type.emit(h, s))
	}
	all := h.x.fan(o.Type, pushes, len(o.Calls), h.step.Reuse)
	if key := h.keyOf(o); key != nil && len(pushes) > 0 {
		all = all.keyed(h.x, key)
	}
	if h.step == h.x.steps[0] { // a source has no port, and the function of a key may panic
		return h.x.asking(h.skippable(all, o.Type))
	}
	return all
}

// IsRead reports whether any step reads an output.
func (h Host) IsRead(i int) bool {
	return len(h.step.Outputs[i].Calls)+len(h.step.Outputs[i].Streams) > 0
}

// Context returns that of the running call.
func (h Host) Context() context.Context { return h.x.ctx }

// Rules returns those of the task's log, from Prepare on.
func (h Host) Rules() rules.Rules { return h.x.rules }

// Restored reports whether the task goes on from a snapshot.
func (h Host) Restored() bool { return contract.TaskOf(h.x.task).Restored() }

// Failed reports whether the running call has failed. No step is executed after that.
func (h Host) Failed() bool { return h.x.err != nil }

// Fail fails the running call, unless it has failed already.
func (h Host) Fail(err error) { h.x.setErr(err) }

// FailValue fails the running call for a value that the step could not process.
func (h Host) FailValue(err error, t *Type, v Ref) {
	switch {
	case h.Failed():
	case bolt.IsOutage(err), gather.OfOutput(err):
		h.x.err = fmt.Errorf("step %q: %w", h.step.Name, err)
	case h.step.guard != nil && h.x.ofValue(err):
		h.step.guard.cause, h.step.guard.own = err, true
	case h.step == h.x.steps[0]: // the policy is that of the first step, and the runtime names operator and tuple
		h.x.err = err
	default:
		h.FailFor(err, t, v)
	}
}

// FailFor fails the task for a value other than the one that the runtime is at. No policy applies.
func (h Host) FailFor(err error, t *Type, v Ref) {
	if h.x.calls != nil && h.x.ofValue(err) && h.skips(t, v) {
		h.skip(err, t, v)
		return
	}
	h.Fail(bolt.Permanent(&bolt.TupleError{Step: h.step.Name, Tuple: t.summary(v), Err: h.x.placed(err)}))
}

// Escalate keeps retries and error policies from the error of the running call, if it has one.
func (h Host) Escalate() {
	if h.Failed() && !bolt.IsOutage(h.x.err) {
		h.x.err = bolt.Permanent(h.x.err)
	}
}

// Named adds the step's name to an error, where an operator has several steps.
func (h Host) Named(err error) error { return h.x.named(h.step, err) }

// Now reads the machine's clock. Each reading is logged.
func (h Host) Now() int64 { return h.x.task.Now().UnixNano() }

// Advance moves the event time of the operator. It is for the step that assigns it.
func (h Host) Advance(to int64) {
	x := h.x
	x.advancing = !h.Failed()
	x.advance(time.Unix(0, to))
	x.advancing = x.advancing && h.Failed()
}

// EventTime returns the least watermark of the task's inputs, as the steps behind the first one get it.
func (h Host) EventTime() eventtime.Moment {
	now := contract.TaskOf(h.x.task).EventTime()
	if now.Known() {
		now -= eventtime.Moment(h.x.steps[0].Lateness)
	}
	return now
}

// Newest is EventTime for the newest watermark; timeline.Min if there is none. The order of the
// inputs is logged, so a replay gets the same.
func (h Host) Newest() int64 {
	newest := contract.TaskOf(h.x.task).Watermarks().Newest
	if h.x.assigns || !newest.Known() {
		return timeline.Min
	}
	return max(timeline.Min, int64(newest)-int64(h.x.steps[0].Lateness))
}

// Latest returns the latest time that a value before a watermark can have. It stands for a time that
// is unknown. The value may be from the input that is furthest ahead.
func (h Host) Latest(mark, bound int64) int64 {
	return timeline.Plus(max(mark, h.Newest()), bound+timeline.Step)
}

// An Origin tells from where the running tuple has come.
type Origin struct {
	Input   int // of the operator
	Channel int // counted over all inputs
}

// Origin returns where the origin of each tuple will be noted. It is called before the first one.
func (h Host) Origin() *Origin {
	h.x.origin = new(Origin)
	return h.x.origin
}

// Exports declares what the step's state is made of; see Table. It is called in Prepare.
func (h Host) Exports(tables ...Table) { h.step.tables = append(h.step.tables, tables...) }

// Shows declares a table that is there only to be looked at, while the task runs. It is called in Prepare.
func (h Host) Shows(t Table) { h.step.views = append(h.step.views, t) }

// ForUser returns the context of Prepare as user code gets it.
func (h Host) ForUser() bolt.Context { return stepContext{Context: h.x.task, step: h.step, user: true} }
