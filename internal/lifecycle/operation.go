package lifecycle

// The three operations by which a driver changes a State: drain, save and start.

// Drain returns the first State of a drain, whose goal is ToStop or ToReplace. A Hold and a Trial go on
// meanwhile.
func (s State) Drain(g Goal) State {
	s = s.ended()
	s.goal, s.phase, s.parked = g, Draining, ""
	return s
}

// Park returns the State in which drains go around some more operators. No input is read meanwhile.
func (s State) Park(operators ...string) State {
	s.parked = s.parked.With(operators...)
	return s
}

// WithStopped returns the State that reads no input whatever else is under way, or does so again.
func (s State) WithStopped(stopped bool) State {
	s.stopped = stopped
	return s
}

// Saving says what a savepoint is for. With the zero value the topology goes on after it.
type Saving struct {
	Move    bool // the tasks of another plan go on from it
	Stop    bool // the topology becomes Stopped at it
	Routine bool // see State.Routine
}

// Save returns the first State of a savepoint. A Hold and a Trial go on meanwhile, and operators stay Parked.
func (s State) Save(how Saving) State {
	parked := s.parked
	s = s.ended()
	s.goal, s.phase, s.attempt, s.parked = ToSave, Preparing, 1, parked
	s.stopAfter, s.routine = how.Stop, how.Routine
	if how.Move {
		s.goal = ToMove
	}
	return s
}

// SaveAnew returns the State in which the attempt at a savepoint begins again, without counting as another.
func (s State) SaveAnew() State {
	s.phase = Preparing
	return s
}

// StartFromSavepoint returns the State of tasks that begin on probation from a complete savepoint, which
// may hold tuples in flight. No earlier tasks wait to go on, so it has no time limit.
func StartFromSavepoint(flights bool) State { return State{phase: Starting, flush: flights} }

// StartBeside returns the State of an attempt at such a start while the earlier tasks still exist. It is the
// end of a move: if the probation fails or takes too long, they go on.
func StartBeside(attempt int) State { return State{goal: ToMove, phase: Cutting, attempt: attempt} }

// Found is what the tasks of a new process find in their log.
type Found struct {
	OtherProgram bool   // it is not known to be this program's, so the tasks begin with a Hold
	Drained      bool   // nothing was read since a drain
	Outdated     bool   // see State.Outdated
	Unsettled    bool   // likewise
	Flush        bool   // likewise
	Trial        uint64 // likewise; 0: there is nothing to repeat
}

// Start returns the first State of such tasks. Its receiver is the zero State, or that of StartFromSavepoint.
func (s State) Start(log Found) State {
	return State{
		phase: s.phase, hold: log.OtherProgram, clean: log.Drained, outdated: log.Outdated,
		unsettled: log.Unsettled, flush: log.Flush, trial: log.Trial,
	}
}

// Switched returns the State in which another program starts on the log of running tasks. It is on a trial
// of that number, unless the log is Clean.
func (s State) Switched(trial uint64) State {
	s = s.ended()
	s.hold, s.trial = true, trial
	if s.clean {
		s.trial = 0
	}
	return s
}
