package lifecycle

import (
	"cmp"
	"fmt"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
)

// Millis are milliseconds: a duration, or a moment on a clock of the driver that never goes back.
type Millis = int64

const (
	mostAttempts = 5
	// aheadPatience is the least while the topology still works. A program may have to be fetched.
	aheadPatience Millis = 60_000
)

// PatienceFor returns View.Patience for an interval of snapshots: a drain takes some waves of them.
func PatienceFor(snapshotEvery Millis) Millis { return max(30_000, 4*snapshotEvery) }

// Bugs that can be planted in a Machine, to test the simulator.
const (
	OneLook        recovery.Bug = "one_look"        // the first Look counts as a drain
	NoHold         recovery.Bug = "no_hold"         // input is read while the tasks are replaced
	OneProof       recovery.Bug = "one_proof"       // a trial ends when the first task is proven
	CutEarly       recovery.Bug = "cut_early"       // a savepoint is cut without a drain
	CommitEarly    recovery.Bug = "commit_early"    // a probation ends before all tasks have begun
	StartForgotten recovery.Bug = "start_forgotten" // Settle does not wait for snapshots
)

// A Machine decides for one topology. The zero value is ready for use.
type Machine struct {
	Bug recovery.Bug

	at      mark
	atSince Millis

	begun      bool // all tasks on probation run
	begunSince Millis
	quietSince Millis // they have, and none was busy with its first tuple
}

// A mark changes whenever a topology comes nearer to its Goal.
type mark struct {
	phase    Phase
	attempt  int
	progress uint64
	parked   Operators
}

// Step decides what happens next.
func (m *Machine) Step(now Millis, s State, v *View) Decision {
	at := mark{s.phase, s.attempt, v.Progress, s.parked}
	if s.phase == Draining { // tasks that never stand still write ahead for ever
		at.progress = 0
	}
	if at != m.at {
		m.at, m.atSince = at, now
	}
	m.begun = m.begun && (s.phase == Cutting || s.phase == Starting)

	d := m.decide(now, s, v)
	limit := patience(s.phase, v)
	switch due := m.atSince + limit; {
	case d.Do != Wait || limit == 0:
	case now >= due:
		if around, more := s.park(v, behind); more && s.phase == Draining {
			return around
		}
		d = s.Abandon(d.Why, false)
		d.After = limit
	case d.Wake == 0 || due < d.Wake:
		d.Wake = due
	}
	return d
}

// patience returns how long a phase may make no progress; 0: for ever.
func patience(p Phase, v *View) Millis {
	switch {
	case p == Running || p == Starting: // there are no earlier tasks to go on with
		return 0
	case p == Preparing || p == Draining || v.Patience == 0:
		return v.Patience
	case v.Streamed:
		return 0
	case p == Writing || p == Loading:
		return max(v.Patience, aheadPatience)
	}
	return v.Patience
}

// Abandon lets a topology go on as it was, with another attempt if that may help.
func (s State) Abandon(why string, transient bool) Decision {
	if transient && s.attempt > 0 && s.attempt < mostAttempts {
		s.phase, s.attempt, s.look = Preparing, s.attempt+1, 0
		return Decision{Do: Retry, Next: s, Why: why}
	}
	return Decision{Do: GiveUp, Next: s.ended(), Why: why}
}

func (m *Machine) decide(now Millis, s State, v *View) Decision {
	if d, more := s.park(v, InTrouble); more {
		return d
	}
	proven := func(t *status.Task) bool { return t.Proven == s.trial }
	switch {
	case s.phase != Running && v.Obstacle != "":
		return s.Abandon(v.Obstacle, v.Transient)
	case s.trial != 0 && (v.all(proven) || m.Bug == OneProof && v.first(proven) != nil):
		s.trial = 0
		return s.by(Pass)
	}
	switch s.phase {
	case Running:
		return m.onRunning(s, v)
	case Preparing:
		lack := cmp.Or(v.Missing, v.Unprepared)
		if t := v.first(down); lack == "" && t != nil {
			lack = fmt.Sprintf("task %s is %s: %s", t.Alias, t.State, cmp.Or(t.Error, "it has yet to begin"))
		}
		return s.unless(lack, Export, Writing)
	case Writing:
		if s.goal == ToMove {
			return s.unless(v.Unwritten, Advance, Loading)
		}
		return s.unless(v.Unwritten, Advance, Draining)
	case Loading:
		return s.unless(v.Unloaded, Advance, Draining)
	case Draining:
		return m.onDraining(s, v)
	case Cutting, Storing:
		return m.onCutting(now, s, v)
	case Starting:
		return m.probation(now, s, v.Reports, v)
	}
	return s.wait(fmt.Sprintf("this release does not know the step %q", s.phase))
}

