// Package topology describes a topology: its operators, the streams that they emit, and which bolt reads which stream by
// which grouping. A program declares this with a Builder; Build checks it and compiles it to a Plan, from which tasks are
// run.
//
// The nouns:
//
//   - An operator is a spout, which reads from outside, or a bolt, which reads streams. It runs as Parallel tasks.
//   - A stream is a kind of tuple that an operator emits, with named fields. Most operators have only the default
//     stream, which has no name of its own.
//   - An edge is one bolt's subscription to one stream. Its grouping decides which tuples go to which of its tasks.
//   - A task is one instance of an operator, a channel the tuples that one task sends to another along one edge.
//   - A router is the grouping of one edge at one source task, with its state.
//
// # Declaring
//
//	b := topology.New("wordcount")
//	b.Spout("lines", lines).Fields("line")
//	b.Bolt("split", newSplit).Parallel(2).Shuffle("lines").Fields("word")
//	b.Bolt("count", newCount).Parallel(2).GroupBy("split", "word").Fields("word", "n")
//	b.Bolt("top", newTop).Global("count")
//	plan, err := b.Build()
//
// The groupings:
//
//	Shuffle         one task after another
//	Rebalance       the same, also where a sink that writes by key would have Shuffle keep the order
//	LocalOrShuffle  one task after another of those in the same worker, or of all if none is
//	GroupBy         equal keys to the same task
//	PartialKey      each key to one of its two tasks, whichever has been sent less
//	All             every task
//	Global          the first task
//	Direct          the task that the emitter names
//	Custom          the task that a function picks
//	Multicast       the tasks that a function picks: one, several or none
//
// Operators may be declared in any order, a bolt before the streams it reads; the graph must have no cycle. Build makes one
// bolt of each operator and closes it, to check that it implements the interfaces that its declaration needs, such as
// bolt.Ticker.
//
// A bolt may also subscribe to a typed step, such as a source of package connect, a window or a join; see stream.Of and
// stream.Read. A sink that writes by key, such as postgres.Bolt, gets each key in one task, also behind Shuffle.
//
// # The version
//
// A plan numbers its tasks and channels in the order of declaration, and messages carry these numbers together with the
// plan's version. So every process of a running topology must declare it in the same way: build it from constants and
// arguments, not by ranging over a map.
//
// The version covers what gives messages, logs and snapshots their meaning, and a log opens only for a plan of its version:
//
//   - the strategy;
//   - the names, order and parallelism of operators;
//   - streams and their fields, groupings and their keys;
//   - pessimism, CloseIdle, the text of Semantics, whether a bolt has a tick, and whether state is OnDisk.
//
// All else may change between deploys: the code of spouts and bolts, the interval of a tick, Retry, Drop, Restart, IdleAfter,
// MaxDrift, MaxLinger, LogAhead, Standby, the memory of a disk, notes and the tasks' needs (CPU, Memory).
// A custom grouping is in the version by name only: a function with
// other picks needs a new one. Package stream has its own list for typed topologies.
//
// # Another plan
//
// An upgrade or a savepoint moves state to a plan of another version, by the names of steps. A spout or a bolt is one
// step, and so is each bolt of a bolt.Chain, so a bolt may join or leave a chain. A position, a Snapshot and the maps of
// package state go whole to the task of the same index. So a step that has one of them keeps its number of tasks, its
// Semantics, and the grouping of its inputs; of these the grouping is not checked. Other steps can have any number, as
// can the sources and sinks of Askback. Builder.Rescale sets numbers from outside the program.
//
// A spout that has ended stays so. Finish is called again in the new plan, so the state of a bolt that has finished must be
// given up, and the bolt then finishes without it.
//
// # Routing
//
// Routers are for the runtime. Replay must repeat their picks, so their state is checkpointed (AppendState, SetState),
// and the changes of a failed Execute in it are taken back (Mark, Rollback). Local targets cannot follow from that
// state; so a router asks for them at points that do (Asks, Prefer), and the runtime records the answer.
package topology
