package filesink

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// publishAndTake has a sink publish a part, and removes that as a consumer would.
func publishAndTake(t *testing.T, s *RowWriter) {
	t.Helper()
	must.Do(t, errors.Join(s.Execute(t.Context(), fileTuple(t, 1), nil), commit(s)))
	must.Do(t, os.Remove(filepath.Join(s.dir, s.names.final(s.state.Part-1))))
}

func TestLogGoesBackToTheProbation(t *testing.T) {
	for index := range 2 { // a task of the savepoint, and a new one
		path := filepath.Join(t.TempDir(), "out")
		publishAndTake(t, sinkOf(t, path, 1, 2)) // an earlier job
		first := sinkOf(t, path, 0, 1)
		publishAndTake(t, first)
		left := must.Get(first.Leave())
		pending := func(incarnation msgid.Incarnation) *RowWriter {
			s, task := Bolt(path)().(*RowWriter), taskContext(index, 2, incarnation).Task()
			task.Run = 7
			must.Do(t, errors.Join(s.Prepare(fileContext{task}), s.Enter([][]byte{left}, false)))
			return s
		}
		must.Do(t, pending(2).TakeOver(t.Context())) // and dies before its snapshot
		publishAndTake(t, pending(3))
		err := pending(4).TakeOver(t.Context())
		if !errors.Is(err, bolt.ErrOutputExists) || !strings.Contains(err.Error(), "the log is older") {
			t.Errorf("task %d: %v", index, err)
		}
	}
}

func TestLogGoesBackBeforeTheFirstSnapshot(t *testing.T) {
	eachReceipt(t, func(t *testing.T, kind Option) {
		path := filepath.Join(t.TempDir(), "out")
		begin := func(run uint64, incarnation msgid.Incarnation) *RowWriter {
			s, task := Bolt(path, kind)().(*RowWriter), taskContext(0, 1, incarnation).Task()
			task.Run = run
			must.Do(t, s.Prepare(fileContext{task}))
			return s
		}
		publishAndTake(t, begin(7, 1))
		publishAndTake(t, begin(8, 2)) // another job, whose first incarnation has failed
		again := begin(8, 3)
		if err := again.Finish(t.Context(), nil); !errors.Is(err, bolt.ErrOutputExists) {
			t.Errorf("the error is %v", err)
		}
		must.Do(t, again.dropNote(again.names.note(receiptNote))) // as the error says
		publishAndTake(t, begin(8, 4))
	})
}

func TestNoStagedFileStays(t *testing.T) {
	begin := func(path string, index, tasks int, incarnation msgid.Incarnation) *RowWriter {
		s := Bolt(path)().(*RowWriter)
		must.Do(t, s.Prepare(taskContext(index, tasks, incarnation)))
		must.Do(t, s.Execute(t.Context(), fileTuple(t, 1), nil))
		t.Cleanup(func() { s.Close() })
		return s
	}
	for name, story := range map[string]func(path string) *RowWriter{
		"of a log that had more incarnations and tasks": func(path string) *RowWriter {
			must.Get(begin(path, 0, 2, 5).Snapshot())
			must.Get(begin(path, 1, 2, 5).Snapshot())
			return begin(path, 0, 1, 1)
		},
		"of a predecessor that wakes up": func(path string) *RowWriter {
			paused, s := begin(path, 0, 1, 1), begin(path, 0, 1, 2)
			must.Do(t, commit(s))
			must.Get(paused.Snapshot())
			return s
		},
	} {
		dir := t.TempDir()
		s := story(filepath.Join(dir, "out"))
		must.Do(t, errors.Join(s.Finish(t.Context(), nil), commit(s)))
		if got := strings.TrimSuffix(names(t, dir), " out.sink.0.published.tmp"); got != "out.00000001" {
			t.Errorf("%s: the directory has %s", name, got)
		}
	}

	dir := t.TempDir()
	s := begin(filepath.Join(dir, "out"), 0, 1, 1)
	must.Do(t, errors.Join(s.flush(), s.Close()))
	if got := names(t, dir); got != "" {
		t.Errorf("a task that ends before its snapshot leaves %s", got)
	}
}
