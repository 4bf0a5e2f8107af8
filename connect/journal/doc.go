// Package journal makes input replayable that is not: it writes each message that is pushed over
// HTTP or arrives on a plain NATS subject to a JetStream stream before it acknowledges it, and a
// topology reads it from there (package connect/jetstream). Spark Streaming calls this a
// write-ahead log. The manual is docs/connect/http.md.
//
// Webhook is all of that in one source, and so is Subscribe (docs/connect/nats.md):
//
//	hooks := stream.From(t, "hooks", journal.Webhook("127.0.0.1:8080", format.JSON[Event]()))
//	orders := stream.From(t, "orders", journal.Subscribe(nc, "orders.>", format.JSON[Order]()))
//
// The rest of the package is for a receiver that is a program of its own.
//
// # The nouns
//
// A Journal is a stream together with its writers. It is safe for concurrent use.
//
// A request is an HTTP POST with JSON values. It becomes one message of the stream, with one value
// on each line, so it is there whole or not at all.
//
// A Server is an HTTP server for a journal.
//
// # An example
//
//	j, err := journal.Open(ctx, nc, journal.Options{Stream: "clicks"})
//	…
//	defer j.Close()
//	err = j.Listen("clicks.raw.>")
//	…
//	server, err := journal.NewServer(j, journal.ServerOptions{Addr: "127.0.0.1:8080"})
//	…
//	err = server.Serve(ctx)
//
// In the topology:
//
//	clicks := stream.From(t, "clicks", jetstream.Messages(nc, "clicks").Lines().Purge())
//
// # The caller's duties
//
// Let the topology remove what it has read, with jetstream.Source.Purge, or size the stream with
// MaxBytes and MaxAge. Stop the HTTP server before Close: NewServer's stops when its ctx ends. The
// connection remains the caller's, and has the credentials and the CA.
//
// # How a repeated request is stored once
//
// The Nats-Msg-Id of the stored message is a hash of the sender's key, the subject and the data.
// The stream drops a message whose id it took within its duplicate window, Options.Window.
//
// # Goroutines
//
// A Journal has one that gives up writes without an answer, and one that warns of lost messages
// while it listens; Close waits for them. A webhook's HTTP server starts with its task, and ends when
// the task leaves its worker, or with the local run. So does the subscription of Subscribe, with one
// goroutine that writes its messages to the journal.
package journal
