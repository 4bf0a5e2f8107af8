// Package jetstream reads JetStream streams, each message exactly once by its sequence number, and publishes messages to one,
// each tuple exactly once.
//
// Beside the package of the same name in nats.go, one of the two is imported under another name:
//
//	natsjs "github.com/nats-io/nats.go/jetstream"
//
// # The nouns
//
// A Source names a stream and the part of it that is read: which subjects, from where, until where. Messages makes a typed
// one, for package stream, and Spout one of rows, for package topology; both read alike.
//
// A position is the sequence number of the message that comes next, together with the end, if there is one.
//
// A sink publishes a Message for each value or tuple. Sink makes a typed one, and Bolt one of rows; both publish alike. A
// message is published as soon as its tuple comes, and is in flight until the stream has acknowledged it. A snapshot
// waits until nothing is in flight, so messages that a snapshot covers are in the stream.
//
// The header Askback-Tuple of a message names its run and its tuple. A task that is restored reads back what the stream has
// taken since its snapshot, and does not publish the tuples that it finds.
//
// The message id (the header Nats-Msg-Id) is made of the topology's name, the tuple's id and a hash of the content
// ("words/split.0>out.1#42/…"), unless the message has an ID of its own. A stream drops a message whose id it took within its
// duplicate window. That covers the messages that are on their way while a task reads.
//
// # A complete example
//
//	nc, err := nats.Connect("nats://127.0.0.1:4222", nats.MaxReconnects(-1))
//	…
//	t := stream.New("orders")
//	orders := stream.From(t, "orders", jetstream.Messages(nc, "ORDERS").Subjects("orders.eu.>", "orders.us.>"))
//	large := stream.Filter(orders, "large", func(m jetstream.Message) bool { return len(m.Data) > 1000 })
//	stream.To(large, "out", jetstream.Sink(jetstream.SinkConfig{Conn: nc, Stream: "LARGE", Subject: "large"},
//		func(m jetstream.Message) jetstream.Message { return jetstream.Message{Data: m.Data} }))
//
// The same in rows:
//
//	b := topology.New("orders")
//	b.Spout("orders", jetstream.Spout(nc, "ORDERS", jetstream.Data).Subjects("orders.eu.>", "orders.us.>")).Fields("order")
//	b.Bolt("large", bolt.Func(large)).Shuffle("orders").Fields("order")
//	b.Bolt("out", jetstream.Bolt(jetstream.SinkConfig{Conn: nc, Stream: "LARGE", Subject: "large"}, jetstream.Field("order"))).Shuffle("large")
//
// Lines that package connect/journal has written are read one by one:
//
//	b.Spout("clicks", jetstream.Spout(nc, "clicks", jetstream.Data).Lines()).Fields("click")
//
// # Reading: the end
//
// A source follows its stream for ever, unless Ends is given: then its input ends with the last message that there was
// when the first task opened, as the stream's leader knows it. The end is decided once. It is part of the position, so a task that is restored, in this
// process or another, ends at the same place, whatever has been written meanwhile.
//
// # Reading: several tasks
//
// With n tasks, task i takes the messages whose sequence number leaves the remainder i when divided by n. With
// BySubject a subject's messages all go to one task, and keep their order. Either way each task is sent all that
// is read and drops the messages of others: more tasks spread the work of emitting, not of reading.
//
// # Reading: messages that are gone
//
// A source reads every message that the stream had when the source began, and every later one. A restored task must emit
// the same messages again, so the stream must also hold those that came after its snapshot. If one of them has expired
// (max_age, max_bytes, max_msgs), was purged or was deleted, the topology fails with a MissingError. The subject of a
// message that is gone is unknown, so this holds for the messages of all subjects, also with Subjects. Messages that were gone
// before the source began are no loss. If a stream's limits are removing messages already, the source begins with the oldest
// one that it can still get. So the limits must keep messages for longer than the longest stop, however quiet the subjects are.
//
// A stream that loses messages by design is refused with ErrUnfit: one with max_msgs_per_subject (unless it discards new
// messages per subject), allow_msg_ttl or allow_rollup_hdrs, a work queue, one with interest retention.
//
// AllowGaps accepts all these losses and streams, but for the last two. It is also the way on after a MissingError.
//
// A stream that was deleted, was made anew or has lost its end is an error in any case: ErrChanged. The source knows its
// stream by the time of the newest message that it has seen. So the stream may be edited, moved, or restored from a backup
// that has this message.
//
// With Purge the source removes messages from the stream when no restored task needs them again, so that its limits concern only what was not
// read.
//
// # Reading: what the server must allow
//
// Each task has a consumer of its own, without acknowledgements, on any replica. It keeps to max_request_batch and to the
// stream's consumer_limits, and waits while max_consumers is reached. The user must be allowed to publish to these subjects
// below $JS.API, each followed by the stream's name: STREAM.INFO, STREAM.MSG.GET, CONSUMER.CREATE, CONSUMER.INFO,
// CONSUMER.MSG.NEXT, CONSUMER.DELETE, and with Purge STREAM.PURGE. The source makes no direct get, which a mirror may answer.
//
// The server applies Subjects only while the source can prove that what it leaves out is not lost. Otherwise the server sends
// all subjects, and the task selects. That is so
//   - with Purge, and for a stream that has holes or a max_age below two minutes;
//   - for one that discards old messages below a million or 1 GiB, or above that and has none older than a minute;
//   - for a task that begins in the oldest tenth of a stream whose limits remove messages, until it has caught up;
//   - for several subjects on a server before 2.15. With AllowGaps only this holds.
//
// # Publishing: the guarantee
//
// Nothing is lost: a task's snapshot never covers a message that the stream has not acknowledged.
//
// No tuple is twice in the stream, whatever process is killed when, the server included, and however long a recovery or an
// outage takes. Other tasks and other programs may publish to the same stream. A task reads the stream back when it is
// restored in a new process, and when half the duplicate window has passed since its last acknowledgement: answers may have been lost,
// or it may have been replaced. It asks the stream's leader for each message since its snapshot, of any publisher
// ($JS.API.STREAM.MSG.GET), so the cost does not grow with the stream.
//
// One condition remains: a message that the sink has handed to its connection reaches the stream within half the duplicate
// window, or never. A process that is frozen for longer, and replaced, may double the messages that were in its buffers, at most
// SinkConfig.InFlight. A stream with a window below SinkConfig.Window, two minutes by default, is refused with ErrUnfit.
//
// Under a global rollback (barrier) a restored task may merge its inputs in another order, and a message cannot be held back
// until the checkpoint that covers it: one that was published and not covered may be there twice. So that strategy is refused
// when the topology is built, unless SinkConfig.AtLeastOnce is set.
//
// Strategies without snapshots (acker, none) begin again with the first message id when a task restarts, so an id proves nothing.
// They are refused when the topology is built, unless SinkConfig.AtLeastOnce is set: then the sink makes no ids, and a call
// returns when its message is acknowledged.
//
// A stream must keep the messages that it acknowledges. A server that syncs its disk late (sync_interval) and is not
// replicated may lose the last messages in a power cut; they are not published again.
//
// # Publishing: streams that cannot be read back
//
// Messages may be gone before a task reads them back: from a work queue, under interest retention, by limits or a purge. Or the
// user may lack the permission to read. A task that restarts within its process still knows what it has published. Otherwise,
// if the messages that it cannot see may be its own, it has only the duplicate window. It counts on half of that, from its last
// snapshot on. It does not if the messages are gone and the server has restarted, or the stream's leader has changed. A tuple
// that comes later, and is not known to be new, fails the topology with ErrUnsure. SinkConfig.RiskDuplicates is the way on.
//
// The messages of other publishers that are gone count too, since nobody can tell whose they were. A tuple is known to be new
// when the stream has taken an earlier one from the same task upstream for new. So give such a stream one publishing task, or
// a duplicate window of twice the longest stop. If it has several publishers, a task that was replaced cannot find that out from it.
//
// None of this concerns a local run that was drained (askback.WithDrain): the next one knows that nothing was published after the
// snapshots, however late it comes. A cluster does not know that.
//
// # Publishing: order
//
// Messages of a task are published in the order of its tuples, and stored so while the connection lasts. When one
// fails, everything in flight that is not in the stream is sent again in order, but later ones may have been stored already:
// around an outage, messages that were in flight together may be swapped.
// With an InFlight of 1 they never are. A replay is in order too, and messages that it does not find in the stream come behind
// those that it finds.
//
// # Failures
//
// A source waits for a server that is away or refuses to deliver; after five seconds its task shows that as a problem (spout.Away), and is not restarted.
// A sink sends again, with the same ids and growing pauses, until
// SinkConfig.Timeout has passed without an acknowledgement, as it does when the stream is full. Then the error is an
// outage (bolt.Outage): the task is restarted until the outage is over, and no tuple is given up. A full stream whose
// readers make room is thus only slow.
//
// The same holds for a subject that the stream does not have, a missing permission, and a header of a feature that the stream
// does not allow: these may be the stream's fault, so no policy drops a tuple for them.
//
// A tuple fails by itself, and the operator's retries and its error policy decide, if
//   - it lacks the field;
//   - its subject has white space, a wildcard, an empty token, NUL, DEL or more than 4000 bytes, is not UTF-8, or begins with
//     $JS. or $SYS.;
//   - a header's name is invalid, its value or the ID has a line end, or the ID has white space around it;
//   - its message is above the server's max_payload or the stream's max_msg_size, to which the sink's headers add about 200 bytes;
//   - the server finds one of its Nats- headers malformed, or an expectation in it false. The first of these restarts the task,
//     and from then on messages with such headers are published one at a time.
//
// A sink refuses with ErrUnfit a mirror, a sealed stream, and one with no_ack, allow_msg_counter or persist_mode async.
//
// # The caller's duties
//
// Make the stream. The connection is the caller's: it outlives the topology, and reconnects (nats.MaxReconnects(-1)), so that a
// server which restarts is only a pause. Make a new Source or sink for each run. Give each topology that writes to a stream a
// name of its own.
//
// Credentials and a CA are options of the connection (nats.UserCredentials, nats.RootCAs). Source.Domain and SinkConfig.Domain
// name a JetStream domain.
//
// Let the duplicate window pass between two runs that begin afresh under one name. A sink that meets the same message of an
// earlier run fails with bolt.ErrOutputExists. Messages that have an ID of their own are not concerned.
//
// # Caveats
//
// A process that dies before its tasks' first snapshots decides the start and the end again. Tasks in different processes
// decide them each for itself.
//
// Of the holes that a stream had when the source began only the number is kept. A message that is lost among them is
// noticed at the last of them, after later messages were emitted. If there are more than a million, and From or Since begins
// behind the stream's first message, each hole is a MissingError.
//
// A mirror with a filter has holes for what it leaves out. A message that the mirror takes after the source began, and that is
// deleted from its middle, is taken for such a hole; and a hole at its front is taken for a loss. Read its origin with Subjects.
//
// A server before 2.15 may change the time at which a stream was made. On such a server a stream that was made anew is
// taken for the old one if all its messages have higher numbers than those that the source knew.
//
// A sink that loses its process before its first snapshot finds where its run began by the clock, to which it allows a minute of
// error. If it cannot read the stream back, it does not notice an earlier run's messages, nor a server's restart.
//
// A message that the stream has dropped for its own ID leaves nothing to read back. A replay after the duplicate window
// publishes it.
//
// The stream is checked when a task begins, not when somebody changes it.
package jetstream
