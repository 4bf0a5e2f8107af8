package jobs

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/stream"
)

// A depot is a system that commits the number 42, and goes down before it has answered. It waits for
// a later dead letter first, which a restored sink then owes.
type depot struct {
	sync.Mutex
	numbers   []int
	positions map[string]string
	buried    chan struct{}
	down      atomic.Bool
	mended    atomic.Bool
	refuses   bool // it stays up, and refuses that commit for good
}

type depotOutput struct {
	*depot
	cell string
}

var errDepot = bolt.Outage(errors.New("the depot is down"))

func (o depotOutput) Claim(context.Context) (string, error) {
	o.Lock()
	defer o.Unlock()
	if o.down.Load() {
		return "", errDepot
	}
	return o.positions[o.cell], nil
}

func (depotOutput) Encode(_ context.Context, n int) (int, error) {
	if n == 7 || n == 43 {
		return 0, errors.New("unfit")
	}
	return n, nil
}

func (o depotOutput) Commit(ctx context.Context, numbers []int, position string) error {
	last := slices.Contains(numbers, 42) && !o.mended.Load()
	if last {
		select {
		case <-o.buried:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if last && o.refuses {
		return bolt.Permanent(errors.New("the depot refuses"))
	}
	o.Lock()
	defer o.Unlock()
	if o.numbers, o.positions[o.cell] = append(o.numbers, numbers...), position; last {
		o.down.Store(true)
		return errDepot
	}
	return nil
}

// program has a sink of that name. With more than one task a new step comes before that.
func (d *depot) program(j *job, name, out string, tasks int) *stream.Topology {
	top, numbers := stream.New("job"), make([]int, 60)
	for i := range numbers {
		numbers[i] = i
	}
	in := from(j, top, "in", numbers...)
	if tasks > 1 {
		in = stream.Map(in, "new", func(n int) int { return n })
	}
	step := stream.To(in.Rebalance(), name, connect.NewSink(func(t bolt.Task) (connect.Output[int, int], error) {
		return depotOutput{d, t.Alias.String()}, nil
	}, connect.SinkOptions{MaxRecords: 50})).Parallel(tasks)
	stream.To(stream.Map(step.DeadLetters().Global(), "why", func(dead stream.Dead[int]) string {
		d.Lock()
		defer d.Unlock()
		for dead.Value == 43 && len(d.buried) < cap(d.buried) {
			d.buried <- struct{}{}
		}
		return fmt.Sprint(dead.Value)
	}), "dead", files.Sink[string](filepath.Join(out, "dead")))
	return top
}

func TestSinkThatIsDownMoves(t *testing.T) {
	for _, way := range []string{"drain", "park", "refusal", "replaced"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			j, out := newJob(t), t.TempDir()
			d := &depot{positions: map[string]string{}, buried: make(chan struct{}, 10), refuses: way == "refusal"}
			top, drain := d.program(j, "out", out, 1), make(chan struct{})
			j.feeds = nil
			stop := sync.OnceFunc(func() { close(drain) })
			_, err := askback.Run(t.Context(), top, askback.WithDir(j.dir), askback.WithDrain(drain, time.Millisecond), askback.WithStopTimeout(time.Minute),
				askback.OnProgress(func(askback.Progress) {
					if d.down.Load() {
						stop()
					}
				}))
			if err == nil {
				t.Fatal("the run counts as drained")
			}
			if way == "park" {
				j.must(d.program(j, "out", out, 1), askback.WithPark())
			}
			d.down.Store(false)
			d.mended.Store(true)
			if way == "replaced" {
				top := stream.New("job")
				stream.To(from[int](j, top, "in"), "file", files.Sink[int](filepath.Join(out, "file"), files.JSON()))
				if err := j.run(top); err == nil || strings.Contains(err.Error(), "out=file") || !strings.Contains(err.Error(), "dead=file") {
					t.Errorf("want a rename only for the same kind of sink, got %v", err)
				}
				r, err := askback.Run(t.Context(), d.program(j, "other", out, 1), askback.WithDir(j.dir), askback.WithDrain(drain, 0), askback.WithDropState("out"))
				if err != nil || !strings.Contains(fmt.Sprint(r.Changes), "may hold some of the tuples in flight too") {
					t.Errorf("got %+v, %v", r, err)
				}
				return
			}
			j.must(d.program(j, "out", out, 3))
			j.wantFiles(out, []string{"7", "43"})
			if slices.Sort(d.numbers); len(d.numbers) != 58 || len(slices.Compact(slices.Clone(d.numbers))) != 58 {
				t.Errorf("the depot has %v", d.numbers)
			}
		})
	}
}

// The task cannot be restored while its output is down, unless it is parked. Afterwards the job goes on.
func TestSinkThatIsDownIsInspected(t *testing.T) {
	t.Parallel()
	j, out := newJob(t), t.TempDir()
	d := &depot{positions: map[string]string{}, buried: make(chan struct{}, 10)}
	var running askback.Job
	var restarts atomic.Bool
	look := sync.OnceFunc(func() {
		for _, err := range running.State(t.Context(), "out") {
			if err != nil {
				t.Error(err)
			}
		}
		if err := running.Savepoint(t.Context(), filepath.Join(j.TempDir(), "saved")); err != nil {
			t.Error(err)
		}
		d.mended.Store(true)
		d.down.Store(false)
	})
	j.until = func() bool {
		if restarts.Load() {
			look()
		}
		d.Lock()
		defer d.Unlock()
		return d.mended.Load() && len(d.numbers) >= 58
	}
	j.must(d.program(j, "out", out, 1), askback.WithJob(&running), askback.OnProgress(func(p askback.Progress) {
		for _, task := range p.Tasks {
			if task.Problem != nil && task.Restarts > 1 {
				restarts.Store(true)
			}
		}
	}))
	j.wantFiles(out, []string{"7", "43"})
}
