package sim

import "github.com/askback/askback/internal/lifecycle"

// Bugs of whoever gathers the facts of a start.
const (
	PlanUnseen      Bug = "plan_unseen"      // another plan is taken for one that can replay the log
	SavepointUnseen Bug = "savepoint_unseen" // a savepoint that has all of the log is overlooked
	RestoreUnasked  Bug = "restore_unasked"  // what would be refused is restored
)

// ways are the beginnings that the world has at hand for one start.
type ways map[lifecycle.Origin]func()

// starts counts those of a run by their origin.
type starts [lifecycle.FromFile + 1]int

// found returns what a start finds of a job that has a log.
func (w *World) found() lifecycle.Stored {
	return lifecycle.Stored{Log: true, Point: w.scenario.Settings.Restores > 0 && len(w.deploy.points) > 0}
}

// startBy has lifecycle.Decide choose how a program begins, judges the choice, and takes that way.
func (w *World) startBy(has lifecycle.Stored, wants lifecycle.Wanted, at ways) {
	wants.Imports = true
	start := w.decideStart(has, wants)
	w.result.deploys.starts[start.From]++
	w.judgeStart(has, wants, start)
	way := at[start.From]
	switch {
	case w.result.over():
	case way == nil:
		w.violate("I8", "a start with %+v and %+v is to begin from what there is not: %+v", has, wants, start)
	default:
		way()
	}
}

// decideStart is lifecycle.Decide with the scenario's bug.
func (w *World) decideStart(has lifecycle.Stored, wants lifecycle.Wanted) lifecycle.Start {
	switch w.scenario.Bug {
	case PlanUnseen:
		wants.OtherPlan = false
	case SavepointUnseen:
		has.Saved = false
	case RestoreUnasked:
		wants.Restore = wants.Restore || lifecycle.Decide(has, wants).Restorable
	}
	return lifecycle.Decide(has, wants)
}

// judgeStart checks a choice against what the user is promised (I18).
func (w *World) judgeStart(has lifecycle.Stored, wants lifecycle.Wanted, start lifecycle.Start) {
	replays := has.Log && !has.Damaged && !wants.OtherPlan
	exact := replays || has.Saved
	refused := start.From == lifecycle.Refused
	switch {
	case start.From == lifecycle.FromLog && !replays:
		w.violate("I18", "a program is to replay a log that it cannot: %+v, %+v", has, wants)
	case start.From == lifecycle.FromPoint && !wants.Restore:
		w.violate("I18", "output is to repeat, and nobody has allowed that: %+v, %+v", has, wants)
	case wants.Restore && has.Point && start.From != lifecycle.FromPoint:
		w.violate("I18", "a restore is asked for, and the start is %+v", start)
	case refused && exact:
		w.violate("I18", "a start is refused though there is an exact way: %+v, %+v", has, wants)
	case refused && start.Restorable != has.Point:
		w.violate("I18", "the refusal %+v is wrong about a restore: %+v", start, has)
	}
}

// startFromLog has a changed program with the same plan begin.
func (w *World) startFromLog(begin func()) {
	w.startBy(w.found(), lifecycle.Wanted{}, ways{lifecycle.FromLog: begin})
}

// startOtherPlan has another plan begin when a savepoint has all that the log has.
func (w *World) startOtherPlan(begin func()) {
	has := w.found()
	has.Saved = true
	w.startBy(has, lifecycle.Wanted{OtherPlan: true}, ways{lifecycle.FromSavepoint: begin})
}

// startRestore is the start of a user who wants a restore. One who is forced to has first tried without.
func (w *World) startRestore(r *restore) {
	has, wants := w.found(), lifecycle.Wanted{}
	restore := func() { w.tryRestore(r) }
	allow := func() {
		wants.Restore = true
		w.startBy(has, wants, ways{lifecycle.FromPoint: restore})
	}
	if !r.forced {
		allow()
		return
	}
	has.Damaged = w.step%2 == 0
	wants.OtherPlan = !has.Damaged
	w.startBy(has, wants, ways{lifecycle.Refused: allow, lifecycle.FromPoint: restore})
}
