package files_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/testkit/must"
)

// outrun runs a job that leaves a savepoint at 100, with open parts, and then publishes the numbers below 150. It
// returns the plan that goes from that savepoint to 200. The lines below 100 have 290 bytes.
func outrun(t *testing.T, tasks int, option files.Option) (dir string, next plan) {
	dir = t.TempDir()
	next = plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "out"), option), tasks: tasks, limit: 100, end: 150}
	next.from = must.Get(next.run(t))
	next.limit, next.end, next.last = 200, 0, true
	wantNumbers(t, dir, 0, 150)
	return dir, next
}

// writeAgain runs a plan with the user's word, and returns its warnings.
func (p plan) writeAgain(t *testing.T) (string, error) {
	var log bytes.Buffer
	_, err := p.run(t, askback.WithWriteAgain("out"), askback.WithLogger(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))))
	return log.String(), err
}

// says expects some texts in what a start has said. One that begins with ! must not be there.
func says(t *testing.T, said any, texts ...string) {
	t.Helper()
	t.Log(said)
	for _, text := range texts {
		if text, not := strings.CutPrefix(text, "!"); strings.Contains(fmt.Sprint(said), text) == not {
			t.Errorf("that has %q: %v", text, not)
		}
	}
}

func TestOpenPartWasPublishedLater(t *testing.T) {
	t.Run("and is kept", func(t *testing.T) {
		t.Parallel()
		dir, next := outrun(t, 1, files.Roll(1<<20))
		keep := "do not remove out.00000001, which has 290 bytes of lines from before the savepoint"
		_, err := next.run(t)
		says(t, err, keep, "does not know of out.00000001", "--write-again out", "!position", "!.tmp", "!missing", "!lost")
		if !errors.Is(err, bolt.ErrOutputExists) || errors.Is(err, sink.ErrLacks) {
			t.Error("the output has more than the savepoint, and lacks nothing")
		}
		says(t, must.Get(next.writeAgain(t)), keep, "!missing", "!lost")
		if got := published(t, dir); len(got) != 250 || len(slices.Compact(got)) != 200 {
			t.Errorf("%d lines, want 200 and the 50 after the savepoint again", len(got))
		}
	})

	t.Run("and is removed", func(t *testing.T) {
		t.Parallel()
		dir, next := outrun(t, 1, files.Roll(1<<20))
		must.Do(t, os.Remove(filepath.Join(dir, "out.00000001")))
		lost := "290 bytes of lines from before the savepoint are lost, unless you or a reader still have out.00000001"
		_, err := next.run(t)
		says(t, err, lost, "!do not remove")
		says(t, must.Get(next.writeAgain(t)), lost)
		wantNumbers(t, dir, 100, 200)
	})

	t.Run("by each of several tasks", func(t *testing.T) {
		t.Parallel()
		dir, next := outrun(t, 3, files.Roll(1<<20))
		must.Do(t, os.Remove(filepath.Join(dir, "out.out.1.00000001")))
		for _, next.tasks = range []int{1, 2, 3} { // whichever task is refused first
			_, err := next.run(t)
			says(t, err, "do not remove out.out.0.00000001, out.out.2.00000001, which have", "still have out.out.1.00000001")
			if next.tasks == 1 {
				says(t, err, "does not know of out.out.0.00000001, out.out.1.00000001, out.out.2.00000001")
			}
		}
	})

	t.Run("by another number of tasks", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		next := plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "out"), files.Roll(1<<20)), tasks: 1, limit: 100}
		next.from = must.Get(next.run(t))
		next.tasks, next.limit, next.last = 2, 200, true
		must.Get(next.run(t))
		next.tasks = 1
		_, err := next.run(t)
		says(t, err, "another run has taken over", "another number of tasks", "out.out.0.00000001")
	})

	t.Run("as a single file, which the sink would replace", func(t *testing.T) {
		t.Parallel()
		dir, next := outrun(t, 1, files.Single())
		_, err := next.run(t)
		says(t, err, "do not remove out, which has 290 bytes", "rename out first")
		_, err = next.writeAgain(t)
		says(t, err, "rename out first", "!--write-again")
		must.Do(t, os.Rename(filepath.Join(dir, "out"), filepath.Join(dir, "kept")))
		says(t, must.Get(next.writeAgain(t)), "still have out")
		if got := slices.Compact(published(t, dir)); len(got) != 200 {
			t.Errorf("%d numbers, want 200", len(got))
		}
	})
}

func TestOpenPartIsDeleted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(dir, "out"), bytes.Repeat([]byte("of an earlier run\n"), 100), 0o644))
	next := plan{sink: files.Write(format.CSV[moved](), filepath.Join(dir, "out"), files.Single()), tasks: 1, limit: 100}
	next.from = must.Get(next.run(t))
	staged := must.Get(filepath.Glob(filepath.Join(dir, "out.out.0.00000001.*.tmp")))[0]
	must.Do(t, os.Remove(staged))
	next.limit, next.last = 200, true
	_, err := next.run(t)
	if says(t, err, "290 bytes of lines from before the savepoint are lost", filepath.Base(staged), "!do not remove", "!still have"); !errors.Is(err, sink.ErrLacks) {
		t.Error("the output lacks lines")
	}
	says(t, must.Get(next.writeAgain(t)), "290 bytes of lines from before the savepoint are lost")
	wantNumbers(t, dir, 100, 200)
}

func TestAnotherDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	next := plan{sink: files.Write(format.CSV[moved](), filepath.Join(t.TempDir(), "with space")), tasks: 1, limit: 100}
	next.from = must.Get(next.run(t))
	next.sink, next.last = files.Write(format.CSV[moved](), filepath.Join(t.TempDir(), "with space")), true
	_, err := next.run(t)
	if says(t, err, "no trace of part", "!position", "!.tmp"); !errors.Is(err, sink.ErrLacks) {
		t.Error("the output lacks lines")
	}
}
