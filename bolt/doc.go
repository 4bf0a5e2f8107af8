// Package bolt holds the contract of a bolt, the operator that consumes tuples, and ready-made ones.
//
// The nouns:
//
//   - A Bolt is the code of one task. It consumes tuples and may emit others.
//   - A factory, func() Bolt, makes the bolt of each task. Topologies are built from factories.
//   - A sink is a bolt without output, but with an effect outside.
//   - A snapshot holds a bolt's state. A restored task gets it back and consumes the later tuples again.
//
// A complete bolt:
//
//	// Longest keeps the longest word and emits it when the input has ended.
//	type Longest struct{ word []byte }
//
//	func (l *Longest) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
//		if w := t.Bytes(0); len(w) > len(l.word) {
//			l.word = append(l.word[:0], w...) // a copy: t is valid only during the call
//		}
//		return nil
//	}
//
//	func (l *Longest) Finish(_ context.Context, out bolt.Emitter) error { return out.Row().Bytes(l.word).Emit() }
//
//	b.Bolt("longest", func() bolt.Bolt { return &Longest{} }).Global("words").Fields("word")
//
// Several bolts are composed to one by Chain, without a channel between them:
//
//	b.Bolt("words", bolt.Chain("split", newSplit).Fields("word").Then("count", newCount).New).Shuffle("lines").Fields("word", "n")
//
// Ready-made: Func (a function as a bolt) and Collector (gathers tuples in memory, for tests). Sinks for files, streams and
// tables are in the packages below connect. Package bolttest tests a bolt by itself.
//
// The duties of a bolt's caller, in this order, from one goroutine:
//
//  1. Prepare, if it is a Preparer, first.
//  2. Restore, in a restored task that has a snapshot, and then Commit if it is a Committer.
//  3. Execute (or ExecuteFrame) and Tick as tuples and time come; Finish once, when all inputs have ended.
//  4. Snapshot between two of those calls; Commit when that snapshot is durable, before the next Snapshot.
//  5. Close, if it is an io.Closer, when the task ends or is killed, whatever happened: it may be that Prepare failed.
//
// If a call fails and the task continues under an error policy, the call's changes of state are undone. For that a
// Snapshotter that emits and is no Committer is asked for a Snapshot before each call, and may get it back by Restore.
// Once that is larger than 4 KiB, each failure restarts the task instead.
//
// # Plain fields
//
// The snapshot of a bolt that is no Snapshotter and no Identifier holds what has changed in its fields since Prepare,
// exported or not. A restored task gets these changes after Prepare. What has not changed is a setting, and has the
// value that the running program gives it, also in a nested struct or in an entry of a map.
//
// These are neither saved nor restored:
//
//   - fields with the tag `askback:"transient"`;
//   - channels, functions like a cancel or a close, and interfaces of other modules, such as io.Writer;
//   - types of other modules with a lock, a channel or an interface inside, such as clients and loggers;
//   - a struct of your own behind a pointer, if it has a channel and a method Close or Stop;
//   - what the factory has captured, and so gives to each bolt.
//
// The task holds the bolt's own mutexes while it reads or writes fields. It fails at its next snapshot, and names the
// field, if that holds a tuple, a new function or error, or a new struct with a handle. So it does for a changed
// sync.Map, a channel used as a queue, an unflushed writer over a buffer, and a captured map that grows without a lock.
// It also fails if a call has opened a handle and has set a flag or made a map beside it: open handles in Prepare.
//
// A later program may add and remove fields, and change the types of numbers whose values fit. Its restore fails if a
// saved field has another type, if one is gone while another is new, or if Prepare gives a changed slice another
// length than before. It also fails if a setting has changed that calls have made values from: slices that all have
// its value as their length and capacity, or structs that all hold its value in a field of its name. Tag the setting as
// transient if your code copes with the old values.
//
// Under an error policy the fields are copied before each call, so that a failed one can be undone. Beyond some 500
// values, each failure restarts the task instead.
//
// Caveats: see the duties of a bolt at Bolt, above all determinism. An effect outside that is neither repeatable
// nor a Committer's happens at least once.
package bolt