func (m *Machine) onRunning(s State, v *View) Decision {
	if s.flush && !s.hold && s.parked == "" { // the savepoint stays meanwhile, and with it the reason
		d, drained := m.drain(s, v)
		if drained {
			d.Next.flush, d.Next.look = false, 0
		}
		return d
	}
	// All must have reported under these Orders: who lags could start a task on probation, which
	// needs the savepoint.
	if s.unsettled && !s.flush && (v.all(func(t *status.Task) bool { return t.HasSnapshot }) || m.Bug == StartForgotten) {
		s.unsettled = false
		return s.by(Settle)
	}
	if !s.hold || s.parked != "" {
		return s.wait("")
	}
	if d, drained := m.drain(s, v); !drained && (!v.Undrainable || v.Missing != "") {
		return d
	}
	released := State{stopped: s.stopped, outdated: s.outdated, unsettled: s.unsettled}
	switch sink := v.first(func(t *status.Task) bool { return t.Unsure }); {
	case sink != nil && !s.clean:
		return Decision{Do: PutOff, Next: released, Why: unsure(sink.Alias.Operator)}
	case s.outdated: // and it holds on, until no task under the earlier rules is left
		s.outdated, s.clean, s.look, s.trial = false, true, 0, 0
		return s.by(Upgrade)
	}
	return released.by(Release)
}

func (m *Machine) onDraining(s State, v *View) Decision {
	switch d, drained := m.drain(s, v); {
	case !drained && (m.Bug != CutEarly || s.attempt == 0):
		return d
	case s.goal == ToReplace:
		s.clean = true
		s = s.Switched(0)
		s.hold = m.Bug != NoHold
		return s.by(Switch)
	case s.goal == ToStop && s.outdated: // it was put off
		s.outdated, s.look = false, 0
		return s.by(Upgrade)
	case s.goal == ToStop:
		s.stopped = true
		return s.ended().by(Stop)
	}
	s.phase = Cutting
	return s.by(Cut)
}

// drain reports whether the topology is drained, or else returns the next step towards that.
func (m *Machine) drain(s State, v *View) (d Decision, drained bool) {
	look, why := v.Look()
	if why != "" {
		return s.wait(why), false
	}
	before := s.look
	s.look = look.Sum()
	return s.by(Advance), before != 0 && s.look == before || m.Bug == OneLook
}

func (m *Machine) onCutting(now Millis, s State, v *View) Decision {
	switch {
	case s.goal == ToMove: // the next tasks begin only when they have read all of the savepoint
		d := m.probation(now, s, v.Next, v)
		if d.Do == Wait {
			d.Why = cmp.Or(v.Unstored, d.Why)
		}
		return d
	case v.Unstored == "":
		s.stopped = s.stopped || s.stopAfter
		return s.ended().by(Saved)
	case s.phase == Cutting:
		return s.unless(v.Uncut, Advance, Storing)
	}
	return s.wait(v.Unstored)
}

func (s State) wait(why string) Decision { return Decision{Next: s, Why: why} }

// by returns the decision that reaches s by an action.
func (s State) by(do Action) Decision { return Decision{Do: do, Next: s} }

// unless goes on to a phase, unless something is lacking.
func (s State) unless(lack string, do Action, to Phase) Decision {
	if lack != "" {
		return s.wait(lack)
	}
	s.phase = to
	return s.by(do)
}
