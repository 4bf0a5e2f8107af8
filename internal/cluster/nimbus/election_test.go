package nimbus

import (
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/natstest"
)

// Servers without a leader drop requests: nimbus asks again until one is answered.
func TestAwaitElection(t *testing.T) {
	t.Parallel()
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT})
	natstest.Ready(t, s)
	nc, err := nats.Connect(s.ClientURL(), natstest.Patient)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	const dropped = 2
	var asked atomic.Int32
	if _, err := nc.Subscribe("electing.INFO", func(m *nats.Msg) {
		if asked.Add(1) > dropped {
			_ = m.Respond([]byte("{}"))
		}
	}); err != nil {
		t.Fatal(err)
	}
	js, err := jetstream.NewWithAPIPrefix(nc, "electing")
	if err != nil {
		t.Fatal(err)
	}
	if awaitElection(t.Context(), js); asked.Load() <= dropped {
		t.Errorf("it went on after %d requests, none of them answered", asked.Load())
	}
}
