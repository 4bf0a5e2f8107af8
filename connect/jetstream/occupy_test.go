package jetstream_test

import (
	"context"
	"errors"
	"testing"
	"time"

	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// oneValue is a source that emits a value, and then waits.
type oneValue struct{ emitted bool }

func (oneValue) New() stream.Reader[string] { return new(oneValue) }

func (o *oneValue) Next(_ context.Context, out func(string)) error {
	if o.emitted {
		return spout.ErrIdle
	}
	o.emitted = true
	out("once")
	return nil
}

func (o *oneValue) Position(dst []byte) []byte {
	if o.emitted {
		return append(dst, 1)
	}
	return dst
}

func (o *oneValue) Seek(at []byte) error { o.emitted = len(at) > 0; return nil }

// The process dies, the message is consumed, and the server starts again and has forgotten its id.
func TestMessagesRemovedBeforeASnapshotCoversOne(t *testing.T) {
	t.Parallel()
	store, dir := t.TempDir(), t.TempDir()
	// run runs the job on a new server, until the stream has taken so many messages. It then removes them.
	run := func(messages uint64, risk bool) error {
		url, shutdown := serve(t, store, 0)
		defer shutdown()
		nc, js := connect(t, url)
		defer nc.Close()
		s := must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}, Duplicates: time.Hour}))
		top, config := stream.New("removed"), jetstream.SinkConfig{Conn: nc, Stream: "s", Subject: "s.out", RiskDuplicates: risk}
		stream.To(stream.From(top, "in", oneValue{}), "out", jetstream.Sink(config, func(v string) jetstream.Message { return jetstream.Message{Data: []byte(v)} }))
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		_, err := askback.Run(ctx, top, askback.WithDir(dir), askback.WithSnapshotEvery(time.Hour), askback.OnProgress(func(askback.Progress) {
			if info, err := s.Info(ctx); err == nil && info.State.LastSeq >= messages {
				stop()
			}
		}))
		must.Do(t, s.Purge(t.Context()))
		return err
	}
	if err := run(1, false); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if err := run(2, false); !errors.Is(err, jetstream.ErrUnsure) {
		t.Fatalf("%v, want %v", err, jetstream.ErrUnsure)
	}
	if err := run(2, true); !errors.Is(err, context.Canceled) {
		t.Fatalf("with RiskDuplicates: %v", err)
	}
}
