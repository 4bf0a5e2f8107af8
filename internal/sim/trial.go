package sim

import (
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// NoTrial is a bug of whoever starts a changed program: its tasks go on at once, as after any crash.
const NoTrial Bug = "no_trial"

// A trial is the start of a program, as task.Core.Proven describes it. Its tasks replace those before, all at once or one after another.
//
// With the fault Change the program is a changed one, and the log is not drained. If a task then diverges, the program before is started in the same
// way. That one may not diverge, and nothing that the other has done may be left at the end.
type trial struct {
	number   uint64
	program  program
	doubted  bool    // it may diverge
	diverged bool    // it has
	passed   bool    // all tasks were proven
	waiting  []*slot // that still run an earlier program
	proven   []bool  // by task number
}

// stuckAfter is how long, in ms after the last fault, a changed program may wait for input to show whether it diverges. Then it is given up.
const stuckAfter = 20_000

func (w *World) beginChange() {
	if w.deploys() && !w.deploy.underWay() {
		if w.parts != nil {
			w.parts.deployed = true
		}
		w.start(w.changed(w.deploy.program), true, w.chance(2))
	}
}

// start begins the trial of a program.
func (w *World) start(p program, doubted, atOnce bool) {
	t := &trial{number: w.step, program: p, doubted: doubted, proven: make([]bool, len(w.slots))}
	w.deploy.trial = t
	w.event("trial", msgid.Alias{}, 0, fmt.Sprintf("%d, doubted %v", t.number, doubted))
	for _, i := range w.rand.Perm(len(w.slots)) {
		t.waiting = append(t.waiting, w.slots[i])
	}
	for atOnce && len(t.waiting) > 0 {
		w.replace(t)
	}
	for atOnce && len(w.alive) > 0 {
		w.kill(w.alive[0], "stopped")
	}
}

// replace stops the next task, so that it starts with the program of a trial.
func (w *World) replace(t *trial) {
	s := t.waiting[0]
	t.waiting, s.program, s.trial = t.waiting[1:], t.program, t
	if s.current != nil {
		w.kill(s.current, "replaced")
	}
}

// onTrial implements task.Config.Trial.
func (in *instance) onTrial() uint64 {
	if t := in.trial; t != nil && !t.passed && in.w.scenario.Bug != NoTrial {
		return t.number
	}
	return 0
}

// advanceTrial takes the next step of a trial, and reports whether there was one.
func (w *World) advanceTrial() bool {
	t := w.deploy.trial
	for i, s := range w.slots {
		if in := s.current; in != nil && in.trial == t {
			st := in.core.Status()
			t.proven[i] = t.proven[i] || in.core.Proven() == t.number || w.scenario.Bug == NoTrial && !w.faulty && st.Retained == 0 && !st.Recovery.Open()
		}
	}
	stuck := t.doubted && (w.shape.endless || w.scenario.Bug == NoTrial) && !w.faulty && w.now >= w.deploy.quietAt+stuckAfter
	switch {
	case w.faulty && !w.chance(15):
		return false
	case t.diverged || stuck:
		w.result.deploys.rejected++
		for name, e := range t.program.edits {
			if e != w.deploy.program.edits[name] {
				w.deploy.rejected = append(w.deploy.rejected, e)
			}
		}
		w.start(w.deploy.program, false, w.chance(2))
	case len(t.waiting) > 0:
		w.replace(t)
	case !slices.Contains(t.proven, false):
		w.event("passed", msgid.Alias{}, 0, "")
		t.passed, w.deploy.trial, w.deploy.program = true, nil, t.program
		for _, e := range t.program.edits {
			w.deploy.filtered = w.deploy.filtered || e.filters()
		}
		if t.doubted {
			w.result.deploys.passed++
		}
	default:
		return false
	}
	return true
}

// diverges reports whether an error says that an operator has not done the same again.
func diverges(err error) bool {
	return errors.As(err, new(*recovery.DivergedError)) || errors.As(err, new(*recovery.ReplayError))
}

// rejects reports whether an error is a divergence that a change of the program explains.
func (w *World) rejects(in *instance, err error) bool {
	if !diverges(err) {
		return false
	}
	t := in.trial
	if now := w.deploy.trial; w.scenario.Bug == NoTrial && now != nil && (now.doubted || len(now.waiting) > 0) {
		now.diverged = now.doubted // tasks of two programs meet
		return true
	}
	if t != nil && t.doubted && !t.passed {
		t.diverged = true
		return true
	}
	return in.zombie && t != w.slots[in.task.Number].trial // it has met the tuples of a later program
}

// writes checks an instance that writes to the log.
func (w *World) writes(in *instance) {
	if in.audit != nil && in.onTrial() != 0 {
		w.violate("I4", "%v writes to the log while it is on trial", in.task.Alias)
	}
}

// judgeEdits checks that no state at the end has come of a program that diverged.
func (w *World) judgeEdits() {
	for _, s := range w.slots {
		var all []edit
		for _, m := range historyOf(s.current) {
			if m.kind == editMoment {
				all = append(all, edit(m.value))
			}
		}
		if src := sourceOf(s.current); src != nil {
			for _, x := range src.edits {
				all = append(all, x.edit)
			}
		}
		if slices.ContainsFunc(all, func(e edit) bool { return slices.Contains(w.deploy.rejected, e) }) {
			w.violate("I1", "%v has kept work of a program that diverged", s.task.Alias)
		}
	}
}
