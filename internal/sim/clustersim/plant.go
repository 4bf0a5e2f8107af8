package clustersim

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/lease"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
)

// A Bug is planted around the code of production, which has no branches for it.
type Bug string

// The bugs.
const (
	NoEpochCondition  Bug = "no_epoch_condition"  // writes are not conditional on the epoch
	UnknownIsDone     Bug = "unknown_is_done"     // a write whose outcome is unknown is taken for done
	RenewAfterEnd     Bug = "renew_after_end"     // a leader goes on when its lease has ended
	LeaseTaken        Bug = "lease_taken"         // a candidate does not wait until the lease has ended
	LeaseDropped      Bug = "lease_dropped"       // a leader that ends gives up the lease though it is another's
	DeposedAnswers    Bug = "deposed_answers"     // a leader whose lease has ended goes on to answer requests
	KillForgotten     Bug = "kill_forgotten"      // a new leader does not know that a topology is being killed
	PlacedTwice       Bug = "placed_twice"        // a task is placed with two workers
	LogDeletedEarly   Bug = "log_deleted_early"   // a log is deleted while workers may write
	LogLeft           Bug = "log_left"            // nimbus looks for no logs of no topology
	LogNotRemade      Bug = "log_not_remade"      // a log that has vanished is not made anew
	PermissionUnasked Bug = "permission_unasked"  // nimbus gives permissions for tasks that are placed elsewhere
	NoLogFence        Bug = "no_log_fence"        // a task log accepts appends of older incarnations
	AdoptAnother      Bug = "adopt_another"       // a supervisor adopts the worker of another slot
	AdoptNone         Bug = "adopt_none"          // a supervisor forgets the workers of its earlier run
	StopForgotten     Bug = "stop_forgotten"      // a supervisor does not stop workers that are in no record any more
	CaughtUpEarly     Bug = "caught_up_early"     // a supervisor takes the records of a lagging replica for all
	OlderRecord       Bug = "older_record"        // a supervisor follows a record that is older than the one it knows
	SlotReused        Bug = "slot_reused"         // a process is taken for ended when it is asked to end
	NoKill            Bug = "no_kill"             // a process that does not end is not killed
	AssignedOnce      Bug = "assigned_once"       // an assignment is not sent again
	OldAssignment     Bug = "old_assignment"      // a worker follows an assignment that is older than its own
	FencedStays       Bug = "fenced_stays"        // a worker stays though its task runs elsewhere
	PauseIsSilence    Bug = "pause_is_silence"    // nimbus takes its own pauses for the silence of others
	GapsForgotten     Bug = "gaps_forgotten"      // nimbus gives those whose signs of life come with gaps no more time
	NoHold            Bug = "no_hold"             // the spouts of a new program read before all workers are replaced
	FreezeIsSilence   Bug = "freeze_is_silence"   // nimbus takes a frozen NATS server for the silence of its clients
	OneLook           Bug = "one_look"            // the cut is ordered after the first look
	CutResumes        Bug = "cut_resumes"         // spouts read again when the cut is ordered
	NoProbation       Bug = "no_probation"        // tasks commit on probation
	BegunEarly        Bug = "begun_early"         // a task on probation is taken for begun before it has its state
	StopForgets       Bug = "stop_forgets"        // a topology goes on after a savepoint that was to stop it
	ResultLost        Bug = "result_lost"         // a handover that is given up leaves no result
	StoreDeletedEarly Bug = "store_deleted_early" // a store is deleted before all tasks have snapshots
	StoreLeft         Bug = "store_left"          // stores are not deleted
	NotHeldBack       Bug = "not_held_back"       // a dead worker is restarted with the tasks that are offered to standbys
	ReadyEarly        Bug = "ready_early"         // a standby is taken for ready before it has the state
	NoFlush           Bug = "no_flush"            // spouts read while the tuples of a savepoint are in flight
	PrunedEarly       Bug = "pruned_early"        // earlier restore points go before the newest is synced
	NeverPruned       Bug = "never_pruned"        // they stay
	PointDeleted      Bug = "point_deleted"       // the store of a restore point is deleted
	StalePoint        Bug = "stale_point"         // a restore begins from the oldest point
	DamageUnseen      Bug = "damage_unseen"       // a restore does not look whether the newest point is whole
	DryRunForgotten   Bug = "dry_run_forgotten"   // a dry run is a restore
)

