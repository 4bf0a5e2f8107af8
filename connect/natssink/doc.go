// Package natssink publishes values to core NATS subjects, and answers requests. The manual is
// docs/connect/nats.md. The source for a subject is journal.Subscribe.
//
//	stream.To(alerts, "out", natssink.Sink(nc, format.JSON[Alert](), "alerts"))
//
// # The guarantee
//
// The server gets each value at least once. A task publishes a batch, and then awaits the answer to a ping on the
// same connection. No snapshot covers a value before that. After a failure or a reconnect, the task publishes again
// the values since its last snapshot, in their order.
//
// Core NATS stores nothing. A subscriber misses what is published while it is away or too slow, and the sink cannot
// know that. For exactly once, publish to a stream with package jetstream.
//
// # The caller's duties
//
// The connection remains the caller's. It must outlive the topology, and reconnect (nats.MaxReconnects(-1)).
//
// The server refuses a message for want of a permission without a reply. So the sink reads the connection's errors
// before its error handler does, which still gets them all. Set that handler before the topology runs, and let the
// connection's handlers return. The sink repeats a batch during which the server has refused any message of the
// connection, with those of its messages that were not refused.
package natssink
