// Package lifecycle is the coordinator of a topology: the one machine that takes it through a
// drain, a change of program, a savepoint, and a move of its state to another plan. A local run,
// nimbus and the simulator drive it. It has no clock, goroutine, chance or I/O.
//
// # The nouns
//
//   - A State is all that must survive the coordinator. Nimbus keeps it in the topology's record.
//     A local run dies with its tasks, and derives its first State from the label of the log.
//     Its fields are private: Persisted is the form in which it is stored.
//   - Orders follow from the State. They are all that a task knows of the lifecycle.
//   - A View is what the tasks have reported under these Orders.
//   - A Decision is the next State, with the Action that leads to it.
//
// # The driver's duties
//
//  1. Turn a user's request into a State with State.Drain, Save or Start, and take a new Machine.
//  2. Call Machine.Step when a report has come, and at Decision.Wake.
//  3. Perform the Action and store the next State, both or neither. After neither, step again.
//  4. Only then give the tasks the new Orders, under a revision that none has had before.
//  5. Leave reports of earlier revisions out of the View.
//
// A Machine holds only timers. So a coordinator may die at any moment: the next one begins with the
// stored State and an empty View, and at worst waits longer.
//
// # A start
//
// Decide takes what is Stored and what is Wanted, and returns what the tasks begin from: the log, a
// savepoint, or nothing. The Machine then leads them through the trial or the probation.
//
// # A drain
//
// Sources read no new input, timers do not fire, and each task takes a snapshot once it has
// processed what was in flight. Windows stay open. Each task reports its channel positions, and
// together they are a Look. The topology is drained when two consecutive Looks are equal.
//
// One Look is not enough, since a task's report may be older than that of its source. But if no
// task has moved from before a moment until after it, all stood still at that moment, nothing was
// in flight, and it stays so. A task that is killed meanwhile is restored, and reports again.
//
// # Another program on the same log
//
//	ToReplace   Draining -Switch-> Hold (-Upgrade-> Hold) -Release-> Running
//	no drain    Hold, Trial -Pass-> Hold (-Upgrade-> Hold) -Release-> Running
//	ToStop      Draining (-Upgrade-> Draining) -Stop->
//
// A Hold is a drain without a time limit, while the tasks are replaced: else one with the former
// program would process the tuples of one with the new program.
//
// If the log was not drained, the tasks begin on trial: they write nothing until each has repeated
// its part of the log. So if the new program diverges, the former one can go on.
//
// A log of an earlier release is replayed under that release's rules, and gets the latest ones when
// it is drained. They may route tuples differently. So if a sink cannot tell how far it had written
// before a crash, the upgrade is put off until the topology has run and is drained again.
//
// # A savepoint, an upgrade, a rescale
//
//	ToSave   Preparing -Export-> Writing -> Draining -Cut-> Cutting -> Storing -Saved->
//	ToMove   Preparing -Export-> Writing -> Loading -> Draining -Cut-> Cutting -Commit->
//	         Starting -Commit->
//
// The tasks write their state ahead while they work, so they pause only for the last changes. The
// tasks of the next plan begin from it on probation: they work, but no sink writes and no source
// releases input. Commit is the point of no return. Before it, Retry or GiveUp lets the topology go
// on as it was. After it the savepoint is needed until each task has a snapshot: then Settle.
//
// An operator that holds up such a drain is Parked, and the savepoint holds its input. The next plan
// then begins with a Flush (docs/design/savepoints.md).
//
// A cluster runs both plans side by side, with ToMove. A local run is stopped and saved, and the
// next process is Starting.
package lifecycle
