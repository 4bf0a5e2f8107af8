package jetstream

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
)

// After a crash the stream has messages that no snapshot knows of. A drain goes on to the last of them, so that a
// program which leaves out odd numbers does not get their ids for later ones.
func TestDrainReachesWhatWasPublished(t *testing.T) {
	nc, js := embedded(t)
	c, dir := newStream(t, nc, js, nil), t.TempDir()
	out, err := js.Stream(t.Context(), c.Stream)
	check(t, err)
	published := func() uint64 {
		info, err := out.Info(t.Context())
		if err != nil {
			t.Error(err)
			return 0
		}
		return info.State.Msgs
	}
	var made atomic.Int64
	run := func(ctx context.Context, n, every int64, option askback.Option) error {
		top := stream.New("numbers")
		in := stream.From(top, "in", stream.Generate(n, func(i int64) int64 { made.Store(max(made.Load(), i)); return i }).Rate(2000))
		passed := stream.Map(in, "pass", func(i int64) int64 { return i }).Isolate()
		kept := stream.Filter(passed, "keep", func(i int64) bool { return i%every == 0 })
		stream.To(kept, "out", Sink(c, func(i int64) Message { return Message{Data: strconv.AppendInt(nil, i, 10)} }))
		_, err := askback.Run(ctx, top, askback.WithDir(dir), askback.WithSnapshotEvery(time.Hour), option)
		return err
	}
	ctx, crash := context.WithCancel(t.Context())
	defer crash()
	if err := run(ctx, 0, 1, askback.OnProgress(func(askback.Progress) {
		if published() >= 200 {
			crash()
		}
	})); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	now := make(chan struct{})
	close(now)
	check(t, run(t.Context(), 0, 1, askback.WithDrain(now, time.Minute)))
	before := int64(published())
	n := made.Load() + 200
	check(t, run(t.Context(), n, 2, nil))

	seq := uint64(0)
	for i := range n {
		if i >= before && i%2 == 1 {
			continue
		}
		seq++
		if m, err := out.GetMsg(t.Context(), seq); err != nil || string(m.Data) != strconv.FormatInt(i, 10) {
			t.Fatalf("with the change at %d, message %d is not %d: %+v, %v", before, seq, i, m, err)
		}
	}
	if all := published(); all != seq {
		t.Errorf("%d messages, want %d", all, seq)
	}
}
