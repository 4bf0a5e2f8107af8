package askback_test

import (
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// Tuples are on the server's subjects if they shall travel there, and on none by default.
func TestTransport(t *testing.T) {
	server, err := embed.Start(embed.Options{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Stop() }()
	conn, err := nats.Connect(server.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	data, err := conn.SubscribeSync("askback.watched.data.numbers.0.square.1")
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.Flush(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		options []askback.Option
		watched bool
	}{{nil, false}, {[]askback.Option{askback.WithTransport(askback.NATS)}, true}} {
		b, sink := squares("watched", 1000)
		if _, err := askback.Run(t.Context(), b, append(c.options, askback.WithServer(server.URL()))...); err != nil {
			t.Fatal(err)
		}
		hasSquares(t, sink, 1000)
		if err := conn.Flush(); err != nil { // what the server has sent before the answer has arrived
			t.Fatal(err)
		}
		if n, _, err := data.Pending(); err != nil || n > 0 != c.watched {
			t.Errorf("%d messages on the subject, watched %v: %v", n, c.watched, err)
		}
	}
}
