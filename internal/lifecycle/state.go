package lifecycle

// A Goal is what a user has asked for.
type Goal uint8

// The goals.
const (
	ToStop    Goal = iota + 1 // drain, and end the tasks
	ToReplace                 // drain, and go on from the log with other tasks
	ToSave                    // write a savepoint
	ToMove                    // write one, from which the tasks of another plan go on
)

// A Phase is how far a topology has come towards its Goal. Records store these texts.
type Phase string

// The phases.
const (
	Running   Phase = ""          // it has no Goal
	Preparing Phase = "preparing" // the store is made, and all tasks must run
	Writing   Phase = "writing"   // the tasks write ahead
	Loading   Phase = "loading"   // the next tasks read what was written ahead
	Draining  Phase = "draining"
	Cutting   Phase = "cutting"  // the tasks write the rest, and the next ones begin on probation
	Storing   Phase = "storing"  // the topology goes on, and the last blocks are on their way
	Starting  Phase = "starting" // it begins from a complete savepoint, on probation
)

// A State is where a topology is in its life. The zero value just runs. It changes by a Decision of the
// Machine, and by the operations in operation.go.
type State struct {
	goal    Goal
	phase   Phase
	attempt int    // at a savepoint, from 1
	look    uint64 // the Sum of the last Look of this drain; 0: there is none yet

	stopAfter bool // it becomes stopped at its savepoint
	stopped   bool
	routine   bool

	// hold is set from a change of the program or its rules until all tasks stand still with them.
	hold      bool
	trial     uint64
	clean     bool
	outdated  bool
	unsettled bool

	parked Operators
	flush  bool
}

// Goal returns what a user has asked for; 0 if nothing is under way.
func (s State) Goal() Goal { return s.goal }

// Phase returns how far the topology has come towards its Goal.
func (s State) Phase() Phase { return s.phase }

// Saves reports whether an attempt at a savepoint is under way.
func (s State) Saves() bool { return s.attempt > 0 }

// Stopped reports whether the topology reads no input, in whichever Phase.
func (s State) Stopped() bool { return s.stopped }

// Routine reports whether nobody has asked for the savepoint, which is a restore point or a scheduled backup.
func (s State) Routine() bool { return s.routine }

// Trial returns a number that no tasks of another program have, until each task has repeated its log; then 0.
func (s State) Trial() uint64 { return s.trial }

// Clean reports, during a Hold, whether nothing was read since a drain: any program can go on.
func (s State) Clean() bool { return s.clean }

// Outdated reports whether the log has the rules of an earlier release than the program.
func (s State) Outdated() bool { return s.outdated }

// Unsettled reports whether some task may need the savepoint that it has begun from.
func (s State) Unsettled() bool { return s.unsettled }

// Parked returns the operators that a savepoint does not wait for: it holds their input instead. They
// stay parked while the topology is Stopped.
func (s State) Parked() Operators { return s.parked }

// Flush is true from a start with tuples in flight until those are processed. No input is read.
func (s State) Flush() bool { return s.flush }

// ended returns the State without its Goal.
func (s State) ended() State {
	s.goal, s.phase, s.attempt, s.look, s.stopAfter, s.routine = 0, Running, 0, 0, false, false
	if !s.stopped {
		s.parked = ""
	}
	return s
}

// Busy reports whether a Goal or a Hold is under way.
func (s State) Busy() bool { return s.phase != Running || s.hold }

// Idle reports whether there is nothing to decide until a user asks for something.
func (s State) Idle() bool {
	return !s.Busy() && s.trial == 0 && !s.unsettled && !s.flush && (s.parked == "" || s.stopped)
}

// Pauses reports whether sources read no new input and timers do not fire.
func (s State) Pauses() bool {
	return s.stopped || s.hold || s.parked != "" || s.flush || s.phase == Draining || s.phase == Cutting || s.phase == Storing && s.stopAfter
}

// Orders are what the coordinator wants of all tasks. With the zero value they just run.
type Orders struct {
	// Quiesce is not 0 while sources are not to be polled and timers not to fire. A task reports the
	// number for which it stands still.
	Quiesce uint64
	// Trial is State.Trial. It counts for a task that begins with it, until it is 0.
	Trial uint64
	// Probation is set while the earlier plan may yet go on, so the task does nothing that would rule
	// that out. It ends for good.
	Probation bool
	// Parked, Flush and Routine are those of the State.
	Parked  Operators
	Flush   bool
	Routine bool
	// Clean is added by a driver that knows that nothing has run since a drain: see gather.Move.
	Clean bool
	// Doubt is added by the driver, which knows who wrote the log.
	Doubt Doubt
}

// A Doubt says that another program may have written the log, which would explain a divergence.
type Doubt struct {
	Remedy  string // the user's way out; "": there is no doubt
	Certain bool   // it was another program
	// Reshaped: its tuples have other fields, so a task fails before it reads or emits one.
	Reshaped bool
}

// Orders returns those of a State that is stored under a revision above 0.
func (s State) Orders(revision uint64) Orders {
	o := Orders{Trial: s.trial, Probation: s.phase == Starting, Parked: s.parked, Flush: s.flush, Routine: s.routine}
	if s.Pauses() {
		o.Quiesce = revision
	}
	return o
}
