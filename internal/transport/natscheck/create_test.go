package natscheck_test

import (
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/transport/natscheck"
)

// A stream that is made right after the account's last one was deleted meets the server's removal of the account's directories.
func TestCreate(t *testing.T) {
	server := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir()})
	nc, err := nats.Connect(server.ClientURL(), natstest.Patient)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	for range nightly.Pick(200, 1000) {
		err := natscheck.Create(t.Context(), func() error {
			_, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "s", Subjects: []string{"s"}})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := js.DeleteStream(t.Context(), "s"); err != nil {
			t.Fatal(err)
		}
	}
}
