package barrier

import "github.com/askback/askback/internal/recovery"

// The bugs that tests plant, each named after its effect.
const (
	NoAlignment    recovery.Bug = "no_alignment"    // B2: the first barrier makes the snapshot, the other inputs run on
	EarlyCommit    recovery.Bug = "early_commit"    // B6: a sink commits when its own snapshot is durable
	MissingReport  recovery.Bug = "missing_report"  // B5: a checkpoint is committed when all tasks but one have it
	MixedEpochs    recovery.Bug = "mixed_epochs"    // E3: frames of any incarnation are taken
	LonelyRollback recovery.Bug = "lonely_rollback" // E1: only the task that failed begins again
)

// Bugs lists them all.
var Bugs = []recovery.Bug{NoAlignment, EarlyCommit, MissingReport, MixedEpochs, LonelyRollback}
