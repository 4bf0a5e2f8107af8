package habits_test

import (
	"context"
	"io"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// slowly takes longer than a Next may block.
func slowly(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(12 * time.Second):
		return nil
	}
}

// The limit is ten seconds, so all cases run at once.
func TestNextThatBlocks(t *testing.T) {
	t.Parallel()
	var wg sync.WaitGroup
	defer wg.Wait()
	start := func(name, cause string, top topology.Topology, options ...askback.Option) {
		wg.Go(func() { t.Run(name, func(t *testing.T) { wantCause(t, run(t, top, options...), cause) }) })
	}
	start("spout", "ErrIdle", fromSpout(counting(func(ctx context.Context, n uint64, out spout.Emitter) error {
		if n == 5 {
			<-ctx.Done()
			return ctx.Err()
		}
		return out.Emit(n)
	}), 1))
	start("reader", "ErrIdle", fromReader(reading(func(ctx context.Context, n uint64, out func(uint64)) error {
		out(n)
		<-ctx.Done()
		return io.EOF
	}), 1))

	drain := make(chan struct{})
	start("drain", "ErrIdle", fromSpout(counting(func(ctx context.Context, _ uint64, _ spout.Emitter) error {
		close(drain)
		<-ctx.Done()
		return ctx.Err()
	}), 1), askback.WithDir(t.TempDir()), askback.WithDrain(drain, 0))

	start("slow first call", "", fromSpout(counting(func(ctx context.Context, n uint64, _ spout.Emitter) error {
		if n > 0 {
			return io.EOF
		}
		return slowly(ctx)
	}), 1))

	top := stream.New("habit")
	in := stream.From(top, "in", reading(func(_ context.Context, n uint64, out func(uint64)) error {
		if n > 0 {
			return io.EOF
		}
		out(n)
		return nil
	}))
	stream.ForEach(in, "out", func(ctx context.Context, _ uint64) error { return slowly(ctx) })
	start("slow fused step", "", top)
}
