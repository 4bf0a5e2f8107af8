package jetstream_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A deployment runs programs that read subject s.a and publish, with two tasks, to a stream that has another
// publisher, and that a reader purges.
type deployment struct {
	*testing.T
	store, log string
	stop       func()
	nc         *nats.Conn
	js         natsjs.JetStream
	risk       bool
}

func (d *deployment) serve() {
	var url string
	url, d.stop = serve(d, d.store, 0)
	d.nc, d.js = connect(d, url)
}

func (d *deployment) queue() natsjs.Stream { return must.Get(d.js.Stream(d.Context(), "out")) }

// run runs a program until the queue holds n messages. Then it drains it, or stops it at once.
func (d *deployment) run(prefix string, n uint64, drains bool) error {
	top := stream.New("deploy")
	in := stream.From(top, "in", jetstream.Messages(d.nc, "s").Subjects("s.a"))
	texts := stream.Map(in, "text", func(m jetstream.Message) string { return prefix + string(m.Data) })
	c := jetstream.SinkConfig{Conn: d.nc, Stream: "out", Subject: "out", RiskDuplicates: d.risk}
	stream.To(texts, "out", jetstream.Sink(c, func(s string) jetstream.Message { return jetstream.Message{Data: []byte(s)} })).Parallel(2)

	ctx, kill := context.WithCancel(d.Context())
	defer kill()
	drain, ended := make(chan struct{}), make(chan error, 1)
	if n == 0 {
		close(drain)
	}
	go func() {
		_, err := askback.Run(ctx, top, askback.WithDir(d.log), askback.WithDrain(drain, 0), askback.WithSnapshotEvery(time.Hour))
		ended <- err
	}()
	untilSource(d, "the messages are published", func() bool { return len(ended) > 0 || d.queue().CachedInfo().State.Msgs >= n })
	if !drains {
		kill()
	} else if n > 0 {
		close(drain)
	}
	return <-ended
}

// pause empties the queue, which must hold the odd numbers of a range. Then the stream forgets their ids, as it does after
// its duplicate window.
func (d *deployment) pause(prefix string, from, to int) {
	d.Helper()
	var got, want []string
	queue := d.queue()
	for state := queue.CachedInfo().State; state.FirstSeq <= state.LastSeq; state.FirstSeq++ {
		got = append(got, string(must.Get(queue.GetMsg(d.Context(), state.FirstSeq)).Data))
	}
	for i := from; i <= to; i += 2 {
		want = append(want, fmt.Sprint(prefix, i))
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		d.Fatalf("the queue has %q, want %q", got, want)
	}
	publish(d, d.js, "out", 1, 3)
	must.Do(d, queue.Purge(d.Context()))
	d.nc.Close()
	d.stop()
	d.serve()
}

func TestDeployOnAPurgedStream(t *testing.T) {
	t.Parallel()
	d := &deployment{T: t, store: t.TempDir(), log: t.TempDir()}
	d.serve()
	must.Get(d.js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}}))
	must.Get(d.js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "out"}))
	alternate(t, d.js, 1, 100)
	must.Do(t, d.run("old", 50, true))
	d.pause("old", 1, 100)

	alternate(t, d.js, 101, 200)
	must.Do(t, d.run("old", 0, true))
	must.Do(t, d.run("new", 50, true))
	d.pause("new", 101, 200)

	// A drain after a crash does not get as far as the sink had come.
	alternate(t, d.js, 201, 300)
	if err := d.run("new", 50, false); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	d.pause("new", 201, 300)
	must.Do(t, d.run("new", 0, true))
	if err := d.run("new", 1, true); !errors.Is(err, jetstream.ErrUnsure) {
		t.Fatalf("error %v, want %v", err, jetstream.ErrUnsure)
	}
	d.risk = true
	must.Do(t, d.run("new", 50, true))
	d.pause("new", 201, 300)
}
