package results

import (
	"context"
	"io"
	"maps"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
)

// numbers reads those below a limit. Then it ends, or calls reached and waits.
type numbers struct {
	next, limit int
	reached     func()
}

func (n numbers) New() stream.Reader[int]     { return &n }
func (n *numbers) Position(dst []byte) []byte { return append(dst, strconv.Itoa(n.next)...) }

func (n *numbers) Seek(at []byte) (err error) {
	n.next, err = strconv.Atoi(string(at))
	return err
}

func (n *numbers) Next(_ context.Context, out func(int)) error {
	switch {
	case n.next < n.limit:
		out(n.next)
		n.next++
		return nil
	case n.reached == nil:
		return io.EOF
	}
	n.reached()
	return spout.ErrIdle
}

// totals is a sink that adds up what it gets of each key.
type totals struct {
	sums map[int]int `askback:"transient"`
}

func (s totals) New() stream.Writer[stream.Entry[int, int]] { return s }

func (s totals) Write(_ context.Context, e stream.Entry[int, int]) error {
	s.sums[e.Key] += e.Value
	return nil
}

// One job goes through runs that keep its state in different ways.
func TestStateMovesBetweenMemoryAndDisk(t *testing.T) {
	t.Parallel()
	const each = 3000
	keyOf := func(n int) int { return n * n % 2003 }
	tiny := disk.New(keyed.LeastMemory)
	(*keyed.Disk)(tiny).Settings().Cache = 16 << 10
	runs := []struct {
		disk  *state.Disk
		tasks int
		by    string // how the state comes to it
	}{
		{nil, 2, "log"}, {tiny, 2, "handover"}, {disk.New(32 << 20), 2, "log"}, {tiny, 3, "handover"}, {nil, 3, "handover"},
		{tiny, 1, "savepoint"}, {nil, 2, "savepoint"}, {tiny, 2, "handover"},
	}
	if !nightly.Full() {
		runs = runs[:3] // each move takes a probation
	}
	dir, saved, got := t.TempDir(), "", map[int]int{}
	for i, r := range runs {
		job, drain := new(askback.Job), make(chan struct{})
		options := []askback.Option{askback.WithJob(job), askback.WithDrain(drain, 0), askback.WithSnapshotEvery(20 * time.Millisecond)}
		if r.by == "savepoint" {
			dir, options = t.TempDir(), append(options, askback.WithSavepoint(saved))
		}
		in := numbers{limit: (i + 1) * each}
		var saving sync.WaitGroup
		if saved = filepath.Join(t.TempDir(), "savepoint"); i+1 < len(runs) {
			in.reached = sync.OnceFunc(func() {
				saving.Go(func() {
					if runs[i+1].by == "savepoint" {
						if err := job.Savepoint(t.Context(), saved); err != nil {
							t.Error(err)
						}
					}
					close(drain)
				})
			})
		}
		top := stream.New("sums")
		sums := stream.Reduce(stream.KeyBy(stream.From(top, "in", in), keyOf), "sum", func(a, b int) int { return a + b })
		stream.To(sums.Parallel(r.tasks).OnDisk(r.disk).Rebalance(), "out", totals{got}).Parallel(1)
		report, err := askback.Run(t.Context(), top, append(options, askback.WithDir(dir))...)
		saving.Wait()
		if must.Do(t, err); r.by != "savepoint" && report.Moved != (r.by == "handover") {
			t.Errorf("run %d: Moved is %t", i, report.Moved)
		}
	}
	want := map[int]int{}
	for n := range each * len(runs) {
		want[keyOf(n)] += n
	}
	if !maps.Equal(got, want) {
		t.Errorf("%d sums, that of key 1 is %d: want %d and %d", len(got), got[1], len(want), want[1])
	}
}

func TestFusedStepsShareOneDisk(t *testing.T) {
	for _, memory := range []int64{32 << 20, 64 << 20} {
		top := stream.New("sums")
		sums := stream.Reduce(stream.KeyBy(stream.From(top, "in", numbers{}), func(n int) int { return n }), "sum", func(a, b int) int { return a + b })
		some := stream.Filter(sums.OnDisk(disk.New(32<<20)), "some", func(stream.Entry[int, int]) bool { return true })
		stream.To(some.OnDisk(disk.New(memory)), "out", totals{})
		if err := top.Builder().Validate(); (err == nil) != (memory == 32<<20) || err != nil && !strings.Contains(err.Error(), `another disk than step "sum"`) {
			t.Errorf("%d bytes: %v", memory, err)
		}
	}
}
