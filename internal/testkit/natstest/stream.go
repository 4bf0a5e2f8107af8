package natstest

import (
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/must"
)

// MakeStream makes a stream on a server, with its name as its subject. The caller closes the connection.
func MakeStream(t testing.TB, url, name string) (nc *nats.Conn, js jetstream.JetStream) {
	t.Helper()
	nc, err := nats.Connect(url, Patient)
	must.Do(t, err)
	if js, err = jetstream.New(nc); err == nil {
		_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name}})
	}
	if err != nil {
		nc.Close()
		t.Fatal(err)
	}
	return nc, js
}
