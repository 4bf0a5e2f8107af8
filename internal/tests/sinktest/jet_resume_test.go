package sinktest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	natsd "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
)

// ordersStream starts a server with a stream "orders".
func ordersStream(t *testing.T, window time.Duration) (*nats.Conn, natsjs.JetStream, natsjs.Stream) {
	s := natstest.Serve(t, &natsd.Options{Host: "127.0.0.1", Port: natsd.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir()})
	natstest.Ready(t, s)
	nc := must.Get(nats.Connect(s.ClientURL(), nats.Timeout(time.Minute)))
	t.Cleanup(nc.Close)
	js := must.Get(natsjs.New(nc, natsjs.WithDefaultTimeout(time.Minute)))
	return nc, js, must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}, Duplicates: window}))
}

func TestSinkBadSubject(t *testing.T) {
	nc, _, out := ordersStream(t, 0)
	top := stream.New("bad")
	stream.To(stream.From(top, "in", stream.Slice("de", "", "a..b", strings.Repeat("x", 5000), "a b", "fr")), "out",
		jetstream.Sink(jetstream.SinkConfig{Conn: nc, Stream: "orders"}, func(c string) jetstream.Message {
			return jetstream.Message{Subject: "orders." + c}
		})).Drop()
	must.Get(askback.Run(t.Context(), top))
	if n := must.Get(out.Info(t.Context())).State.Msgs; n != 2 {
		t.Errorf("%d messages, want 2", n)
	}
}

// A failed topology is repaired and goes on, later than the duplicate window, and its tasks are killed.
func TestSinkResumeAfterWindow(t *testing.T) {
	const values, window = 1000, 100 * time.Millisecond
	nc, js, out := ordersStream(t, window)
	dir := t.TempDir()
	run := func(bug bool, options ...askback.Option) error {
		top := stream.New("resume")
		in := stream.From(top, "in", stream.Generate(values, func(i int64) int64 { return i }).Rate(2000))
		checked := stream.TryMap(in, "check", func(_ context.Context, v int64) (int64, error) {
			if bug && v == 600 {
				return 0, errors.New("bug")
			}
			return v, nil
		}).Isolate()
		stream.To(checked, "out", jetstream.Sink(jetstream.SinkConfig{Conn: nc, Stream: "orders", Window: window},
			func(v int64) jetstream.Message { return jetstream.Message{Subject: fmt.Sprint("orders.", v)} })).Parallel(2)
		_, err := askback.Run(t.Context(), top, append(options, askback.WithDir(dir))...)
		return err
	}
	if err := run(true); err == nil {
		t.Fatal("no failure")
	}
	probes := 0
	for ; probes < 2; time.Sleep(window / 10) { // until the stream has forgotten an id that is newer than the run's
		if !must.Get(js.Publish(t.Context(), "orders.probe", nil, natsjs.WithMsgID("probe"))).Duplicate {
			probes++
		}
	}
	config := out.CachedInfo().Config
	config.Duplicates = time.Hour // for what is on its way at a kill, however slow the machine is
	must.Get(js.UpdateStream(t.Context(), config))
	must.Do(t, run(false, faults.Kill(4, 1)))
	state := must.Get(out.Info(t.Context())).State
	if state.NumSubjects != values+1 || state.Msgs != values+2 {
		t.Errorf("%d messages of %d values, want %d of each", state.Msgs-2, state.NumSubjects-1, values)
	}
}