// Bugs lists all bugs.
var Bugs = []Bug{NoEpochCondition, UnknownIsDone, RenewAfterEnd, LeaseTaken, LeaseDropped, DeposedAnswers, KillForgotten, PlacedTwice,
	LogDeletedEarly, LogLeft, LogNotRemade, PermissionUnasked, NoLogFence, AdoptAnother, AdoptNone, StopForgotten, CaughtUpEarly,
	OlderRecord, SlotReused, NoKill, AssignedOnce, OldAssignment, FencedStays, PauseIsSilence, GapsForgotten, NoHold, FreezeIsSilence,
	OneLook, CutResumes, NoProbation, BegunEarly, StopForgets, ResultLost, StoreDeletedEarly, StoreLeft, NotHeldBack, ReadyEarly, NoFlush,
	PrunedEarly, NeverPruned, PointDeleted, StalePoint, DamageUnseen, DryRunForgotten}

// grace is how long the workers of a topology must have been silent before its log is deleted.
func (w *World) grace() time.Duration {
	if w.bug(LogDeletedEarly) {
		return time.Millisecond
	}
	return grace
}

// mostDetection is how long nimbus bears the silence of those whose signs of life come with gaps.
func (w *World) mostDetection() time.Duration {
	if w.bug(GapsForgotten) {
		return cluster.Detection
	}
	return detection
}

// readLease is the lease as a candidate reads it.
func (w *World) readLease(v lease.Value) lease.Value {
	v.Gone = v.Gone || w.bug(LeaseTaken)
	return v
}

// readRecords are the records as a new leader reads them.
func (w *World) readRecords(all []cluster.Change) []cluster.Change {
	if !w.bug(KillForgotten) {
		return all
	}
	for i := range all {
		if r := *all[i].Record; r.Status == cluster.Killing {
			r.Status, r.KillAt = cluster.Active, time.Time{}
			all[i].Record = &r
		}
	}
	return all
}

// misreport changes how a task is said to stand.
func (w *World) misreport(wk *worker, t *status.Task) {
	if wk.probation && t.State == status.Starting && w.bug(BegunEarly) {
		t.State, t.Probation = status.Running, true
	}
	t.HasSnapshot = t.HasSnapshot || w.bug(StoreDeletedEarly)
}

// miswrite changes the handover of a record that is about to be written.
func (w *World) miswrite(r *cluster.Record) {
	switch h, n := r.Handover, len(r.Handovers); {
	case w.bug(OneLook) && h != nil && h.Step == lifecycle.Draining && h.Look != 0:
		h.Step = lifecycle.Cutting
	case w.bug(StopForgets) && r.Stopped:
		r.Status, r.Stopped = cluster.Active, false
	case w.bug(ResultLost) && n > 0 && r.Handovers[n-1].Failed != "":
		r.Handovers = r.Handovers[:n-1]
	case w.bug(StalePoint) && h.Is(cluster.ForRestore) && len(r.Point.Before) > 0:
		r.Point = &r.Point.Before[len(r.Point.Before)-1]
	}
}

// deletePoints deletes the stores of restore points, if that bug is planted.
func (t *term) deletePoints() {
	if !t.w.bug(PointDeleted) {
		return
	}
	for _, name := range t.w.storeNames() {
		if t.loop.IsPoint(name) {
			t.deleteStore(name)
		}
	}
}

// placedTwice places a task with two workers of a record.
func placedTwice(r *cluster.Record) {
	if len(r.Placement) > 1 && len(r.Placement[0].Tasks) > 0 {
		r.Placement = slices.Clone(r.Placement)
		p := &r.Placement[1]
		p.Tasks = append(slices.Clone(p.Tasks), r.Placement[0].Tasks[0])
	}
}
