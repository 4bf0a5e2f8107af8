package connecttest

// Partitions is how many partitions the Outside of a source has. A system without partitions may
// put all records into one sequence.
const Partitions = 4

// An Outside is the system that a connector reads or writes, as the hooks by which a case changes
// and inspects it. They are called on the goroutine of the case, and may call t.Fatal. Between Down
// and Up no other hook is called.
type Outside struct {
	// Address is all that Open needs to find it, also in another process: a URL, a path, some JSON.
	Address string

	// Append adds records to the end of a partition, from 0 to Partitions-1. It is also called while
	// no topology runs; where the topology is the server, it may send them later, in their order.
	// A source needs it.
	Append func(partition int, records []string)
	// AppendBad adds one record that the source cannot decode, and passes to Batch.Reject.
	AppendBad func(partition int)

	// Read returns all records that a consumer of the output sees, in its order. A sink needs it.
	Read func() []string

	// Down makes the system unavailable, also on connections that are open. Up brings it back with
	// its data, at the same address, and returns when the other hooks work.
	Down, Up func()
	// Crash kills the system and starts it again. It returns when the other hooks work.
	Crash func()
	// BadLogin returns an address with credentials that the system refuses, and the secret in them.
	BadLogin func() (address, secret string)
	// Damage has ways to destroy what a stopped run needs, by name. For a source: remove, shorten or
	// replace the input, of which an unknown part has been read. For a sink: put the output and its
	// position back to an earlier state, such as the empty one, or remove only the position. Each is a
	// subtest. For a sink it is done also before any snapshot covers a record.
	Damage map[string]func()
}
