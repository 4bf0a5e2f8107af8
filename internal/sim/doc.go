// Package sim runs whole topologies in one goroutine, with simulated time, network, log and faults, by schedules that a
// seed decides. It drives the code of production: the task core, the recovery machine, the log's writer. Each failure can
// be repeated from its seed.
//
// # Nouns
//
// A Shape is a kind of topology. It has forms: operators that read and emit rows, or steps of package stream, which are
// fused where that is possible, kept apart, or mixed. A Scenario is all that a run depends on: seed, shape, form, strategy,
// faults, settings. A World is one run: tasks, zombies (incarnations that were believed dead and are not), a network that
// loses, doubles, reorders and damages messages, a log that loses answers and records, files in which transactional sinks
// stage their effects, and a clock. A run has two phases:
// in the first, steps and faults happen at random; in the second no fault happens any more, and the topology must come to
// its end, or, if it has none, catch up.
//
// An oracle then judges. Every operator keeps a history of its input as part of its state, and the oracle folds the
// histories again, from the spouts to the sinks, without the runtime: an operator of a typed form as the steps that were
// declared for it, which call each other, so that the oracle shares no code with package stream. It holds the tuples that
// no operator can process, and those that were given up: the counts of the tasks must be exact, and each dead letter must
// carry the reason that is in the task log. A Result is a success; or a violation, of an invariant of these:
//
//	I1  what was committed is what a run without faults could have committed
//	I2  on each channel, what the source emitted is what the target consumed, each tuple once
//	I3  state is the fold of the inputs
//	I4  only the highest incarnation commits
//	I6  the topology makes progress when the faults have healed
//	I8  no task refuses to go on without a reason
//	I9  what a task keeps is bounded by its settings, and nothing is kept at the end; its own account of that is right
//	I10 the log holds the whole order in which each task consumed, under the default strategy
//	I11 no restored spout reads input that was released
//	I12 a source's watermark passes no partition but one that has had no record for IdleAfter
//	I13 a plan on probation commits and releases nothing, and none begins from a savepoint that its sinks have passed
//	I14 the log has the files that its snapshots list, and keeps none that no snapshot can need
//	I15 the records of a partition, and the results of a key, are committed in their order, by whichever tasks and plans
//	I16 a spout that logs ahead never reads input again of which a target has consumed anything
//	I17 a restore prints beforehand which input it loses and which outputs it writes again, and no others
//	I18 a start takes an exact way if there is one, repeats output only on request,
//	    and advises a restore only if one can be had
//	I19 a read of state shows all that earlier reads have shown, and nothing that is undone later
//	I20 a task consumes the tuples of another in the order in which that has emitted them, across streams
//
// and a deploy must keep its promise: after a drain no task repeats anything, and sinks have committed all (deploy.go); a changed
// program that diverges leaves no trace, and the one before goes on (trial.go);
//
// or a refusal: a task stops and reports that the log has lost records. The oracle knows what the log has lost of each task
// (memory): a refusal by a task that could be restored from the rest, and whose sources could, violates I8. It also keeps the books of
// the default strategy's machines, by their events and actions (audit): frames kept, credit given and taken, counters.
//
//	r, err := sim.Run(sim.ScenarioOf(42))
//	fmt.Println(r)
//
// # Partitions
//
// The shapes in partition_shapes.go read a source of package connect and write to its sinks; PartitionedOf chooses their scenarios.
// Records arrive by the world's time, so each incarnation finds other batches in another order. Partitions are found late, begin at
// their latest record, continue each other, end, are forgotten, and are away. Commits fail before or after they take effect, and a
// zombie may claim an output last. These operators keep no history: the oracle compares what the sinks have committed with what a
// sequential program makes of the partitions. A sink may refuse other values under ids that it has committed, if the log has lost
// records or the program has changed without a drain.
//
//	go test ./internal/sim -run 'TestPartitions$' -seeds 20000 -timeout 1h
//
// With the fault Move their state goes to savepoints and to other plans, with other numbers of tasks, other fusion, and steps that are
// added, dropped and renamed (handover.go). MovingOf chooses such scenarios.
//
//	go test ./internal/sim -run 'TestHandovers$' -seeds 20000 -timeout 2h
//
// Under TroubledOf a task also fails at one item again and again, until a handover has gone around it (trouble.go).
// CombinedOf adds grants, vanishing input and restores: all tasks are killed, input expires, and
// another plan goes on from an earlier savepoint (restore.go). The output may then differ by just
// what was printed (restore_oracle.go).
//
// Whether a program begins from the log, a savepoint or a restore point, or is refused,
// lifecycle.Decide chooses (start.go).
//
//	go test ./internal/sim -run 'TestTrouble$' -seeds 20000 -timeout 2h -v
//
// # The coordinator
//
// Drains, trials and handovers are led by the machine of package lifecycle, as in production. Its
// orders and the tasks' reports are late, and it crashes too (coordinator.go). This runs so many
// schedules in each of which it decides something:
//
//	go test ./internal/sim -run 'TestCoordinator$' -seeds 20000 -timeout 2h -v
//
// # Files and standbys
//
// Scenario.WithFiles keeps the keyed state of any scenario in tiny files. WithStandbys also gives each task up to two
// standbys, which follow at random moments, and of which one becomes the next incarnation. State on disk is not
// simulated.
//
//	go test ./internal/sim -run 'TestStandbys$' -seeds 20000 -timeout 2h -v
//
// # Bundles
//
// Under Scenario.WithBundles the workers send through package bundlechan. The faults of the network
// befall whole bundles, and each worker learns in its own time that a task has moved.
//
//	go test ./internal/sim -run 'TestBundles$' -seeds 20000 -timeout 2h -v
//
// # Streams
//
// The shapes in streams.go have several streams between two tasks.
//
//	go test ./internal/sim -run 'TestStreams$' -seeds 20000 -timeout 2h -v
//
// # Salt
//
// Under Settings.Salted the output of an operator depends on the time and chance that it has got in Prepare.
//
//	go test ./internal/sim -run 'TestSalted$' -seeds 20000 -timeout 2h -v
//
// # Grants
//
// Under Scenario.WithGrants operators seem slow, so windows are full at a few items (rule L3).
//
//	go test ./internal/sim -run 'TestGrants$' -seeds 20000 -timeout 2h -v
//
// # Portions
//
// Under Scenario.WithPortions a run is suspended after a frame or a few, on a coroutine (rule L4).
//
//	go test ./internal/sim -run 'TestPortions$' -seeds 20000 -timeout 2h -v
//
// # Readers
//
// Under Scenario.WithReaders the state of tasks is read at random moments (rules V1 to V3).
//
//	go test ./internal/sim -run 'TestReaders$' -seeds 20000 -timeout 2h -v
//
// # Power cuts
//
// Under Scenario.WithSyncs the tasks that face outside sync the log, as a local run does by default. A power cut then
// takes all other records, and excuses nothing.
//
//	go test ./internal/sim -run 'TestPowerCuts$' -seeds 20000 -timeout 2h -v
//
// # Finding and keeping failures
//
// The command askback sim sweeps over seeds, prints the last steps before a violation, and looks for a smaller scenario
// (Shrink). A bug that was found stays in the tests as a family of scenarios that found it. A harness is trusted only as
// far as it finds bugs, so the tests plant some (Bugs), each of which must be found. Bugs of a strategy are in its machine;
// all others are planted around the code of production, which has no branches for them.
//
// # Caveats
//
// The transport and the log are the ones in memory; the conformance suites show that those over NATS behave the same.
// Goroutines, sockets and processes are not simulated.
package sim
