package local_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A job with a backlog before a step of 2 ms has little in flight, so it gives a savepoint. A busy
// machine only makes the step slower, and the grants smaller.
func TestSavepointBehindASlowStep(t *testing.T) {
	type numbers = stream.Stream[int64]
	same := func(i int64) int64 { return i }
	lines := filepath.Join(t.TempDir(), "lines")
	must.Do(t, os.WriteFile(lines, []byte(strings.Repeat("x\n", 1e5)), 0o600))
	for name, c := range map[string]struct {
		sources, each, most int // each record makes so many values; most are in flight
		between             func(numbers) numbers
		file                bool
	}{
		"direct": {sources: 1, each: 1, most: 400},
		"a file": {sources: 1, each: 1, most: 400, file: true},
		"fan-in": {sources: 8, each: 1, most: 900},
		"chain": {sources: 1, each: 1, most: 1500, between: func(in numbers) numbers {
			return stream.Map(stream.Map(in, "a", same).Isolate(), "b", same).Isolate()
		}},
		"flat-map": {sources: 1, each: 10, most: 1500, between: func(in numbers) numbers {
			return stream.FlatMap(in, "split", func(i int64, out func(int64)) {
				for range 10 {
					out(i)
				}
			}).Isolate()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var read, done, most atomic.Int64
			next := func(int64) int64 { return 1000 + read.Add(1) } // no task is killed
			top, going := stream.New("job"), make(chan struct{})
			var in numbers
			if c.file {
				in = stream.Map(stream.From(top, "in", files.Lines(lines)), "number", func(files.Line) int64 { return next(0) })
			} else {
				in = stream.From(top, "in", stream.Generate(0, next)).Parallel(c.sources)
			}
			if c.between != nil {
				in = c.between(in)
			}
			stream.Aggregate(stream.KeyBy(in, same), "score", func(n *int64, _ int64) {
				time.Sleep(2 * time.Millisecond)
				most.Store(max(most.Load(), read.Load()*int64(c.each)-done.Add(1)))
				if *n++; done.Load() == 200 {
					close(going)
				}
			}).Parallel(1)

			var job askback.Job
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() {
				_, err := askback.Run(ctx, top, askback.WithJob(&job))
				ended <- err
			}()
			select {
			case err := <-ended:
				stop()
				t.Fatal(err)
			case <-going:
			}
			err := job.Savepoint(ctx, filepath.Join(t.TempDir(), "savepoint"))
			stop()
			<-ended
			if err != nil || most.Load() > int64(c.most) {
				t.Errorf("%d values were in flight, want at most %d: %v", most.Load(), c.most, err)
			}
		})
	}
}
