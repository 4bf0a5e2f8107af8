// Package natskv reads a NATS key-value bucket as a table, and keeps a copy of a table in one. The manual is
// docs/connect/nats.md.
//
//	prices := natskv.Table(t, "prices", natskv.Bucket{Conn: nc, Name: "prices"}, format.JSON[Price]())
//	table.To(totals, "out", natskv.Mirror(natskv.Bucket{Conn: nc, Name: "totals"}, format.JSON[Total](), region))
//
// # How a bucket is followed
//
// A bucket is a stream with a subject for each key. It forgets overwritten revisions, and a key can vanish without a
// message: by a TTL, by a purge of the stream, or because its delete marker was removed before it was read. So no
// position in a bucket can be resumed. Both Table and Mirror read the whole bucket whenever their task starts, keep
// its keys in memory, and then ask for news. About once a second they compare their keys with the stream's first
// sequence number and its number of subjects. They create no consumer.
//
// # The caller's duties
//
// Create the bucket. The connection remains the caller's. It must outlive the topology, and reconnect
// (nats.MaxReconnects(-1)).
//
// # Goroutines
//
// The step before a mirror has one that looks for the mirror's requests for all rows. It ends with the step's task.
package natskv
