package filesink

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/testkit/must"
)

// eachReceipt runs a test with either kind of receipt.
func eachReceipt(t *testing.T, test func(t *testing.T, kind Option)) {
	for name, noAttr := range map[string]bool{"attribute": false, "file": true} {
		t.Run(name, func(t *testing.T) { test(t, func(o *Options) { o.noAttr, o.fsync = noAttr, noSync }) })
	}
}

// takeAway removes all parts, as a consumer does, and returns their lines.
func (w *fileWorld) takeAway() string {
	lines := w.visible()
	for _, name := range w.entries() {
		if !strings.HasSuffix(name, ".tmp") {
			must.Do(w.t, os.Remove(filepath.Join(w.dir, name)))
		}
	}
	return lines
}

// A sink is killed at every step, and after its end. Each time a consumer has taken all that has appeared.
func TestPartsAreTakenAwayAnywhere(t *testing.T) {
	inMemory(t)
	eachReceipt(t, func(t *testing.T, kind Option) {
		for _, mode := range fileModes {
			mode.opts = append(slices.Clone(mode.opts), kind)
			for step, killed := 1, true; killed; step++ {
				w, got := newFileWorld(t, mode), ""
				for _, at := range []int{step, 0, 0} {
					task := w.start(at)
					<-task.stopped
					if at > 0 {
						killed = task.paused
					}
					if task.err != nil {
						t.Fatalf("%s, killed at step %d: %v", mode.name, step, task.err)
					}
					got += w.takeAway()
				}
				if got != w.output() {
					t.Fatalf("%s, killed at step %d: the consumer got %q", mode.name, step, got)
				}
				for _, task := range w.tasks[:1] {
					if task.killed = task.paused; task.killed {
						task.goOn <- struct{}{}
						<-task.stopped
					}
				}
			}
		}
	})
}

func TestReceiptProvesNoMore(t *testing.T) {
	eachReceipt(t, func(t *testing.T, kind Option) {
		w := newFileWorld(t, fileMode{})
		path := filepath.Join(w.dir, "out")
		part := func(s *RowWriter) []byte {
			must.Do(t, s.Execute(context.Background(), fileTuple(t, 1), nil))
			return must.Get(s.Snapshot())
		}
		restored := func(snapshot []byte) (*RowWriter, error) {
			s := sinkOf(t, path, 0, 1, kind)
			return s, errors.Join(s.Restore(snapshot), s.Commit())
		}
		s := sinkOf(t, path, 0, 1, kind)
		empty := must.Get(s.Snapshot())
		part(s)
		must.Do(t, s.Commit())
		w.takeAway()

		// The log has gone back to before a part that the consumer has.
		back, err := restored(empty)
		must.Do(t, err)
		if err := back.Finish(context.Background(), nil); !errors.Is(err, bolt.ErrOutputExists) || !strings.Contains(err.Error(), "out.00000001 was published and taken away") {
			t.Errorf("the part would be written again: %v", err)
		}

		// The next part is cut short, or removed, while it is staged.
		second := part(s)
		staged := filepath.Join(w.dir, s.state.Closed[0].Name)
		for _, harm := range []func() error{func() error { return os.Truncate(staged, 1) }, func() error { return os.Remove(staged) }} {
			must.Do(t, harm())
			if _, err := restored(second); !errors.Is(err, fsys.ErrLost) {
				t.Errorf("error %v, want %v", err, fsys.ErrLost)
			}
		}

		// Another run begins anew, and goes on from its own snapshot.
		s, err = restored(must.Get(sinkOf(t, path, 0, 1, kind).Snapshot()))
		must.Do(t, err)
		part(s)
		must.Do(t, s.Commit())

		// No refusal removes the receipt, so a consumer cannot open the way. The user can, as the error says.
		if err := sinkOf(t, path, 0, 1, kind).Finish(t.Context(), nil); !errors.Is(err, bolt.ErrOutputExists) {
			t.Errorf("a fresh run: %v", err)
		}
		for _, want := range []error{bolt.ErrOutputExists, bolt.ErrOutputExists, nil} {
			if want == nil {
				must.Do(t, s.dropNote(s.names.note(receiptNote)))
			}
			back, err := restored(empty)
			must.Do(t, err)
			if err := back.Finish(context.Background(), nil); !errors.Is(err, want) {
				t.Errorf("error %v, want %v", err, want)
			}
			w.takeAway()
		}
	})
}

func TestSingleReplacesNoDevice(t *testing.T) {
	link := filepath.Join(t.TempDir(), "out")
	must.Do(t, os.Symlink(os.DevNull, link))
	if err := Bolt(link, Single())().(*RowWriter).Prepare(taskContext(0, 1, 1)); !bolt.IsPermanent(err) || !strings.Contains(err.Error(), "is a device") {
		t.Errorf("error %v", err)
	}
}

func TestDirectoryThatCannotBeSynced(t *testing.T) {
	dir := t.TempDir()
	s := sinkOf(t, filepath.Join(dir, "out"), 0, 1, func(o *Options) {
		o.fsync = func(f *os.File) error {
			if f.Name() == dir {
				return fmt.Errorf("sync: %w", syscall.EINVAL)
			}
			return nil
		}
	})
	for n := range 2 {
		must.Do(t, errors.Join(s.Execute(context.Background(), fileTuple(t, n), nil), commit(s)))
	}
}

// Two jobs from copies of one log close a part of the same number and size.
func TestPartOfAnotherJob(t *testing.T) {
	for _, staged := range []bool{true, false} {
		w := newFileWorld(t, fileMode{})
		one, twin := sinkOf(t, filepath.Join(w.dir, "out"), 0, 1), sinkOf(t, filepath.Join(w.dir, "out"), 0, 1)
		if must.Do(t, one.Execute(t.Context(), fileTuple(t, 1), nil)); !staged {
			must.Get(one.Snapshot()) // the other job takes the file for a leftover
		}
		if must.Do(t, errors.Join(twin.Execute(t.Context(), fileTuple(t, 2), nil), commit(twin))); staged {
			w.takeAway()
		}
		if err := commit(one); !errors.Is(err, bolt.ErrOutputExists) {
			t.Errorf("its file is still staged: %v; error %v", staged, err)
		}
	}
}

func TestSingleOfAnotherJob(t *testing.T) {
	eachReceipt(t, func(t *testing.T, kind Option) {
		path := filepath.Join(t.TempDir(), "out")
		copied := must.Get(sinkOf(t, path, 0, 1, Single(), kind).Snapshot())
		for n, job := range []string{"resumed", "from the copy", "fresh"} {
			s := sinkOf(t, path, 0, 1, Single(), kind)
			if job != "fresh" {
				must.Do(t, s.Restore(copied))
			}
			err := errors.Join(s.Execute(t.Context(), fileTuple(t, n), nil), s.Finish(t.Context(), nil), commit(s))
			refused := job == "from the copy"
			if refused {
				n = 0
			}
			got := string(must.Get(os.ReadFile(path)))
			if errors.Is(err, bolt.ErrOutputExists) != refused || got != fmt.Sprintf("row\t%d\n", n) {
				t.Errorf("job %s: the file has %q, and the error is %v", job, got, err)
			}
		}
	})
}
