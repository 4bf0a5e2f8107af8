// Package kafka reads and writes Kafka topics, each record exactly once. The manual is
// docs/connect/kafka.md.
//
//	cluster := kafka.Config{Brokers: []string{"localhost:9092"}}
//	orders := stream.From(t, "orders", kafka.Source(cluster, format.JSON[Order](), "orders"))
//	stream.To(orders, "copy", kafka.Sink(cluster, format.JSON[Order](), "copies"))
//
// A Config names a cluster. Source reads the values of records, and Sink writes them. Records
// and RecordSink do so for whole records, whose values MapValues changes. KeyedRecords and
// WithKey give keys a format. Table and Debezium read a topic as a table, and Mirror writes one.
//
// # How the source reads
//
// It assigns the partitions to its tasks itself, and joins no consumer group. It reads only committed
// records. Its snapshots hold three things for each partition:
//
//	the offset        retention has passed it  ─► the fetch is out of range
//	the leader epoch  the log was truncated    ─► a new leader has less of that epoch
//	the topic's id    the topic was recreated  ─► the id differs
//
// Each of these fails the topology, unless AcceptLoss is declared. Compaction leaves no such trace,
// so a compacted topic must be declared too.
//
// The partitions of a topic that a program no longer reads end, and keep their positions. A program
// that reads the topic again goes on from there. A partition that is added to a topic begins at
// offset 0, so that records which were deleted before it was found count as gone too.
package kafka
