// Package backtrack is the machine of the default strategy. The public package of that name, at the
// root of the module, describes the protocol and defines the rules that comments here cite. The
// scripts in testdata show each failure step by step.
//
// # The files
//
//	machine.go       the machine: Step hands each event to its handler
//	input.go         the target's end of a channel: frames, marks, ACKs
//	output.go        the source's end: retention, release, flow control
//	ask.go           how a target asks for lost tuples, and how its source answers the ASK
//	determinants.go  the log of what a replay could not repeat
//	reads.go         the determinants of a spout with partitions
//	snapshot.go      when snapshots are taken, and their encoding
//	urge.go          how a source requests a snapshot
//	pace.go          how the cost of appends and snapshots spaces them
//	restore.go       the start from a snapshot and the determinants after it
//	strays.go        tuples that were given up only in a replay
//	clean.go         when a task is drained
//	park.go          how a drain goes around a task in trouble
//	trial.go         the start of a program that may have changed
//	replay.go        a replay for a debugger
//	standing.go      counts of the outputs that hold up the task
//	bugs.go          broken rules, which tests plant
package backtrack
