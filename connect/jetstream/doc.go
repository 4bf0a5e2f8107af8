// Package jetstream reads JetStream streams, each message exactly once by its sequence number, and
// publishes to them, each tuple exactly once. The manual is docs/connect/jetstream.md: setup,
// permissions, the guarantee and what it assumes.
//
// Beside the package of the same name in nats.go, import one of the two under another name:
//
//	natsjs "github.com/nats-io/nats.go/jetstream"
//
// # The nouns
//
// A Source names a stream and the part of it that is read: which subjects, from where, until where.
// Messages makes a typed one, for package stream, and Spout one of rows, for package topology.
//
// A position is the sequence number of the next message, together with the end, if there is one.
// So a restored task ends at the same place, whatever has been written meanwhile.
//
// A sink publishes a Message for each value or tuple. Sink makes a typed one, and Bolt one of rows.
// A message is in flight until the stream has acknowledged it.
//
// Read and Write are a source and a sink of values in a format.Format, such as JSON.
//
// # An example
//
//	t := stream.New("orders")
//	orders := stream.From(t, "orders", jetstream.Messages(nc, "ORDERS").Subjects("orders.eu.>"))
//	c := jetstream.SinkConfig{Conn: nc, Stream: "EU", Subject: "eu"}
//	stream.To(orders, "out", jetstream.Sink(c, func(m jetstream.Message) jetstream.Message {
//		return jetstream.Message{Data: m.Data}
//	}))
//
// # The caller's duties
//
// Make the stream. The connection must outlive the topology, and reconnect without limit
// (nats.MaxReconnects(-1)). Make a new Source or sink for each run. Give each topology that writes
// to a stream a name of its own, and let the duplicate window pass between two runs that begin
// afresh under one name, unless their messages have IDs of their own.
//
// # How a source notices a loss
//
// Each task has an ephemeral consumer without acknowledgements, on any replica, which keeps to
// max_request_batch and the stream's consumer_limits. It accounts for every sequence number that
// is not delivered: one whose message is gone is a MissingError. Messages that were gone before the
// source began are no loss, unless they leave holes and the server reports that its disk has lost data. On a
// stream whose limits are removing messages it begins with the oldest that it can get. It asks only
// the stream's leader, since a mirror may answer a direct get.
//
// The source knows its stream by the time of the newest message that it has seen. So the stream may
// be edited, moved, or restored from a backup that has this message. Any other is ErrChanged.
//
// The server applies Subjects only while the source can prove that what it leaves out is not lost.
// Otherwise the server sends all subjects, and the task selects. That is so
//   - while a task reads a backlog from the server's disk: when it begins, after the server was
//     away or silent for 1.5 s, and when it is a minute behind. A server passes over a damaged
//     message, still counts it, and tells nobody;
//   - with Purge, and for a stream that has holes, allow_msg_ttl, allow_rollup_hdrs or a max_age
//     below two minutes;
//   - for one that discards old messages below a million or 1 GiB, or above that and has none older
//     than a minute;
//   - for a task that begins in the oldest tenth of a stream whose limits remove messages, until it
//     has caught up;
//   - for filters that overlap, and for several filters on a server before 2.15. With AllowGaps
//     only this holds.
//
// The server removes a schedule when it stores the message that ends it, with Nats-Schedule-Next: purge.
// So in a stream with allow_msg_schedules a hole is no loss if such a message follows it, one for each hole.
// The source looks ahead for these with a second consumer. They excuse no hole at the front of a stream that is
// nearly full, nor one that may have expired unless the schedules that the source had passed were gone by then.
// With allow_msg_ttl that is never certain.
//
// # How a message is stored once
//
//	Write     published, unless the stream is known to have the tuple
//	Snapshot  waits until nothing is in flight
//	Restore   reads back what the stream has taken since the snapshot
//
// This needs a strategy that keeps message ids. Under ack, or with AtLeastOnce, the sink skips no
// tuple, and adds neither of the two headers below. It reads back only its last message, to notice a loss.
//
// On a stream without replicas, a message that follows one in flight also has Nats-Expected-Last-Msg-Id. So many
// messages of a subject can be in flight, and none overtakes another. A message without an id, or on a replicated
// stream, waits for the acknowledgement of the previous one of its subject.
//
// The header Askback-Tuple names the run and the tuple of a message, and the checksum of its channel
// there. A task fails if its own tuples have another one. It reads the stream back
// when it is restored in a new process, and when half the duplicate window has passed since its
// last acknowledgement: answers may have been lost, or it may have been replaced. It asks the
// leader for each message since its snapshot, of any publisher. A replay publishes in order the
// messages that it does not find, so they come behind those that it finds.
//
// The Nats-Msg-Id is made of the topology's name, the tuple's id and a hash of the content
// ("words/split.0>out.1#42/…"), unless the message has an ID. It covers the messages that are on
// their way while a task reads, if they arrive within half the duplicate window.
//
// Limits or a purge may remove messages before a task reads them back. A task that
// restarts within its process still knows what it has published, and so does a local run after a
// drain. Any other counts on half the duplicate window, from its last snapshot on. It does not if
// the messages are gone and the server has restarted or the leader has changed. A later tuple is
// ErrUnsure, unless the stream has taken an earlier one from the same upstream task for new. Lost
// messages of other publishers count too, since nobody can tell whose they were. For that reason a
// task that shares such a stream cannot learn from it that it was replaced.
//
// # How two jobs notice each other
//
// A task that has begun from a savepoint names its sink and its run in the header Askback-Sink.
// Before its first message it looks once more at what follows the savepoint, and fails if another
// run has published there. It does not with --write-again, or if it is restored from a snapshot.
//
// A task that has begun from a savepoint, has left one, or was restored, notes the gaps between the
// sequence numbers of its acknowledgements. At each snapshot it reads them, and fails at a message
// of its sink from a job that began later. Of two that began from savepoints, the workers' clocks
// tell which that is. The only publisher of a stream has no gaps, and reads nothing.
//
// What precedes its first message after a savepoint or a restart it reads in full, and fails if it finds an earlier
// job there. Of more than 65,536 messages it waits only for those on the subject of that one. A goroutine reads the
// others, a fifth of the time. Snapshots note how far it has come, and a savepoint waits 2 seconds for it.
//
// Each other look reads up to 16 messages, fewer if they are above 256 KiB. If there are more, these are
// evenly spread, and the task also reads four in a row on the subject of its latest message.
//
// # Invalid messages
//
// A tuple fails by itself, and the operator's retries and error policy decide, if
//   - its subject has white space, a wildcard, an empty token, NUL, DEL or more than 4000 bytes,
//     or begins with $JS. or $SYS.;
//   - a header's name is invalid, its value or the ID has a line end, or the ID has white space
//     around it;
//   - its message is above the server's max_payload or the stream's max_msg_size;
//   - the server finds one of its Nats- headers malformed, or an expectation in it false. The first
//     of these restarts the task, and from then on such messages are published one at a time.
//
// The header of a feature that the stream does not allow is an outage: the stream may be at fault.
//
// # Goroutines
//
// Each task of a source prefetches on one, which Close awaits. A sink that reads its stream back
// uses up to 64 for that time.
//
// # Caveats
//
// A process that dies before its tasks' first snapshots decides the start and the end again. Tasks
// in different processes decide them each for itself.
//
// Of the holes that a stream had when the source began only the number is kept. A message that is
// lost among them is noticed at the last of them, after later messages were emitted. If their list
// exceeds half of max_payload, at about 60,000 by default, and From or Since begins behind the stream's first
// message, each hole is a MissingError.
//
// The message that ends a schedule does not name its sequence number. So a message that is removed by hand, by a
// rollup, by its own TTL or by a limit that was raised afterwards is missed only at the last hole that lacks an ending,
// and not at all if a schedule that the source had passed has ended behind it. An unread schedule that was replaced, or
// removed by hand, is a MissingError.
//
// A mirror with a filter has holes for what it leaves out. A message that the mirror takes after
// the source began, and that is deleted from its middle, is taken for such a hole; and a hole at
// its front is taken for a loss. Read its origin with Subjects.
//
// A server before 2.15 may change the time at which a stream was made. There a stream that was made
// anew is taken for the old one if all its messages have higher numbers than the source knew. Unless
// it begins just where the source goes on, the messages between are a MissingError.
//
// A sink stores a snapshot before its first message. One that is restored without a snapshot finds
// where its run began by the clock, to which it allows a minute of error.
//
// A message that the stream has dropped for its own ID leaves nothing to read back. So a replay after the duplicate
// window reads the ids of the window before its snapshot, up to 32,768, and skips the messages that repeat them.
package jetstream
