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

// A State is where a topology is in its life. The zero value just runs.
type State struct {
	Goal    Goal
	Phase   Phase
	Attempt int    // at a savepoint, from 1
	Look    uint64 // the Sum of the last Look of this drain; 0: there is none yet

	StopAfter bool // it becomes Stopped at its savepoint
	Stopped   bool // it reads no input, in whichever Phase
	Routine   bool // nobody has asked for its savepoint, which is a restore point or a scheduled backup

	// Hold is set from a change of the program or its rules until all tasks stand still with them.
	Hold bool
	// Trial is a number that no tasks of another program have, until each task has repeated its log.
	Trial uint64
	// Clean is set during a Hold if nothing was read since a drain: any program can go on.
	Clean bool
	// Outdated is set while the log has the rules of an earlier release than the program.
	Outdated bool
	// Unsettled is set while some task may need the savepoint that it has begun from.
	Unsettled bool

	// Parked are the operators that a savepoint does not wait for: it holds their input instead. They
	// stay parked while the topology is Stopped.
	Parked Operators
	// Flush is set from a start with tuples in flight until those are processed. No input is read.
	Flush bool
}

// Begin returns the first State on the way to a goal. A Hold and a Trial go on meanwhile.
func (s State) Begin(g Goal) State {
	parked := s.Parked
	s = s.ended()
	if s.Goal, s.Phase, s.Parked = g, Draining, ""; g == ToSave || g == ToMove {
		s.Phase, s.Attempt, s.Parked = Preparing, 1, parked
	}
	return s
}

// Switched returns the State in which another program begins on the log. It is on a trial of that
// number, unless the log is Clean.
func (s State) Switched(trial uint64) State {
	s = s.ended()
	if s.Hold, s.Trial = true, trial; s.Clean {
		s.Trial = 0
	}
	return s
}

// ended returns the State without its Goal.
func (s State) ended() State {
	s.Goal, s.Phase, s.Attempt, s.Look, s.StopAfter, s.Routine = 0, Running, 0, 0, false, false
	if !s.Stopped {
		s.Parked = ""
	}
	return s
}

// Busy reports whether a Goal or a Hold is under way.
func (s State) Busy() bool { return s.Phase != Running || s.Hold }

// Idle reports whether there is nothing to decide until a user asks for something.
func (s State) Idle() bool {
	return !s.Busy() && s.Trial == 0 && !s.Unsettled && !s.Flush && (s.Parked == "" || s.Stopped)
}

// Pauses reports whether sources read no new input and timers do not fire.
func (s State) Pauses() bool {
	return s.Stopped || s.Hold || s.Parked != "" || s.Flush || s.Phase == Draining || s.Phase == Cutting || s.Phase == Storing && s.StopAfter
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
	o := Orders{Trial: s.Trial, Probation: s.Phase == Starting, Parked: s.Parked, Flush: s.Flush, Routine: s.Routine}
	if s.Pauses() {
		o.Quiesce = revision
	}
	return o
}
