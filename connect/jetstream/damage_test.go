package jetstream_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/internal/connector/source/reading"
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

// A warned is a task that keeps the warnings of its source.
type warned struct {
	reading.Task
	warnings chan error
}

func (w warned) Warn(_ string, cause error) { w.warnings <- cause }

// readWarned reads s.eu to its end, and counts the warnings.
func readWarned(t *testing.T, nc *nats.Conn) (out *bolttest.Emitter, warnings int, err error) {
	s := open(t, jetstream.Spout(nc, "s", jetstream.Data).Subjects("s.eu").Ends(), 0, 1)
	task := warned{reading.TaskOf(t.Context()), make(chan error, 10)}
	ctx, cancel := context.WithTimeout(reading.WithTask(t.Context(), task), time.Minute)
	defer cancel()
	out = bolttest.NewEmitter("data")
	for ctx.Err() == nil && (err == nil || errors.Is(err, spout.ErrIdle)) {
		time.Sleep(time.Millisecond)
		err = s.Next(ctx, out)
	}
	return out, len(task.warnings), err
}

// A server cuts a file off where it cannot read on. What it has cut before the source began is warned of.
func TestServerReportsLoss(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		damage natstest.Damage
		killed bool
	}{
		"at its start": {natstest.FlipData, true},
		"at a read":    {natstest.FlipLength, false},
		"healthy":      {nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := storedOrders(t)
			if c.damage != nil {
				natstest.Spoil(t, dir, "s", "order-050", c.damage)
			}
			if c.killed {
				natstest.ForgetIndex(t, dir, "s")
			}
			url, _ := serve(t, dir, 0)
			nc, _ := connect(t, url)
			out, warnings, err := readWarned(t, nc)
			loud := warnings > 0 || errors.Is(err, jetstream.ErrChanged)
			whole := err == io.EOF && len(out.Encoded("")) == orders
			if healthy := c.damage == nil; loud == healthy || whole != healthy {
				t.Errorf("%d orders, %d warnings, and %v", len(out.Encoded("")), warnings, err)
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
	if _, warnings, err := readWarned(t, nc); err != io.EOF || warnings > 0 {
		t.Errorf("%d warnings, and %v", warnings, err)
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
