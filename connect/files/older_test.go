package files_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// resume runs a plan on a log, and drains it at a limit unless it is the last.
func (p plan) resume(t *testing.T, log string, limit int, options ...askback.Option) error {
	in, drain := upTo{limit: limit, end: new(atomic.Int64)}, make(chan struct{})
	if !p.last {
		in.reached = sync.OnceFunc(func() { close(drain) })
	}
	top := stream.New("moves")
	stream.To(stream.From(top, "in", in).Rebalance(), "out", p.sink).Parallel(p.tasks)
	_, err := askback.Run(t.Context(), top, append(options, askback.WithDir(log), askback.WithDrain(drain, 0))...)
	return err
}

// consume moves all parts to another directory.
func consume(t *testing.T, dir, to string) {
	for _, part := range must.Get(filepath.Glob(filepath.Join(dir, "*[0-9]"))) {
		must.Do(t, errors.Join(os.Link(part, filepath.Join(to, filepath.Base(part))), os.Remove(part)))
	}
}

func TestOlderCopyOfTheLog(t *testing.T) {
	for name, c := range map[string]struct {
		at    int // the copy is made
		roll  int64
		moved bool
	}{"before the first part": {}, "after a part": {at: 50}, "in an open part": {at: 50, roll: 1 << 20}, "after a rescale": {at: 50, moved: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, taken, log, older := t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
			p := plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "out"), files.Roll(c.roll)), tasks: 2}
			if must.Do(t, p.resume(t, log, c.at)); c.moved {
				p.tasks = 3
				must.Do(t, p.resume(t, log, c.at))
			}
			must.Do(t, os.CopyFS(older, os.DirFS(log)))
			p.last = true
			must.Do(t, p.resume(t, log, 100))
			for range 2 {
				err := p.resume(t, older, 200)
				if says(t, err, "the log is older", "give --write-again out", "!lost", "!--from"); !errors.Is(err, bolt.ErrOutputExists) {
					t.Fatal(err)
				}
				consume(t, dir, taken)
			}
			wantNumbers(t, taken, 0, 100)
			must.Do(t, must.Get(jobdir.Open(t.Context(), older)).Close()) // it still has a savepoint
			must.Do(t, p.resume(t, older, 200, askback.WithWriteAgain("out")))
			wantNumbers(t, dir, c.at, 200)
			consume(t, dir, taken) // no name is used twice
		})
	}
}

func TestRemedyForALogThatCannotBeDrained(t *testing.T) {
	t.Parallel()
	dir, log := t.TempDir(), t.TempDir()
	p := plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "out")), tasks: 1, limit: 50, log: log}
	from, again := askback.WithSavepoint(must.Get(p.run(t))), askback.WithWriteAgain("out")
	p.last = true
	must.Do(t, p.resume(t, t.TempDir(), 100, from))
	const remedy = "--write-again together with --from SAVEPOINT and a new --dir"
	says(t, p.resume(t, log, 200), remedy)
	says(t, p.resume(t, log, 200, again), remedy)
	must.Do(t, p.resume(t, t.TempDir(), 200, from, again))
	if got := slices.Compact(published(t, dir)); len(got) != 200 {
		t.Errorf("%d numbers, want 200", len(got))
	}
}
