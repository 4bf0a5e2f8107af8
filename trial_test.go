package askback_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/stream"
)

// A marked is a number, or a sum of some, with the newest program that has worked on it.
type marked struct{ N, Program int64 }

// markedSums sums n numbers (0: without end) by key and window into a file. Programs differ in one Map, which marks the numbers.
// Made is how far each of the two sources has come.
func markedSums(mark func(int64) marked, n int64, made *[2]atomic.Int64, out string) *stream.Topology {
	st := stream.New("sums")
	numbers := stream.From(st, "numbers", stream.Generate(n, func(i int64) int64 {
		made[i%2].Store(max(made[i%2].Load(), i+1))
		return i
	}).Rate(50_000)).Parallel(2)
	marks := stream.Map(numbers, "mark", mark)
	timed := stream.AssignTime(marks, "clock", func(v marked) time.Time { return time.Unix(v.N, 0) }, 0)
	add := func(sum *marked, v marked) { sum.N, sum.Program = sum.N+v.N, max(sum.Program, v.Program) }
	windows := stream.Window(stream.KeyBy(timed, func(v marked) int64 { return v.N % 5 }), stream.Tumbling(100*time.Second)).DropLate()
	sums := stream.AggregateWindow(windows, "sum", stream.Fold(add, func(into, from *marked) { add(into, *from) })).Parallel(2)
	lines := stream.Map(sums, "line", func(r stream.Result[int64, marked]) string {
		return fmt.Sprint(r.Start.Unix()/100, r.Key, r.Value.N, r.Value.Program)
	})
	stream.To(lines, "out", files.Sink[string](out, files.Single())).Parallel(1)
	return st
}

// A run is cancelled without a drain, and a changed program diverges from its log. The one before goes on each time, and
// the output has no trace of the other.
func TestProgramGoesOnAfterAnotherDiverged(t *testing.T) {
	dir, out := t.TempDir(), filepath.Join(t.TempDir(), "out")
	var made [2]atomic.Int64
	run := func(mark func(int64) marked, n int64) error {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		// Without an end, one source halts a little further on, so that the snapshots of its targets get ahead of its own.
		var halted atomic.Bool
		halt, reports := made[1].Load()+3000, 0
		halting := func(i int64) marked {
			if n == 0 && i%2 == 1 && i > halt {
				halted.Store(true)
				<-ctx.Done()
			}
			return mark(i)
		}
		_, err := askback.Run(ctx, markedSums(halting, n, &made, out), askback.WithDir(dir), askback.WithSnapshotEvery(20*time.Millisecond),
			askback.OnProgress(func(askback.Progress) {
				if halted.Load() {
					reports++
				}
				if reports >= 3 {
					cancel()
				}
			}))
		if errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	}
	right := func(i int64) marked { return marked{N: i} }
	var diverged []int64
	for next := int64(1); len(diverged) < 4; next++ {
		if err := run(right, 0); err != nil {
			t.Fatalf("no going on after the programs %v have diverged: %v", diverged, err)
		}
		// One source emits what it did before, and other tuples from there on. The other diverges, and takes its time.
		t.Log("program", next)
		before, from := right, made[0].Load()
		dawdle := sync.OnceFunc(func() { time.Sleep(100 * time.Millisecond) })
		changed := func(i int64) marked {
			if i%2 == 1 {
				dawdle()
			} else if i < from {
				return before(i)
			}
			return marked{i, next}
		}
		switch err := run(changed, 0); {
		case errors.Is(err, askback.ErrNondeterministic):
			diverged = append(diverged, next)
		case err != nil || next > 100:
			t.Fatalf("program %d: %v", next, err)
		default: // no snapshot was ahead of its source's, so there was nothing to contradict
			right = changed
		}
	}
	n := max(made[0].Load(), made[1].Load()) + 1000
	if err := run(right, n); err != nil {
		t.Fatalf("no end after the programs %v have diverged: %v", diverged, err)
	}

	want := map[[2]int64]int64{}
	for i := range n {
		want[[2]int64{i / 100, i % 5}] += i
	}
	text, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var at [2]int64
		var got marked
		_, err := fmt.Sscan(line, &at[0], &at[1], &got.N, &got.Program)
		if sum, ok := want[at]; err != nil || !ok || sum != got.N || slices.Contains(diverged, got.Program) {
			t.Fatalf("the line %q is there twice, lacks the sum %d, or is of one of the programs %v (%v)", line, sum, diverged, err)
		}
		delete(want, at)
	}
	if len(want) > 0 {
		t.Errorf("%d sums are missing", len(want))
	}
}
