package files_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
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
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

type moved struct{ N int }

// An upTo reads the numbers below its limit. Then it ends, or calls reached and waits.
type upTo struct {
	limit, next int
	reached     func()
	end         *atomic.Int64 // once it is set, the reader goes on to it, and ends
}

func (u upTo) New() stream.Reader[moved]   { return &u }
func (u *upTo) Position(dst []byte) []byte { return strconv.AppendInt(dst, int64(u.next), 10) }

func (u *upTo) Seek(at []byte) (err error) {
	u.next, err = strconv.Atoi(string(at))
	return err
}

func (u *upTo) Next(_ context.Context, out func(moved)) error {
	if end := u.end.Load(); end > 0 {
		u.limit, u.reached = int(end), nil
	}
	switch {
	case u.next < u.limit:
		out(moved{u.next})
		u.next++
		return nil
	case u.reached == nil:
		return io.EOF
	}
	u.reached()
	return spout.ErrIdle
}

// A plan is one run of a job. It leaves a savepoint at its limit, unless it is the last.
type plan struct {
	sink         stream.Sink[moved]
	tasks, limit int
	end          int // it goes on to here after its savepoint, and publishes all
	from, log    string
	last, muted  bool
}

func (p plan) run(t *testing.T, options ...askback.Option) (savepoint string, err error) {
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	var job askback.Job
	var saving sync.WaitGroup
	var unsaved error
	in := upTo{limit: p.limit, end: new(atomic.Int64)}
	if savepoint = filepath.Join(t.TempDir(), "savepoint"); !p.last {
		in.reached = sync.OnceFunc(func() {
			saving.Go(func() {
				for unsaved = job.Savepoint(ctx, savepoint); unsaved != nil && ctx.Err() == nil; unsaved = job.Savepoint(ctx, savepoint) {
					time.Sleep(5 * time.Millisecond)
				}
				if in.end.Store(int64(p.end)); p.end == 0 {
					stop()
				}
			})
		})
	}
	top := stream.New("moves")
	stream.To(stream.From(top, "in", in).Rebalance(), "out", p.sink).Parallel(p.tasks)
	if p.from != "" {
		options = append(options, askback.WithSavepoint(p.from))
	}
	if p.muted {
		options = append(options, askback.WithoutOutput())
	} else {
		options = append(options, askback.WithDir(cmp.Or(p.log, t.TempDir())))
	}
	_, err = askback.Run(ctx, top, append(options, askback.WithJob(&job))...)
	stop()
	if saving.Wait(); !p.last && unsaved == nil && strings.Contains(fmt.Sprint(err), context.Canceled.Error()) {
		err = nil
	}
	return savepoint, err
}

// published returns the numbers in the files of a directory, each of which must have one header.
func published(t *testing.T, dir string) (numbers []int) {
	for _, e := range must.Get(os.ReadDir(dir)) {
		if strings.HasSuffix(e.Name(), ".owner.tmp") || strings.HasSuffix(e.Name(), ".published.tmp") {
			continue
		}
		lines := strings.Fields(string(must.Get(os.ReadFile(filepath.Join(dir, e.Name())))))
		if strings.HasSuffix(e.Name(), ".tmp") || len(lines) == 0 || !strings.EqualFold(lines[0], "n") {
			t.Fatalf("%s is staged, or has no header: %.5q", e.Name(), lines)
		}
		for _, line := range lines[1:] {
			numbers = append(numbers, must.Get(strconv.Atoi(line)))
		}
	}
	slices.Sort(numbers)
	return numbers
}

func wantNumbers(t *testing.T, dir string, from, to int) {
	t.Helper()
	got := published(t, dir)
	if len(got) != to-from || got[0] != from || len(slices.Compact(got)) != to-from {
		t.Errorf("%d numbers from %d on, want each from %d to %d once", len(got), got[0], from, to-1)
	}
}

func TestOpenPartsMoveToOtherTasks(t *testing.T) {
	for name, option := range map[string]files.Option{"roll": files.Roll(1 << 20), "single": files.Single()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, from := t.TempDir(), ""
			for i, tasks := range []int{3, 1, 2} {
				sink := files.Write(format.CSV[moved](), filepath.Join(dir, "out"), option)
				from = must.Get(plan{sink: sink, tasks: tasks, limit: 100 * (i + 1), from: from, last: i == 2}.run(t))
			}
			wantNumbers(t, dir, 0, 300)
		})
	}
}

func TestWithoutOutputASinkNeedsNoDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	from := must.Get(plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "out")), tasks: 2, limit: 100}.run(t))
	must.Get(plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "none", "out")), tasks: 1, limit: 200, from: from, last: true, muted: true}.run(t))
	wantNumbers(t, dir, 0, 100)
}

// A wrapping sink passes on what a file sink has had to before its state could move.
type wrapping struct{ stream.Sink[moved] }

type fileWriter interface {
	stream.Writer[moved]
	bolt.Preparer
	bolt.Finisher
	bolt.RenameSafe
	io.Closer
}

func (w wrapping) New() stream.Writer[moved] { return struct{ fileWriter }{w.Sink.New().(fileWriter)} }

func TestAWrappedSinkMustBeDropped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	next := plan{sink: wrapping{files.Write(format.CSV[moved](), filepath.Join(dir, "out"))}, tasks: 1, limit: 100}
	next.from = must.Get(next.run(t))
	next.limit, next.last = 200, true
	if _, err := next.run(t); !strings.Contains(fmt.Sprint(err), "--drop-state out") {
		t.Fatalf("with its state: %v", err)
	}
	if _, err := next.run(t, askback.WithDropState("out")); !strings.Contains(fmt.Sprint(err), "--write-again out") {
		t.Fatalf("afresh, where its parts are: %v", err)
	}
	must.Get(next.run(t, askback.WithDropState("out"), askback.WithWriteAgain("out")))
	wantNumbers(t, dir, 0, 200)
}

// inPlanOrder wants a reader that orders the parts by number to get the hundreds of values in their order.
func inPlanOrder(t *testing.T, dir string) {
	t.Helper()
	hundreds := map[int][]int{} // by the number of a part
	for _, path := range must.Get(filepath.Glob(filepath.Join(dir, "*[0-9]"))) {
		part := must.Get(strconv.Atoi(filepath.Ext(path)[1:]))
		for _, line := range strings.Fields(string(must.Get(os.ReadFile(path))))[1:] {
			hundreds[part] = append(hundreds[part], must.Get(strconv.Atoi(line))/100)
		}
	}
	var read []int
	for _, part := range slices.Sorted(maps.Keys(hundreds)) {
		read = append(read, hundreds[part]...)
	}
	if !slices.IsSorted(read) {
		t.Errorf("by their numbers, the parts have the lines of the plans %v", slices.Compact(read))
	}
}

func TestPartsAreNumberedAboveThoseOfEarlierPlans(t *testing.T) {
	for name, roll := range map[string]int64{"closed": 0, "open": 1 << 20} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, from, plans := t.TempDir(), "", []int{1, 3, 2, 2, 4, 1}
			for i, tasks := range plans {
				sink := files.Write(format.CSV[moved](), filepath.Join(dir, "out"), files.Roll(roll))
				from = must.Get(plan{sink: sink, tasks: tasks, limit: 100 * (i + 1), from: from, last: i == len(plans)-1}.run(t))
			}
			wantNumbers(t, dir, 0, 100*len(plans))
			inPlanOrder(t, dir)
		})
	}
}

// The earlier job has gone on after its savepoint, and a consumer has taken its parts.
func TestPartsThatAreWrittenAgainAreNumberedAbove(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	next := plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "out")), tasks: 1, limit: 100}
	old := must.Get(next.run(t))
	for next.from = old; next.limit < 400; {
		next.limit += 100
		next.from = must.Get(next.run(t))
	}
	highest := ""
	for _, path := range must.Get(filepath.Glob(filepath.Join(dir, "*[0-9]"))) {
		highest = max(highest, filepath.Ext(path))
		must.Do(t, os.Remove(path))
	}
	next.from, next.tasks, next.last = old, 3, true
	must.Get(next.run(t, askback.WithWriteAgain("out")))
	wantNumbers(t, dir, 100, 400)
	for _, path := range must.Get(filepath.Glob(filepath.Join(dir, "*[0-9]"))) {
		if filepath.Ext(path) <= highest {
			t.Errorf("%s follows part %s", filepath.Base(path), highest)
		}
	}
}
