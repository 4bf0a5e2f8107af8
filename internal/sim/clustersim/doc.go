// Package clustersim runs the control plane of a cluster in one goroutine, with simulated time, network, bucket, hosts and
// faults, by schedules that a seed decides. It drives the code of production: the lease (package lease), the watch of the
// bucket (follow), a leader's loop and decisions (nimbus/loop, nimbus/core, schedule), a supervisor's (supervisor/core), a
// worker's (worker/core). Each failure can be repeated from its seed.
//
// # Nouns
//
// A Scenario is all that a run depends on: seed, sizes, faults. A World is one run: nimbuses, hosts, users, NATS with the
// bucket and the task logs, and time. A proc is a process: it can die, be paused, and be cut off, and has a wall clock that
// may be wrong. A run has two phases: in the first, users make requests and faults happen at random; in the second neither
// does any more, and within a stated time everything must be as users were promised.
//
// Models, not code of production, are: NATS, the bucket, task logs, the stores of savepoints, executors, programs, and
// nimbus's care for logs and stores. The goroutines of production are events here, except a leader's loop: it blocks in its
// writes, and is a coroutine of the world.
//
// With an even seed users also ask for handovers: savepoints, upgrades, rollbacks, other numbers of tasks, and starts from a
// savepoint. Some programs fail on probation, refuse the state, crash, hang or cannot be started, and a fault often follows
// a step at once. With an odd seed the only handovers are rescales.
// With each tenth seed, tasks fail at a tuple or end their process, and handovers park them.
//
// In the scenarios of RestoringOf programs also keep restore points, which nimbus takes and prunes.
// The newest one may be damaged before it is synced. Users ask for restores and dry runs, with the program that runs
// or with another one.
//
//	go test ./internal/sim/clustersim -run 'TestRestores$' -seeds 20000 -timeout 1h -v
//
// # What is judged
//
// An oracle judges each write, answer, permission and start as it happens, and the whole at the end. A Result is a success, or
// a violation of one of these:
//
//	I1   a log or a store is deleted only when no record needs it, and no worker writes
//	I4   one nimbus leads; a task has one place, and only its newest incarnation commits
//	I6   after the faults all topologies run, all requests are answered, and a worker that no fault has hurt is not given up
//	I7   tasks that wait are shown
//	I8   a write is of the newest epoch; a topology has one final state; answers are true, and each handover has one true result
//	I9   queues are bounded; no manager, file, log or store is left over
//	I10  two topologies share no slot, two processes no place; permissions are for tasks that are placed or followed there
//	I11  no spout reads while a worker with a former program of its topology has a task
//	I12  a cut is ordered at a standstill, and a complete store has all tasks as they were then; an instance commits nothing
//	     on probation, leaves it once, and only if the one before has not gone on, which it then never does;
//	     it reads no input before the tuples of its savepoint are processed
//	I13  a standby is on another host than its task, and is there if there is room; a restarted worker does not get a task
//	     that a standby takes; a planned move waits for its standbys; a drained host gets no task, and ends up empty
//	I14  restore points are taken, each is a cut of its own instance, and a synced one always remains; a restore happens
//	     only on request, from the newest point unless that is damaged; a dry run changes nothing
//
// # Finding and keeping failures
//
// The command askback sim cluster sweeps over seeds, prints the last events before a violation, and looks for a smaller
// scenario (Shrink). A harness is trusted only as far as it finds bugs, so the tests plant some (Bugs), each of which must be
// found. They are planted around the code of production, which has no branches for them.
//
// # Caveats
//
// If NATS loses writes that it has acknowledged (a power cut), promises that users were given before are not judged, and all
// processes of the cluster start again with it. Resources, tags and levels of logs are not simulated.
//
// A supervisor with an outdated record may start a task that has moved to another host. That one fences its successor and works
// until the record arrives, so I12 is not judged for its instance. The same holds if a log was lost, and a task
// begins with the number of an incarnation that still runs elsewhere.
package clustersim
