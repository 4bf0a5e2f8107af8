package sim

import "github.com/askback/askback/internal/task"

// Bugs of a world that syncs its log.
const (
	SyncSkipped   Bug = "sync_skipped"   // a task is told of a sync that has not happened
	SyncLate      Bug = "sync_late"      // a sync leaves out the newest record
	ShownUnsynced Bug = "shown_unsynced" // a reader does not wait for the disk
)

// PowerBugs lists them.
var PowerBugs = []Bug{SyncSkipped, SyncLate, ShownUnsynced}

// WithSyncs returns the scenario with power cuts, and with tasks that sync the log before they act outside. Nothing
// else syncs it while faults happen. A cut then excuses no refusal, and no change to what was committed or shown.
func (s Scenario) WithSyncs() Scenario {
	s.Faults = s.Faults&^destructive | Cut
	s.Settings.Syncs, s.Settings.SyncLag = true, 1<<20
	return s
}

// cutsExcuse reports whether a power cut may have taken records on which something outside depends.
func (w *World) cutsExcuse() bool { return w.result.Cuts > 0 && !w.scenario.Settings.Syncs }

// sync puts the log on the disk, in a world whose tasks do that.
func (w *World) sync() {
	if w.scenario.Settings.Syncs {
		w.store.Sync()
	}
}

// cutSize returns how many records a power cut is to take, as far as they are not synced.
func (w *World) cutSize() int {
	set := &w.scenario.Settings
	if set.Syncs && w.chance(4) { // the disk may have written some by itself
		return w.rand.IntN(20)
	}
	if set.Syncs {
		return set.SyncLag
	}
	return w.rand.IntN(set.SyncLag + 1)
}

// allowSyncs lets a core ask for syncs. A sync covers what the log has when it is asked for, and is answered later.
func (in *instance) allowSyncs(cfg *task.Config) {
	w := in.w
	if !w.scenario.Settings.Syncs || in.writer == nil {
		return
	}
	cfg.Sync = func() {
		if in.syncing {
			w.violate("I9", "%v asks for a sync while another one is under way", in.task.Alias)
		}
		in.syncing, in.syncTo = true, w.store.End()
		if w.scenario.Bug == SyncLate {
			in.syncTo--
		}
	}
}

// synced completes the sync that an instance has asked for.
func (in *instance) synced() {
	if in.w.scenario.Bug != SyncSkipped {
		in.w.store.SyncTo(in.syncTo)
	}
	in.syncing = false
	in.w.log(line{what: "synced", who: in.task.Alias, inc: in.inc, a: uint64(in.syncTo)})
	in.do(in.core.Synced)
}

// awaits reports whether the log or the disk has an answer for an instance.
func (in *instance) awaits() bool { return len(in.answers) > 0 || in.syncing }
