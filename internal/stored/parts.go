package stored

// The versions of the encodings that make up Format. Each stands at the front of its data. To
// change an encoding, raise its version and Format, and keep a reader of the old one:
// TestPartsBelongToFormat fails until the new format is listed there.
const (
	// Record is that of an entry of a task log. Later versions keep the checksum of the head where
	// it is, so that this one can tell them from damage.
	Record = 1
	// Core is that of the task's own part of a snapshot. That part holds the position of a source or
	// the state of a sink, whose reader cannot tell a newer version from the bytes of another
	// operator. So raise Core with any of theirs. Version 7 adds the counts of marks,
	// version 8 the description of state, and version 9 the task's rules and plain fields.
	Core = 9
	// CoreDelta stands in its place in an increment that has only the changes of that part.
	CoreDelta = 0
	// Packed stands in front of that part, or of the machine's, if it is compressed: blocks of S2 follow, each behind its length.
	Packed = 0xfe
	// State is that of keyed state within a snapshot. Manifest stands in its place for state in
	// files, and covers those files. A new version of either must be above both.
	State    = 2
	Manifest = 3
	// Backtrack, Ack and Barrier are those of the machines' parts of a snapshot. A snapshot does not
	// name its strategy, so a new version of any of them must be above all three.
	Backtrack = 3
	Ack       = 1
	Barrier   = 1
	// Determinants is that of a record of determinants.
	Determinants = 2
	// Frame is that of frames, which snapshots retain, and of signals.
	Frame = 1
	// Plan is that of the text whose hash names a plan.
	Plan = 2

	// FilesPosition and JetStreamPosition are those of the sources' positions, ThroughPosition that
	// of a source with bolts.
	FilesPosition     = 2
	JetStreamPosition = 2
	ThroughPosition   = 1

	// Partitions is that of the position of a source of package connect, and of its recorded reads.
	// Transactions is that of the position of such a sink, in its snapshot and outside.
	Partitions   = 1
	Transactions = 1

	// JetStreamSink is that of the state of the JetStream sink. In format 1 it had none.
	JetStreamSink = 1
	// Lineage is that of what a sink leaves in a savepoint, and of what it keeps of that in its snapshots.
	Lineage = 1
	// ObjectSink is that of the objects in which the S3 sink stages its commits.
	ObjectSink = 1
	// Keyring is that of the snapshot of a sink that sends idempotency keys.
	Keyring = 1
	// ParquetRows is that of the rows that sinks stage for a Parquet file, and whose bytes sources count.
	ParquetRows = 1

	// Savepoint is that of the blocks of a savepoint, and of the tables of its steps.
	Savepoint = 2
)
