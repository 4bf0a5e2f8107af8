package lifecycle

// Stored is what a start finds of a job.
type Stored struct {
	// Log is set if tasks have written a log, or the state has moved into one.
	Log bool
	// Damaged is set if the log has lost entries that were synced, so no task can be restored from it.
	Damaged bool
	// Saved is set if a savepoint has all that the log has, or running tasks can write one.
	Saved bool
	// Point is set if there is a restore point.
	Point bool
	// Backups is set if the job's schedule has written files. They count only without a log.
	Backups bool
	// Cache is set if the log has only state that its job can get again, and output that it can correct.
	Cache bool
}

// Wanted is what is to run, and what its user has allowed.
type Wanted struct {
	// OtherPlan is set if the program cannot replay the log.
	OtherPlan bool
	// Edits is set if state is to be dropped or renamed, or a sink may write again.
	Edits bool
	// Moves is set if the program had better begin from a savepoint, as with other types of state.
	Moves bool
	// Imports is set if the program can begin from a savepoint.
	Imports bool
	// Cache is set if that holds for the program too. A restore then loses and repeats nothing.
	Cache bool
	// Failed is set if the program has tried to replay the log, and could not.
	Failed bool
	// Restore is the user's word that output may repeat and input be lost.
	Restore bool
	// File is set if the user has named a savepoint to begin from. It replaces a log only with Restore.
	File bool
	// IfLost is the user's word on a job that has backups and no log.
	IfLost IfLost
}

// IfLost says what a job does that has backups and no log.
type IfLost uint8

// The answers.
const (
	LostEmpty IfLost = iota
	LostRefuse
	LostResume
)

// An Origin is what the tasks of a start begin from.
type Origin uint8

// The origins. Only the last three can repeat output that the job has written.
const (
	Refused       Origin = iota // no task begins, and nothing changes
	FromNothing                 // a new job
	FromLog                     // each task replays its log, on trial
	FromSavepoint               // the one of Stored.Saved, on probation, as with all that follow
	FromPoint
	FromBackup // the newest
	FromFile
)

// A Reason is why a start has its Origin.
type Reason string

// The reasons.
const (
	Asked    Reason = "the user has asked for it"
	NewJob   Reason = "the job has no state yet"
	Replays  Reason = "the program can replay the log"
	Changed  Reason = "the program cannot take the state from the log"
	Edited   Reason = "state is to be dropped or renamed, or output written again"
	LogLost  Reason = "the job has backups, and no log"
	Damaged  Reason = "the log is damaged"
	NoPoint  Reason = "the job has no restore point"
	NoImport Reason = "the program cannot begin from a savepoint"
)

// A Start is how a program begins.
type Start struct {
	From Origin
	Why  Reason
	// Restorable is set on a refusal that Wanted.Restore would end.
	Restorable bool
}

// Decide returns how a program begins. It takes an exact way wherever there is one, and any other only
// on the user's word. A local run and nimbus gather the facts, and act on the result.
func Decide(s Stored, w Wanted) Start {
	start := decide(s, w)
	if start.From == Refused && !w.Restore {
		w.Restore = true
		start.Restorable = decide(s, w).From != Refused
	}
	return start
}

func decide(s Stored, w Wanted) Start {
	switch {
	case !s.Log:
		return withoutLog(s, w)
	case w.Restore && !w.Imports:
		return Start{Why: NoImport}
	case w.Restore && w.File:
		return Start{From: FromFile, Why: Asked}
	case w.Restore && s.Point:
		return Start{From: FromPoint, Why: Asked}
	case w.Restore:
		return Start{Why: NoPoint}
	}
	exact := s.Saved && w.Imports
	obstacle := againstLog(s, w)
	switch {
	case obstacle != "" && exact:
		return Start{From: FromSavepoint, Why: obstacle}
	case obstacle != "" && s.Cache && w.Cache && s.Point && w.Imports:
		return Start{From: FromPoint, Why: obstacle}
	case obstacle != "":
		return Start{Why: obstacle}
	case w.Moves && exact:
		return Start{From: FromSavepoint, Why: Changed}
	}
	return Start{From: FromLog, Why: Replays}
}

// againstLog returns why the program cannot begin from the log; "" if it can.
func againstLog(s Stored, w Wanted) Reason {
	switch {
	case s.Damaged:
		return Damaged
	case w.OtherPlan || w.Failed:
		return Changed
	case w.Edits:
		return Edited
	}
	return ""
}

func withoutLog(s Stored, w Wanted) Start {
	switch {
	case w.File:
		return Start{From: FromFile, Why: Asked}
	case !s.Backups:
		return Start{From: FromNothing, Why: NewJob}
	case w.IfLost == LostResume:
		return Start{From: FromBackup, Why: LogLost}
	case w.IfLost == LostRefuse:
		return Start{Why: LogLost}
	}
	return Start{From: FromNothing, Why: LogLost}
}
