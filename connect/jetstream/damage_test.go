package jetstream_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"testing"

	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/spout"
)

const orders = 100

// publishOrders writes orders to s.eu, each after a message of another subject.
func publishOrders(t *testing.T, js natsjs.JetStream, replicas int) {
	t.Helper()
	config := natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}, Replicas: replicas}
	must.Get(js.CreateStream(t.Context(), config))
	for i := range orders {
		must.Get(js.Publish(t.Context(), "s.us", []byte("other")))
		must.Get(js.Publish(t.Context(), "s.eu", fmt.Appendf(nil, "order-%03d", i)))
	}
}

// storedOrders returns the store of a server that has taken the orders and stopped.
func storedOrders(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	url, stop := serve(t, dir, 0)
	nc, js := connect(t, url)
	publishOrders(t, js, 1)
	nc.Close()
	stop()
	return dir
}

// A server passes over a message whose checksum is wrong. The source fails before it emits a later one.
func TestDamagedMessage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		order    int
		subjects []string
	}{
		"all subjects":    {50, nil},
		"one subject":     {50, []string{"s.eu"}},
		"several":         {50, []string{"s.eu", "s.asia"}},
		"the first order": {0, []string{"s.eu"}},
		"the last order":  {orders - 1, []string{"s.eu"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := storedOrders(t)
			natstest.Spoil(t, dir, "s", fmt.Sprintf("order-%03d", c.order), natstest.FlipData)
			url, _ := serve(t, dir, 0)
			nc, _ := connect(t, url)
			source := jetstream.Spout(nc, "s", jetstream.Data).Subjects(c.subjects...)
			out := bolttest.NewEmitter("data")
			err := read(t, open(t, source, 0, 1), out, -1)
			seq := uint64(2 * (c.order + 1))
			missing, ok := errors.AsType[*jetstream.MissingError](err)
			if !ok || missing.From != seq || missing.To != seq {
				t.Fatalf("got %v, want message %d to be missing", err, seq)
			}
			if n := len(out.Encoded("")); c.subjects != nil && n > c.order {
				t.Errorf("%d orders were emitted, and number %d is damaged", n, c.order)
			}
		})
	}
}

// readOrders reads s.eu to its end.
func readOrders(t *testing.T, source *jetstream.Source[spout.Spout]) error {
	return read(t, open(t, source.Subjects("s.eu").Ends(), 0, 1), bolttest.NewEmitter("data"), -1)
}

// A server cuts a file off where it cannot read on. The holes that this leaves are not taken for deleted messages.
func TestServerReportsLoss(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]natstest.Damage{"damaged": natstest.FlipData, "deleted": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			url, stop := serve(t, dir, 0)
			_, js := connect(t, url)
			// This limit makes the files small.
			config := natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}, MaxBytes: 120 << 10}
			s := must.Get(js.CreateStream(t.Context(), config))
			for i := range orders {
				must.Get(js.Publish(t.Context(), "s.eu", fmt.Appendf(nil, "order-%03d%900s", i, "")))
			}
			if damage == nil {
				must.Do(t, s.DeleteMsg(t.Context(), 11))
			}
			stop()
			if damage != nil {
				natstest.Spoil(t, dir, "s", "order-010", damage)
			}
			natstest.ForgetIndex(t, dir, "s")
			url, _ = serve(t, dir, 0)
			nc, _ := connect(t, url)
			err := readOrders(t, jetstream.Spout(nc, "s", jetstream.Data))
			if errors.As(err, new(*jetstream.MissingError)) != (damage != nil) || damage == nil && err != io.EOF {
				t.Errorf("error %v", err)
			}
			if err := readOrders(t, jetstream.Spout(nc, "s", jetstream.Data).AllowGaps()); err != io.EOF {
				t.Errorf("with AllowGaps: error %v", err)
			}
		})
	}
}

// A server that was killed reports the files as lost that its limits have removed since it wrote its index.
func TestLimitsBeforeKillAreNoLoss(t *testing.T) {
	t.Parallel()
	dir, killed := t.TempDir(), t.TempDir()
	publish := func(js natsjs.JetStream) {
		for range 20 {
			must.Get(js.Publish(t.Context(), "s.eu", make([]byte, 10<<10)))
		}
	}
	url, stop := serve(t, dir, 0)
	_, js := connect(t, url)
	must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}, MaxBytes: 64 << 10}))
	publish(js)
	stop() // the server writes its index

	url, _ = serve(t, dir, 0)
	_, js = connect(t, url)
	publish(js)
	must.Do(t, os.CopyFS(killed, os.DirFS(dir)))

	url, _ = serve(t, killed, 0)
	nc, _ := connect(t, url)
	if err := readOrders(t, jetstream.Spout(nc, "s", jetstream.Data)); err != io.EOF {
		t.Error(err)
	}
}

// A message that is damaged on the leader is read from another replica.
func TestDamagedLeader(t *testing.T) {
	t.Parallel()
	servers := natstest.ServeThree(t)
	nc, js := connect(t, servers.URLs(0))
	publishOrders(t, js, 3)
	servers.Spoil(nc, 1, "s", natstest.FlipData, "order-050")
	servers.Lead(nc, "s", 1)
	for range 8 {
		out := bolttest.NewEmitter("data")
		err := read(t, open(t, jetstream.Spout(nc, "s", jetstream.Data).Subjects("s.eu").Ends(), 0, 1), out, -1)
		if n := len(out.Encoded("")); err != io.EOF || n != orders {
			t.Fatalf("%d of %d orders: %v", n, orders, err)
		}
	}
}
