// Package natslog keeps the task log in NATS JetStream.
//
// A topology's log is one stream, named prefix-topology, and each task alias has one subject in it:
//
//	stream   askback-wordcount
//	subjects askback.wordcount.log.>
//	entry    askback.wordcount.log.count.3
//	file     askback.wordcount.log.count~.3-ID
//
// After the state of a local run has moved to another plan, the name of the instance stands before the alias; see Life.
//
// One stream, and not one for each task, since its order is then a global one: a server that loses its newest entries
// sends the whole topology back to one consistent earlier moment. Positions are the stream's sequence numbers, and an
// append is one published message with a compare-and-set on the last sequence number of its subject.
//
//	nc, err := nats.Connect(url)
//	log, err := natslog.Open(ctx, nc, natslog.Options{Topology: "wordcount"})
//	w, history, err := checkpoint.Open(ctx, log, alias, checkpoint.Options{Pause: pause})
//
// # Durability
//
//	durability  server setting         process killed  server kill -9  power cut
//	process     (default)              all             all             all but the last sync_interval (2 min)
//	power       sync_interval: always  all             all             all
//
// JetStream acknowledges before it syncs to disk unless sync_interval is "always", which is a setting of the server: a client can
// neither choose it for a stream nor ask for it. So Options.Durability states the operator's configuration, and decides one
// thing only: how soon old snapshots may be purged. With Power stated for a server without that setting, a power cut may
// take the only snapshot that purging has left. A caller that syncs the server's files itself gives Process and
// Options.OnDisk.
//
// # Damage
//
// A server passes over an entry whose checksum is wrong, or cuts its file off there. With several replicas a reading
// takes what one lacks from the others, also if that one leads: see replicas.go and recheck.go. With one, a hole shows
// in the records themselves, and Last refuses a task whose newest entries are known to be lost: see loss.go. The party
// that has made a log calls Audit at intervals, unless it can check the server's files itself.
//
// # The caller's duties
//
// The connection belongs to the caller. Give it options under which a dead server is noticed soon, and unlimited
// reconnects: an append under way when the connection breaks ends as ErrUnknown after its time limit, and the Writer
// settles it. A restore reads megabytes: do not share the connection with the data channels.
//
// # Size, and a full log
//
//   - For each task the log keeps two snapshots that are synced to disk, and what was written
//     since: about three sync intervals (docs/design/task-log.md). A task whose state is in files keeps only one
//     when it is idle or the log is full, since the one before may hold an old base.
//   - On a cluster the log is limited to its share of the store (docs/design/cluster.md). The embedded server
//     has no limit but its disk.
//   - When the log is full, appends are retried with growing pauses. Frames wait for their gates,
//     and backpressure stops the rest. LogError of the task's status holds the reason.
//   - If the log vanishes, each writer begins a new era with a full snapshot. Until that is
//     stored, a task that has lost a determinant or a snapshot refuses to restart.
//
// # Caveats
//
// A denied publish gets no answer, so missing permissions show as ErrUnknown here and as an asynchronous error of the
// connection. A log needs to publish to prefix.topology.log.> and to $JS.API.STREAM.INFO, .CREATE, .PURGE, .MSG.GET and
// $JS.API.DIRECT.GET of its stream, and to receive on its inbox. Audit also needs .UPDATE, and with several replicas
// .LEADER.STEPDOWN. In a domain these begin with $JS.domain.API.
package natslog
