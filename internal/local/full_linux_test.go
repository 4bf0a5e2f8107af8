package local_test

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/disktest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// tally counts numbers by key, and hands over the total when its input ends.
type tally struct {
	n     *state.Map[string, int64]
	total *atomic.Int64
}

func (c *tally) Prepare(ctx bolt.Context) (err error) {
	c.n, err = state.Open[string, int64](ctx, "n")
	return err
}

func (c *tally) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	*c.n.At(t.Bytes(0))++
	return nil
}

func (c *tally) Finish(context.Context, bolt.Emitter) error {
	sum := int64(0)
	for _, n := range c.n.All() {
		sum += n
	}
	c.total.Add(sum)
	return nil
}

// A run whose disk is full reports which directory that is, in an event and for each task, waits, and goes on by itself when
// there is room, also when more is needed than was free at the beginning. Nothing is lost or counted twice.
func TestDiskFull(t *testing.T) {
	suite.System(t)
	const n = 400_000
	disk := disktest.Mount(t, 256<<20)
	release := disk.Fill(256 << 10) // less than the last snapshots alone take
	var total atomic.Int64
	b := topology.New("full")
	b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Emit(strconv.FormatInt(i%50_000, 10)) })).Fields("n")
	b.Bolt("tally", func() bolt.Bolt { return &tally{total: &total} }).Parallel(2).GroupBy("numbers", "n")
	var full, back, shown atomic.Int64
	var since, began time.Time // of the first report, and of the problem
	_, err := askback.Run(t.Context(), b, askback.WithDir(disk.Dir), askback.WithSnapshotEvery(10*time.Millisecond),
		askback.OnEvent(func(e askback.Event) {
			switch e.Kind {
			case askback.StoreFailed:
				if full.Add(1); !strings.Contains(e.String(), disk.Dir) || !strings.Contains(e.String(), "no space left") {
					t.Errorf("the event does not name directory and reason: %v", e)
				}
			case askback.StoreBack:
				back.Add(1)
			}
		}),
		askback.OnProgress(func(p askback.Progress) {
			for _, i := range p.Tasks {
				if i.LogError != nil && strings.Contains(i.LogError.Error(), disk.Dir) {
					if shown.Add(1) == 1 {
						since = time.Now()
					}
					if p := i.Problem; back.Load() == 0 && p != nil && p.Kind == askback.ProblemLog {
						if !began.IsZero() && !p.Since.Equal(began) {
							t.Errorf("the problem began at %v, and later at %v", began, p.Since)
						}
						began = p.Since
					}
					if time.Since(since) >= nightly.Outage(0) {
						release()
					}
					return
				}
			}
		}))
	if err != nil {
		t.Fatal(err)
	}
	if total.Load() != n {
		t.Errorf("%d numbers were counted, want %d", total.Load(), n)
	}
	if full.Load() == 0 || back.Load() == 0 || shown.Load() == 0 {
		t.Errorf("full was reported %d times, its end %d times, and shown %d times", full.Load(), back.Load(), shown.Load())
	}
}

// A run that finds its disk full when it starts reports the directory and the reason at once.
func TestDiskFullAtStart(t *testing.T) {
	suite.System(t)
	disk := disktest.Mount(t, 4<<20)
	disk.Fill(0)
	b := topology.New("full")
	b.Spout("numbers", spout.Generate(10, func(i int64, out spout.Emitter) error { return out.Emit(i) })).Fields("n")
	b.Bolt("sum", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("numbers")
	_, err := askback.Run(t.Context(), b, askback.WithDir(disk.Dir))
	if err == nil || !strings.Contains(err.Error(), disk.Dir) || !strings.Contains(err.Error(), "no space left") {
		t.Errorf("a run on a full disk: %v", err)
	}
}
