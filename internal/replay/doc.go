// Package replay executes a task again as it was, from the log of its topology, for a debugger:
//
//	r, err := replay.Run(ctx, replay.Config{Plan: plan, Task: alias, Log: log})
//
// The log holds snapshots and determinants, and no tuples: those are made again. So the task and all that it descends from, back to the spouts,
// are restored from the oldest snapshots that agree with each other, and repeat what they did, each in the order that the log has recorded. Every
// prefix of a log is a consistent cut, so the newest snapshots up to any position agree. Tasks that the replayed one does not depend
// on do not run; drain answers for them.
//
// The log is copied to memory, and is not changed. A spout reads its input again, which must still be there.
// It is told of no snapshot, so it releases nothing. A source with partitions repeats its recorded reads. A sink of package connect,
// which runs if its dead letters are needed, only encodes: it neither claims its output nor commits.
package replay
