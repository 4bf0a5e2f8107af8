// Package status defines Task, the one record of how a task stands. The executor keeps it, a
// heartbeat carries it as it is, and metrics, commands and the page read it.
//
// # Where a figure comes from
//
//	task.Core.Measure   internal/task/status.go        operator, state, buffers, lost tuples, marks
//	task.Core.Count     internal/task/status.go        counters of one incarnation
//	Executor.publish    internal/executor/info.go      state, positions, event time
//	Executor.Info       internal/executor/info.go      activity, problem, error of the log
//	Executor.report     internal/executor/recovery.go  recoveries
//
// The task's goroutine publishes between two turns, never for a tuple. Other goroutines get a copy
// from Executor.Info.
//
// # Where it goes
//
//	worker ──heartbeat──► supervisor ──► metrics     internal/metrics/task.go
//	            └───────► nimbus ──describe──► text  cmd/askback/list.go
//	                                  └──► view.Task ──► --json, and the page in internal/web
//
// A local run hands the same records to metrics and to the page, without encoding them. Its public
// askback.TaskInfo is a copy of some fields, since a public type may not mention an internal one.
//
// # Adding a figure
//
//  1. task.go: add a field to Figures. A count that begins at zero with each incarnation also
//     gets a line in Task.AddCounts.
//  2. internal/task/status.go: set it in Measure, or such a count in Count. Heartbeats and
//     "askback describe --json" now have it, and so do the rows of tasks in the page's templates.
//  3. Show it: a row in internal/metrics/task.go, or a cell in internal/web/templates.
//
// Then run TestSchema of package view with -update, which writes docs/json.md.
//
// # Caveats
//
// A topology program carries its own worker, so a heartbeat may come from any release. A figure is
// zero if the worker does not know it, and no field ever changes its JSON name, type or unit.
// A heartbeat is written by a user's program: its texts and states can be anything.
//
// The packages below this one define parts of the record (activity, facts, health), and the sample
// of a task's keys, which is sent only on request (hotkeys).
package status
