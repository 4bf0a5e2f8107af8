package natsstore_test

import (
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/must"
)

// While a stream has no leader, a replica that lags tells its own count. A whole savepoint would seem to be cut short.
func TestCountIsTheLeaders(t *testing.T) {
	t.Parallel()
	nc, name, leader, blocks := serve(t), words, "", "1"
	name.Domain = "mock"
	must.Get(nc.Subscribe("$JS.mock.API.STREAM.INFO.*", func(m *nats.Msg) {
		_ = m.Respond([]byte(`{"config":{"num_replicas":3},"cluster":{"leader":"` + leader + `"},` +
			`"state":{"messages":` + blocks + `,"last_seq":` + blocks + `,"subjects":{"askback.words~.log.one.a":` + blocks + `}}}`))
		leader, blocks = "n-2", "2"
	}))
	if n, err := must.Get(natsstore.Open(nc, name)).Holds(t.Context(), nil); n != 2 || err != nil {
		t.Errorf("%d blocks, %v; want 2", n, err)
	}
}
