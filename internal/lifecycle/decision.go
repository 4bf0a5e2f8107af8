package lifecycle

import "errors"

// An Action is what a driver does when it stores the next State.
type Action uint8

// The actions.
const (
	Wait    Action = iota // nothing, and the State stays
	Advance               // nothing else

	// Stop ends the tasks, which are drained. Since the driver itself sees to it that they process
	// nothing more, it may tell their successors so: bolt.Task.Drained.
	Stop
	// Switch has the tasks, which are drained, replaced. Their successors are told nothing: a task
	// that is out of reach may live on, and work again if the former program returns.
	Switch
	Pass    // the trial is passed: the log is this program's
	Upgrade // give the log the latest rules, and restore each task under them
	Release // the Hold is over: the log is this program's
	PutOff  // the same, but it keeps its earlier rules; tell the user Why, and how to drain

	Export // have the tasks write ahead, and start those of the next plan
	Cut    // have them write the rest
	Saved  // the savepoint is complete
	Commit // the plan on probation becomes the topology's, for good
	Settle // delete the savepoint that the tasks have begun from

	Retry  // drop the savepoint and the next tasks, and prepare others
	GiveUp // drop them, and tell the user Why
	Park   // more operators are Parked: start their failed tasks again
)

// A Decision is the result of a step.
type Decision struct {
	Do   Action
	Next State
	Why  string // of Wait, PutOff, Retry and GiveUp
	// Wake is when to step again after a Wait, even if nothing is reported; 0: never.
	Wake Millis
	// After is the time limit that has led to a GiveUp, if one has. With Commit it is how long all
	// tasks have run on probation.
	After Millis
}

// ErrUnsaved is the class of a drain that is clean, but has left no savepoint for another plan.
var ErrUnsaved = errors.New("the drain has left no savepoint")

// Repeated is what a user is told when another program has passed its trial on a log that was not drained.
const Repeated = "this program has repeated what the log holds of the earlier one, and sinks check the rest"

// unsure is the reason of PutOff.
func unsure(sink string) string {
	return `the log has an earlier format and was not drained, and sink "` + sink +
		`" cannot tell how far it had written: ` +
		"the rules of that release, under which keys may lose their order, hold until the next drain; let the job pass the point at which it ended"
}
