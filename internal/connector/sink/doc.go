// Package sink is the runtime of all sinks that write exactly once (docs/design/sinks.md). It knows no type
// of values and does no I/O. A connector implements Output, embeds the type of its mode, and puts a
// generic shell on top that adds Write. Package gather is the contract with the task. All that is
// optional is a field of Capabilities, which a connector declares by one method. Bolt makes a
// bolt of such a shell.
//
// # Mode one: a position within each commit
//
// The output stores, atomically with the records, a Position: the message ids that it has, and the
// running checksum of each channel at the last of them. A restored task gets the same tuples under
// the same ids, and skips these. It stores no snapshot until its channels have reached the
// checksums, and fails if they differ. So a log that went back, a changed program or a second job
// costs no value in silence. Neither does a position that is removed: see Capabilities.Occupy.
//
//	Positioned  decides what is skipped; the connector commits on the task's goroutine (PostgreSQL)
//	Writer      also commits, on a goroutine that Close waits for (connect.NewSink, Kafka)
//	Publisher   a Writer's output that stages its commits, and makes one file of many (S3)
//	Healer      a Writer's output that can be made right from any state (the mirror of PostgreSQL)
//	Sums        for an output without transactions, whose records each carry a position (JetStream)
//
// # Mode two: two-phase commit
//
// Records are staged out of sight. A snapshot names what is staged, and Commit publishes that when
// the snapshot is durable. Ids do not matter, so any strategy with snapshots will do. See TwoPhase
// (files, PostgreSQL with Hold).
//
// # Mode three: idempotency keys
//
// The output keeps no position. It drops a record whose key it has seen, and a restored task sends
// the same records under the same keys. See Idempotent (HTTP).
//
// # Takeover
//
// When a job's state moves to another plan, message ids begin again. In the first two modes:
//
//   - A sink's lasting name is bolt.Task.Job and the name that its step had first.
//   - A cell is the position that the output keeps under that name for one index. Of n tasks, task i
//     has the cells i, i+n, i+2n and so on. Those from n on are retired.
//   - A mark is a cell's content as a text, which changes whenever its owner writes.
//   - A run is bolt.Task.Run of a cell's owner. Two starts from one savepoint may agree in all
//     names, and in their incarnations, but not in this.
//
// A task that begins from a savepoint is pending. It compares its cells with the marks of the
// savepoint, and changes nothing. After the probation it puts its run into each one, unless that has
// changed meanwhile. Then neither the earlier job nor a second start finds what it expects.
//
//	the task calls   Leave   Enter   Inspect   TakeOver   Snapshot     Restore
//	Runtime calls    Save    Load    Survey    Seize      Checkpoint   Recover
//
// # An output that is down
//
// A parked task whose output does not answer is away (docs/design/sinks.md). It leaves the marks of its snapshot,
// and a Doubt for each cell. The next plan resolves that in three steps:
//
//	Survey ──► a snapshot with the Fate of each tuple in flight ──► Seize
//
// Invariant: in mode one, a task whose state has a Doubt has changed no cell.
package sink
