// Package natsstore keeps the blocks of a savepoint in a JetStream stream of its own: it is the savepoint.Store by
// which state moves between processes.
//
//	name := natsstore.Name{Topology: "wordcount", ID: id}
//	store, err := natsstore.Create(ctx, nc, name, natsstore.Options{Replicas: 3, MaxBytes: room}) // the coordinator
//	store, err := natsstore.Open(nc, name)                                                        // those who write or read
//	err = natsstore.Delete(ctx, nc, name)
//
// The stream is "askback~wordcount~ID", and a block's subject "askback.wordcount~.log.ID.STEP". No name of a topology has
// a tilde, so neither can be that of a task log. The subject has the form of a log's all the same, since that is what
// the accounts of workers pass on to JetStream (package auth).
//
// A reader has no consumer. It asks the stream's leader how many blocks each step has, fetches so many from any replica,
// and merges them by their sequence numbers. So it knows when a replica lags, and skips nothing. The readers of one Store share
// these questions: a process should open a savepoint once.
//
// A server passes over a block that is damaged on its disk. With several replicas a reader notices that at once, and
// asks again until another one answers: see census.go. With one, the blocks' own numbers show it, or the reading ends
// with ErrGone.
package natsstore
