package jobs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

const notified, downAt = 400, 300

// A service is what a ForEach calls. It goes down at its first call with downAt, until it is mended.
type service struct {
	sync.Mutex
	has          map[int]bool
	down, mended bool
}

func (s *service) call(_ context.Context, n int) error {
	s.Lock()
	defer s.Unlock()
	s.down = s.down || n == downAt
	if s.down && !s.mended {
		return bolt.Outage(errors.New("connection refused"))
	}
	s.has[n] = true
	return nil
}

func (s *service) count() int {
	s.Lock()
	defer s.Unlock()
	return len(s.has)
}

// A notifier is a job that gives each number to a service, and writes it to files beside that.
type notifier struct {
	place   string // of the ForEach
	dir     string
	service service
}

func (n *notifier) program(tasks int) *stream.Topology {
	top := stream.New("job")
	var source stream.Source[int] = stream.Generate(notified, func(i int64) int { return int(i) }).Rate(1000)
	if n.place == "with a source of partitions" {
		source = files.Read(format.JSON[int](), filepath.Join(n.dir, "in"))
	}
	in := stream.From(top, "in", source)
	if n.place == "with a map" {
		in = stream.Map(in.Isolate(), "same", func(v int) int { return v })
	}
	counts := keep(stream.KeyBy(in, func(v int) int { return v }), 0, func(s *stream.State[int, int], v int) string {
		*s.At(v)++
		return fmt.Sprint(v, " ", *s.At(v))
	})
	stream.To(counts.Parallel(tasks), "out", files.Sink[string](filepath.Join(n.dir, "out", "part")))
	sink := stream.ForEach(in, "notify", n.service.call)
	if n.place == "isolated" {
		sink.Isolate()
	}
	return top
}

// saveWhileDown runs a program until the service is down and a task is restarted for that, and saves it.
func (n *notifier) saveWhileDown(t *testing.T, top *stream.Topology, file string, more ...askback.Option) {
	t.Helper()
	var running askback.Job
	var restarted atomic.Bool
	var run sync.WaitGroup
	defer run.Wait()
	ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
	defer stop()
	watch := askback.OnProgress(func(p askback.Progress) {
		for _, task := range p.Tasks {
			if task.Problem != nil && task.Restarts > 0 {
				restarted.Store(true)
			}
		}
	})
	// Without snapshots a restored task must repeat all that its targets have seen.
	options := append(more, watch, askback.WithDir(t.TempDir()), askback.WithJob(&running),
		askback.WithSnapshotEvery(time.Hour), askback.WithLogger(slog.New(slog.DiscardHandler)))
	run.Go(func() {
		_, err := askback.Run(ctx, top, options...)
		if ctx.Err() == nil {
			t.Errorf("the run has ended: %v", err)
		}
	})
	if !suite.Eventually(10*time.Millisecond, restarted.Load) {
		t.Fatal("no task has met the outage")
	}
	must.Do(t, running.Savepoint(ctx, file))
}

// The job is saved, rescaled and saved again while the service is down. Then the service gets each
// number that it lacks, and the other branch has counted each one once.
func TestForEachThatIsDownMoves(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"isolated", "with the source", "with a source of partitions", "with a map"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			n := &notifier{place: place, dir: t.TempDir(), service: service{has: map[int]bool{}}}
			var input, want []string
			for v := range notified {
				input, want = append(input, fmt.Sprintln(v)), append(want, fmt.Sprint(v, " 1"))
			}
			must.Do(t, os.WriteFile(filepath.Join(n.dir, "in"), []byte(strings.Join(input, "")), 0o600))
			must.Do(t, os.Mkdir(filepath.Join(n.dir, "out"), 0o700))
			first, second := filepath.Join(n.dir, "first"), filepath.Join(n.dir, "second")

			n.saveWhileDown(t, n.program(1), first)
			n.saveWhileDown(t, n.program(2), second, askback.WithSavepoint(first))
			n.service.mended = true
			_, err := askback.Run(t.Context(), n.program(2), askback.WithDir(t.TempDir()), askback.WithSavepoint(second))
			must.Do(t, err)
			if n.service.count() != notified {
				t.Errorf("the service has %d of %d numbers", n.service.count(), notified)
			}
			newJob(t).wantFiles(filepath.Join(n.dir, "out"), want)
		})
	}
}
