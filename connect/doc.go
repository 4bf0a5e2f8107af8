// Package connect holds the contracts by which a connector reads and writes an outside system
// exactly once. The connectors of Askback are the packages below it, and package connecttest tests
// any of them. docs/connect/own.md shows how to write one.
//
// # Sources
//
// A connector lists named partitions, and reads one from a position:
//
//	Input.List   which partitions are there, and where does each begin and end?
//	Input.Open   a Reader of one partition, from a position
//	Reader.Read  the next records, each with the position behind it
//
// NewSource does the rest. It assigns the partitions to tasks, reads ahead on a goroutine for each,
// wakes the task, retries outages, keeps a watermark for each partition, reports the lag, and stores
// the positions by partition. It records in the task's log which partition had its turn up to where,
// so a restored task emits the same values in the same order.
//
// When the state moves to another number of tasks, each partition goes to the task of its group, with
// its position and its watermark. It waits for a predecessor only if that has the same task.
//
// The connector owes one thing: from a position, a partition has the same records whenever it is
// read. If it cannot have, as after retention, the connector fails and says so.
//
// # Sinks
//
// A connector commits records together with a position:
//
//	Output.Claim   become the only writer, and return the position of the last commit
//	Output.Encode  the record of a value
//	Output.Commit  these records and this position, all or nothing
//
// NewSink does the rest. It commits on a goroutine of its own as fast as the outside allows, not only
// at snapshots. A restored task gets the same values again, and skips those that the position covers.
//
// # Errors
//
// An error made by bolt.Outage is tried again for as long as it lasts, and is shown as the task's
// problem. One made by bolt.Permanent fails the topology. Any other restarts the task, by its
// topology.RestartPolicy. A record that cannot be decoded is no error of Read: see Batch.Reject.
//
// # Limits
//
// A task has at most 20,000 partitions, those included that have ended and are still listed. A name
// has at most 4 KiB, and so has a position as JSON.
package connect
