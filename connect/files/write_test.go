package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

type wordRow struct {
	Word string
	N    int
}

func startWriter[T any](t *testing.T, s stream.Sink[T], incarnation msgid.Incarnation) *writer[T] {
	w := s.New().(*writer[T])
	must.Do(t, w.Prepare(taskContext(0, 1, incarnation)))
	t.Cleanup(func() { w.Close() })
	return w
}

func TestWriteWithoutValues(t *testing.T) {
	dir := t.TempDir()
	for name, opts := range map[string][]Option{"parts": nil, "single": {Single()}} {
		w := startWriter(t, Write(format.CSV[wordRow](), filepath.Join(dir, name), opts...), 1)
		must.Get(w.Snapshot())
		must.Do(t, w.Finish(t.Context(), nil))
		for range 2 {
			must.Get(w.Snapshot())
			must.Do(t, w.Commit())
		}
	}
	if got := must.Get(os.ReadFile(filepath.Join(dir, "single"))); string(got) != "Word,N\n" || names(t, dir) != "single" {
		t.Errorf("%q in %s, want only a single file with the header", got, names(t, dir))
	}
}

func TestWriteRefusesALineFeed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	w := startWriter(t, Write(format.Text(), path, Single()), 1)
	if err := w.Write(t.Context(), "a\nb"); !strings.Contains(fmt.Sprint(err), "line feed") || bolt.IsPermanent(err) || bolt.IsOutage(err) {
		t.Errorf("%v, want an error of the value", err)
	}
	must.Do(t, errors.Join(w.Write(t.Context(), "c"), w.Finish(t.Context(), nil)))
	must.Get(w.Snapshot())
	must.Do(t, w.Commit())
	if got := must.Get(os.ReadFile(path)); string(got) != "c\n" {
		t.Errorf("%q", got)
	}
}

type unframed struct{ format.Format[string] }

func (unframed) Binary() {}

func TestWriteRefusesFormats(t *testing.T) {
	refused(t, Write[string](nil, "x"), "the format is nil")
	refused(t, Write(format.CSV[int](), "x"), "want a struct")
	refused(t, Write(format.Text(), "x", JSON()), "leave out files.JSON")
	refused(t, Write[string](unframed{format.Text()}, "x"), "where its records end")
}

// New columns do not go below the old header, and the remedy of the error works.
func TestOpenPartKeepsItsHeader(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "out")
	old := startWriter(t, Write(format.CSV[wordRow](), path, Roll(1000)), 1)
	must.Do(t, old.Write(t.Context(), wordRow{"a", 1}))
	snapshot := must.Get(old.Snapshot())

	changed := Write(format.CSV[struct{ N, Word int }](), path, Roll(1000))
	if err := startWriter(t, changed, 2).Restore(snapshot); !bolt.IsPermanent(err) || !strings.Contains(err.Error(), "without files.Roll") {
		t.Fatal(err)
	}
	old = startWriter(t, Write(format.CSV[wordRow](), path), 3)
	must.Do(t, errors.Join(old.Restore(snapshot), old.Commit()))
	snapshot = must.Get(old.Snapshot())
	must.Do(t, errors.Join(old.Commit(), startWriter(t, changed, 4).Restore(snapshot)))
	if got := must.Get(os.ReadFile(path + ".00000001")); string(got) != "Word,N\na,1\n" {
		t.Errorf("%q", got)
	}
}
