package lifecycle

import "github.com/askback/askback/internal/status"

// A View is what a driver knows of a topology just now. Each text says, for the user, what is still
// lacking; "" if nothing is.
type View struct {
	Reports         // of its tasks
	Next    Reports // of those of the next plan, with ToMove

	// Of this attempt at a savepoint.
	Unprepared string // its store, or room for the next tasks
	Unwritten  string // all that can be written ahead
	Unloaded   string // the same, read by the next tasks
	Uncut      string // the end of each task's part
	Unstored   string // the last block in the store
	Progress   uint64 // changes while blocks are written or read

	// Obstacle is why the Goal cannot be reached. With Transient, another attempt may reach it.
	Obstacle  string
	Transient bool

	// Patience is how long a Phase may make no progress; 0: for ever. See PatienceFor.
	Patience Millis
	// Streamed: the savepoint goes to a reader who sets the pace, so writing has no time limit.
	Streamed bool
	// Parks: a savepoint may go around operators in trouble. Suspects are those that the driver blames
	// itself, such as all of a process that keeps ending.
	Parks    bool
	Suspects []string
	// Inactive: no input will come, so a probation need not wait for any.
	Inactive bool
	// Undrainable: the tasks cannot stand still after a restore, so a Hold ends once all have begun.
	Undrainable bool
}

// Reports are those of all tasks of one plan.
type Reports struct {
	Tasks   []status.Task
	Missing string // who has yet to report under the present Orders
}

// first returns the first task for which a condition holds, or nil.
func (r Reports) first(holds func(*status.Task) bool) *status.Task {
	for i := range r.Tasks {
		if holds(&r.Tasks[i]) {
			return &r.Tasks[i]
		}
	}
	return nil
}

// all reports whether each task has reported, and a condition holds for it.
func (r Reports) all(holds func(*status.Task) bool) bool {
	return r.Missing == "" && r.first(func(t *status.Task) bool { return !holds(t) }) == nil
}

func complete(t *status.Task) bool { return t.State == status.Complete }

// down reports whether a task has no incarnation that runs.
func down(t *status.Task) bool {
	return t.State == status.Starting || t.State == status.Restarting || t.State == status.Failed
}
