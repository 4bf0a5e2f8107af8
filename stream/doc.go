// Package stream is the typed way to write a topology, and the way in for most programs. Package topology, with its spouts,
// bolts and rows, is the layer underneath.
//
// The nouns:
//
//   - A Topology collects steps. askback.Run, and package cli, run it.
//   - A Stream is the output of a step: values of one type on their way to the steps that read it.
//   - A Source reads replayable input, a Sink has an effect outside. Packages below connect hold some.
//   - A Keyed is a stream by key: the values with equal keys come to the same task.
//   - Fusion makes consecutive steps one operator: calls of functions, without encoding between them.
//
// A complete program, but for its error handling:
//
//	t := stream.New("wordcount")
//	lines := stream.From(t, "lines", files.Lines("**/*.go"))
//	words := stream.FlatMap(lines, "split", func(l files.Line, out func([]byte)) {
//		for w := range bytes.FieldsSeq(l.Text) {
//			out(w)
//		}
//	})
//	counts := stream.KeyBy(words, func(w []byte) []byte { return w }).Count("count").Parallel(2)
//	stream.To(counts.Global(), "out", files.Sink[stream.Entry[[]byte, int64]]("words.txt", files.Single()))
//	report, err := askback.Run(ctx, t)
//
// # Steps
//
//	From                              reads a source
//	Read                              reads a spout or a bolt; see Of for a bolt that reads a step
//	Map, Filter, FlatMap              compute
//	Update                            changes a value in place: for structs of more than four words
//	TryMap, TryFlatMap                compute, and may fail or wait
//	Lookup, LookupBy                  ask a service, with many calls in flight
//	KeyBy … Count, Reduce, Aggregate  fold the values of each key; Running emits a result for each value, Every at intervals, ExpireAfter forgets silent keys, Combine saves work if few keys are frequent
//	AssignTime                        declares event time, and how late values may come; TimeBy tells that of values that a step has made of another type
//	Window … Count, AggregateWindow   fold the values of each key and window: Tumbling, Hopping, Days, Weeks, Months, Sessions, AllTime; Late is the stream of what came too late, Revisions that of results which are not final, Combine saves work where many values share a window
//	AggregateLast                     fold the last so many values of each key: count windows, tumbling or sliding
//	AggregateOver                     gives each value the aggregate of its key in the time before: SQL's OVER
//	KeyBy … Deduplicate               drops the duplicates of a key within a time
//	Sort, KeyBy … Sort                put values into the order of event time
//	Process                           state, timers, several inputs (On, OnKeyed), ticks (OnTick), the end (OnEnd), side outputs (Tag)
//	Merge                             several streams of one type as one
//	Join, Enrich                      join two streams by key and event time: within an interval, or to the version of a row that was valid
//	To, ForEach                       end in a sink, or in a function
//
// Parallel, Isolate, Fuse, Retry, Drop, CloseIdle and Nondeterministic are methods of the stream that a step returns;
// Rebalance, Broadcast and Global choose how the readers of a stream share its values.
//
// # Order
//
// The values of one partition, and the results of one key, reach each later step and the sink in their order, whatever
// is fused. Order ends only at Rebalance, and where values that have had no key go to a step with more tasks. The
// printed plan shows where, and docs/order.md has the details. ToKeyed gives any sink its input by key.
//
// # Fusion
//
// A step is fused with the one that it reads if both have as many tasks and values are not regrouped between them. The
// printed plan (--plan) names the fused steps. Isolate keeps a step apart. A step with Retry, Drop or DeadLetters
// begins an operator of its own, so that repeating a failed call repeats no other step; Drop and DeadLetters do not
// between a source of package connect and its AssignTime. A sink is fused with steps that
// keep state only if its effects are committed with the snapshot (bolt.Committer), and with none if it identifies
// values by message ids (Identifier). Of the sinks only ForEach is fused with a source. A step with CloseIdle begins an operator. A Lookup, and a step that is
// Nondeterministic, is fused with no other.
//
// # Values
//
// Between operators a value travels as a tuple: the exported fields of a struct by name, or one field "value". Types
// that cannot be encoded are reported when the topology is built, with the path to the field and the remedy. A function
// cannot tell whether a value was fused, sent, kept, joined or restored; docs/guides/state.md has the types and the
// exceptions. A []byte in a value is a view, valid during the call. Steps that keep values copy it, and so does a
// Process whose State holds []byte.
//
// A fused step gets a deep copy of a value that another branch reads, or that a FlatMap or a step with state has
// emitted. A field with the tag `askback:"-"` is shared, and so is a client or another struct with a lock. A channel
// turns two pointers to one value into two values, and drops the monotonic clock reading of a time.
//
// An any can hold nil, a bool, a string, a number, a json.Number, a time or a duration; map[string]any, []any and
// []map[string]any; and slices and maps by string of string, int, int64 or float64. Anything else fails when it is
// sent or stored. An any cannot be a key.
//
// # Failures
//
// An error of a step fails the topology with a *bolt.TupleError, which names step, task and value. The value is not
// acknowledged and not lost: the repaired program continues from the log at that very value. Drop and DeadLetters declare
// otherwise, for one step, and are counted. An error made by bolt.Outage is the outside's: the task is restarted until it
// is over. At a panic the task is restarted and tries the value once more; IncludePanics extends the step's policy to that.
// The panic of a key function counts as one of the step before it; in a source's task it is retried by the restart policy.
//
// # Changing a program
//
// After a drain, state moves to any changed program by the names of its steps, and new steps begin empty. The state
// of a removed step stays dormant. Other state that the program cannot take stops the start, until
// askback.WithDropState or WithRenameState names it, or Convert reads it; docs/lifecycle.md has the cases.
// The program prints what it has kept, added and dropped.
//
// A log that is not drained needs a plan of the version that it names; --plan prints it. Another plan is refused with
// askback.ErrOtherPlan, and the log stays as it is. The version covers:
//
//   - the strategy, the operators with their numbers of tasks, and which reads which by which grouping;
//   - the names, kinds and order of the steps with state, among them AssignTime, Combine and sinks with a snapshot;
//   - the layout of keys: their kinds, and the names and order of their fields (a tag keeps the name of a renamed field);
//   - the kind, size, offset and zone of windows, Lateness, Early and CloseIdle; the kind and bounds of Join; Expire of Enrich;
//   - the range of AggregateOver;
//   - whether a step goes by processing time, whether it has Every, Running or ExpireAfter, and whether it is Nondeterministic;
//   - whether its state is OnDisk, but neither the memory of the disk nor Standby.
//
// All else keeps the version: functions, the fields of values, the intervals of Every, ExpireAfter, Deduplicate and ticks, the
// bound of AssignTime, MaxAhead, IdleAfter, the options of Lookup, a sink's batch size, and Retry, Drop and Restart
// where the operators stay the same. Steps that only compute may be added, removed and renamed wherever they are fused
// behind another step. The first step of an operator gives the operator its name, and must stay. So must the step
// before an Identifier, if its operator emits several streams: it names the stream, and so the message ids.
//
// Drain the run before a change of what a step emits, or of the fields of values that travel between operators. A log
// that is not drained holds work to repeat and tuples to read, and these need the program that wrote them.
//
// Values in state are stored with the names of their fields, so their types may gain fields; see package
// state. Values that wait for event time are state, too. No plan shows what a key function computes. Keep it: with
// other keys a step does not find its state.
//
// # The user's duties
//
// Functions are deterministic, since a restored task repeats them: time and chance come from a Process's Context, and a
// step that asks a service is a Lookup or is declared Nondeterministic. Functions do not change variables that they
// close over, since several tasks call them at once. A Process keeps its state in a State, not in its fields.
package stream
