// Package local runs a topology in one process. It is the inside of askback.Run and askback.Replay:
// that package holds the options, and copies what is reported here into its public types.
//
// # One run
//
//  1. It starts or dials a NATS server, and opens the log (run.go). A directory is checked first (damage.go).
//  2. It chooses what to go on from: the log as it is, or a savepoint, which is a file or what the
//     last drain has left (start.go). The log may be another program's (takeover.go), or lost
//     while backups are there (lost.go).
//  3. It starts an executor for each task, and drives package lifecycle (coordinator.go), which
//     decides on probation, trial, savepoints and the drain. It keeps a restore point (point.go),
//     from which a later run goes on if the user says so (restore.go).
//  4. After a drain it leaves a savepoint beside the log, and notes how it has stopped (parting.go).
//  5. After a scrub it begins again at step 1, with only its present state (scrub.go).
//
// The coordinator dies with its tasks. So the label of the log stores only what the next process
// needs: whose log it is and under which rules, whether it is drained, and which savepoints count.
//
// # Goroutines
//
// The caller's is the coordinator. Each task has one, and another while it writes a savepoint. Beside
// them, watch reports progress and problems, limitDrain ends a drain that takes too long, backUp runs
// the schedule of savepoints, settle deletes the one that the tasks have begun from, and a socket
// answers commands with --dir. Run waits for all of them, except a task that is stuck.
package local
