package lifecycle

// Persisted is a State as a coordinator stores it that outlives its process. Nimbus spreads these values
// over a topology's record. It is for storing and loading only: see State for their meaning.
type Persisted struct {
	Goal    Goal
	Phase   Phase
	Attempt int
	Look    uint64

	StopAfter, Stopped, Routine bool

	Hold                       bool
	Trial                      uint64
	Clean, Outdated, Unsettled bool

	Parked Operators
	Flush  bool
}

// Persisted returns what is to be stored.
func (s State) Persisted() Persisted {
	return Persisted{
		Goal: s.goal, Phase: s.phase, Attempt: s.attempt, Look: s.look,
		StopAfter: s.stopAfter, Stopped: s.stopped, Routine: s.routine,
		Hold: s.hold, Trial: s.trial, Clean: s.clean, Outdated: s.outdated, Unsettled: s.unsettled,
		Parked: s.parked, Flush: s.flush,
	}
}

// Load returns the State that was stored.
func Load(p Persisted) State {
	return State{
		goal: p.Goal, phase: p.Phase, attempt: p.Attempt, look: p.Look,
		stopAfter: p.StopAfter, stopped: p.Stopped, routine: p.Routine,
		hold: p.Hold, trial: p.Trial, clean: p.Clean, outdated: p.Outdated, unsettled: p.Unsettled,
		parked: p.Parked, flush: p.Flush,
	}
}
