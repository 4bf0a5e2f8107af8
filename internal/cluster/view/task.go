package view

import (
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/msgid"
)

// A Task is one task of a Description. Consumed, emitted, dead, dropped and late tuples are those of all its incarnations in all processes,
// each tuple once, and with the marks between them: ends of inputs, barriers. The fields that begin with process_ count what the present process has done, also repeatedly.
type Task struct {
	Task              msgid.Alias       `json:"task"`
	Supervisor        string            `json:"supervisor"`
	Slot              int               `json:"slot"`
	State             string            `json:"state"` // starting, running, restoring, finishing, complete, restarting, failed; unknown before the first heartbeat
	Incarnation       msgid.Incarnation `json:"incarnation"`
	Restarts          int               `json:"restarts"`
	Consumed          uint64            `json:"consumed_tuples"`
	Emitted           uint64            `json:"emitted_tuples"`
	DeadTuples        uint64            `json:"dead_tuples"`
	DroppedTuples     uint64            `json:"dropped_tuples"`
	LateTuples        uint64            `json:"late_tuples"`
	DroppedLateTuples uint64            `json:"dropped_late_tuples"`
	UnmatchedTuples   uint64            `json:"unmatched_tuples"`     // found no row in an Enrich
	RetainedBytes     int               `json:"retained_bytes"`       // kept for resending
	QueuedBytes       int               `json:"queued_bytes"`         // received and not consumed
	OpenWindows       int               `json:"open_windows"`         // one for each key; of overlapping windows their common parts
	StateKeys         int               `json:"state_keys"`           // entries of keyed state at its last snapshot
	StateBytes        int               `json:"state_bytes"`          // and the memory that they take
	Steps             []StepState       `json:"steps,omitempty"`      // the same, of each step that has some
	SnapshotAt        time.Time         `json:"snapshot_at,omitzero"` // when its last snapshot became durable; left out: none in the present process
	ProcessConsumed   uint64            `json:"process_consumed_tuples"`
	ProcessEmitted    uint64            `json:"process_emitted_tuples"`
	ProcessMissed     uint64            `json:"process_missed_tuples"`    // asked for
	ProcessReplayed   uint64            `json:"process_replayed_tuples"`  // received again
	ProcessDuplicates uint64            `json:"process_duplicate_tuples"` // dropped
	ProcessSnapshots  uint64            `json:"process_snapshots"`
	Activity          []Activity        `json:"activity"` // what it does with its time in the present process, the largest share first
	status.Marks
	status.Figures
	BlockedChannel  string   `json:"blocked_channel,omitempty"` // the channel without credit
	Error           string   `json:"error,omitempty"`           // its last failure
	CheckpointError string   `json:"checkpoint_error,omitempty"`
	Failure         *Failure `json:"failure,omitempty"`
	Problem         *Problem `json:"problem,omitempty"` // that keeps it from its work, or else a warning
}

// A StepState is the keyed state of one step in one task, at the task's last snapshot.
type StepState struct {
	Step  string `json:"step"`
	Keys  int    `json:"state_keys"`  // entries of all its maps
	Bytes int    `json:"state_bytes"` // the memory that they take, without what values refer to
}

func ofSteps(all []status.StepState) (v []StepState) {
	for _, s := range all {
		v = append(v, StepState(s))
	}
	return v
}

// ofTask returns the view of a task's record. It lists the fields whose name or form differs from
// that in heartbeats, as both are released. A new figure is not listed: it is in status.Figures.
func ofTask(w *cluster.WorkerStatus, t *status.Task) Task {
	c := &t.Counters
	return Task{
		Figures: t.Figures, Marks: t.Marks, Steps: ofSteps(t.Steps),

		Task: t.Alias, Supervisor: w.Slot.Supervisor, Slot: w.Slot.Number,
		State: t.State.Lower(), Incarnation: t.Incarnation, Restarts: t.Restarts,
		Consumed: t.Consumed, Emitted: t.Emitted, Activity: ofActivity(activity.Sum(t.Activity)),
		DeadTuples: t.Dead, DroppedTuples: t.Dropped, LateTuples: t.Late, DroppedLateTuples: t.DroppedLate, UnmatchedTuples: t.Unmatched,
		RetainedBytes: t.Retained, QueuedBytes: t.Queued,
		OpenWindows: t.OpenWindows, StateKeys: t.StateKeys, StateBytes: t.StateBytes, SnapshotAt: t.Snapshot,
		ProcessConsumed: c.Consumed, ProcessEmitted: c.Emitted, ProcessMissed: c.Missed,
		ProcessReplayed: c.Replayed, ProcessDuplicates: c.Duplicates, ProcessSnapshots: c.Snapshots,
		BlockedChannel: t.Blocked, Error: t.Error, CheckpointError: t.LogError,
		Problem: ofProblem(t.Problem), Failure: ofFailure(t.Failure),
	}
}
