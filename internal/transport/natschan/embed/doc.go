// Package embed runs a NATS server with JetStream inside the calling process: for local runs, tests and examples.
//
//	s, err := embed.Start(embed.Options{Dir: "store", SyncAlways: true})
//	if err != nil {
//		return err
//	}
//	defer s.Stop()
//	t, err := natschan.Dial(natschan.Config{InProcess: s.InProcess(), Topology: "wordcount"})
//
// # Nouns
//
// A Server is the running server. Options are the place of its store and whether it listens. A Syncer puts the
// messages of one stream on the disk on request.
//
// # Caller's duties
//
// Close all clients, then Stop. A store belongs to one server at a time; Start fails when another process has it.
//
// # Goroutines
//
// Beside those of NATS, Start begins three that Stop awaits. One drops blocks of streams from
// memory. One updates the Inventory. The third restarts the server in place when a store that has failed takes writes again.
//
// # Caveats
//
// The server dies with the process. In production NATS does not run inside the master, so that the cluster survives the
// master's death. There are no users and no TLS: listen on the loopback interface only.
//
// After a write error, such as a full disk, a NATS server does not write to that stream again before it is restarted, and
// leaves publishes without an answer. So the Server reports the error (OnStore), tries every half second whether its
// directory can be written to again, and then restarts the NATS server in place. Clients lose their connection and connect
// again; the address stays. It does the same with an empty store if the directory was removed.
//
// The server keeps only a few blocks of each stream in memory, however much is written or read. That takes private
// fields of nats-server, so it holds only with the minor version in Askback's go.mod. In a program whose module raises
// that, the server keeps all that it has written or read in the last ten seconds.
//
// A store on disk survives any crash of the process. A power cut loses writes that were not synced yet: up to SyncInterval
// (2 minutes unless set), none with SyncAlways, and none for which a Syncer has returned.
package embed
