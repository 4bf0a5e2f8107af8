package files

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/status/facts"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

type warnedTask struct {
	reading.Task
	text string
}

func (w *warnedTask) Warn(what string, cause error) { w.text += what + ": " + cause.Error() }

type linesContext struct {
	bolt.Context
	task bolt.Task
}

func (c linesContext) Task() bolt.Task { return c.task }

// awaitNextTime waits until a write would give a file a later time than it has.
func awaitNextTime(t *testing.T, path string) {
	for probe := t.TempDir(); ; {
		now := must.Get(os.Stat(put(t, probe, "probe", "x")))
		if now.ModTime().After(must.Get(os.Stat(path)).ModTime()) {
			return
		}
	}
}

func TestLinesFailsForChanges(t *testing.T) {
	const size = fsys.MaxSample + 1<<20
	write := func(at int64) func(string) {
		return func(path string) {
			f := must.Get(os.OpenFile(path, os.O_WRONLY, 0))
			must.Get(f.WriteAt([]byte("y"), at))
			must.Do(t, f.Close())
		}
	}
	for name, c := range map[string]struct {
		change func(path string)
		after  int // calls
		want   string
	}{
		"the middle, before it is begun": {write(size / 2), 0, "has a new time and the same length"},
		"the middle, while it is read":   {write(size / 2), 3, "has a new time and the same length"},
		"growth":                         {write(size), 3, ""},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "a")
		must.Do(t, os.WriteFile(path, []byte(strings.Repeat(strings.Repeat("x", 1023)+"\n", size/1024)), 0o666))
		awaitNextTime(t, path)
		ctx, r := t.Context(), Lines(dir).New().(*lineReader)
		must.Do(t, r.Open(linesContext{task: bolt.Task{Parallel: 2, Strategy: bolt.Strategy{InCluster: true}}}))
		var err error
		for n := 0; err == nil; n++ {
			if n == c.after {
				c.change(path)
			}
			err = r.Next(ctx, func(Line) {})
		}
		must.Do(t, r.Close())
		if (err == io.EOF) != (c.want == "") || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: the error is %v, want %q", name, err, c.want)
		}
	}
}

// The tasks of a cluster list the files by themselves. The first has ended before the second begins.
func TestLinesStatesItsNames(t *testing.T) {
	for name, c := range map[string]struct {
		early, late string // a file that is written between the starts of the tasks, or after both
		tasks       int    // that go on from a savepoint; 0: there is none
		exclude     string // of those
		fails       bool
	}{
		"no change":                     {},
		"a longer file":                 {early: "c"},
		"a file after the start":        {late: "a"},
		"other lists":                   {early: "a", fails: true},
		"other lists, from a savepoint": {early: "a", tasks: 2, fails: true},
		"equal lists, from a savepoint": {late: "a", tasks: 2},
		"a new Exclude":                 {late: "a", tasks: 2, exclude: "b"},
		"a rescale":                     {late: "a", tasks: 3, exclude: "b"},
	} {
		dir := t.TempDir()
		put(t, dir, "b", "b\n")
		put(t, dir, "c", "c\n")
		var nimbus facts.Comparison
		run := func(index, tasks int, source *Source[stream.Reader[Line]], from [][]byte) (left []byte) {
			r := source.New().(*lineReader)
			defer r.Close()
			who := bolt.Task{Alias: msgid.Alias{Index: index}, Parallel: tasks}
			must.Do(t, r.Open(linesContext{task: who}))
			if from != nil {
				must.Do(t, r.Enter(from, false))
			}
			var stated facts.Set
			var err error
			for err == nil {
				err = r.Next(facts.NewContext(t.Context(), &stated), func(Line) {})
			}
			if err != io.EOF || len(stated.All()) != 1 {
				t.Fatalf("%s: %v, with the facts %v", name, err, stated.All())
			}
			nimbus.Add(who.Alias, stated.All())
			return must.Get(r.Leave())
		}
		left := [][]byte{run(0, 2, Lines(dir), nil)}
		if c.early != "" {
			put(t, dir, c.early, "c\nmore\n")
		}
		left = append(left, run(1, 2, Lines(dir), nil))
		if c.late != "" {
			put(t, dir, c.late, "a\n")
		}
		if c.tasks > 0 {
			nimbus = facts.Comparison{}
		}
		for i := range c.tasks {
			run(i, c.tasks, Lines(dir).Exclude(cmp.Or(c.exclude, "none")), left)
		}
		if (nimbus.Failure != "") != c.fails {
			t.Errorf("%s: the failure is %q", name, nimbus.Failure)
		}
	}
}

// The list of a restored task has no times, and the task still notices an edit of a file that it has not begun.
func TestRestoredLinesFailsForAnEdit(t *testing.T) {
	const size = fsys.MaxSample + 1<<20
	for _, change := range []string{"none", "edited", "edited, with its time back", "copied"} {
		dir := t.TempDir()
		put(t, dir, "a", "1\n2\n")
		text := bytes.Repeat([]byte(strings.Repeat("x", 1023)+"\n"), size/1024)
		path := put(t, dir, "b", text)
		listed := must.Get(fsys.StatFile(path))
		awaitNextTime(t, path)
		first := opened(t, lineByLine(dir), 0, 1)
		must.Get(next(t, first))
		at := first.Position(nil)
		must.Do(t, first.Close())
		switch {
		case change == "copied" && listed.Born != 0:
			must.Do(t, os.Rename(put(t, dir, "copy", text), path))
		case strings.HasPrefix(change, "edited"):
			text[size/2] = 'y'
			put(t, dir, "b", text)
		}
		if strings.HasSuffix(change, "back") {
			must.Do(t, os.Chtimes(path, time.Time{}, time.Unix(0, listed.Modified)))
		}
		r := Lines(dir).New().(*lineReader)
		err := errors.Join(r.Open(linesContext{}), r.Seek(at))
		for err == nil {
			err = r.Next(t.Context(), func(Line) {})
		}
		must.Do(t, r.Close())
		remedy := "touch -m -d " + time.Unix(0, listed.Modified).UTC().Format(time.RFC3339Nano)
		if fails := change == "edited"; fails && !strings.Contains(err.Error(), remedy) || !fails && err != io.EOF {
			t.Errorf("%s: the error is %v", change, err)
		}
	}
}

// A line that was read is edited, and the file gets its time back. A change of the mode alone is no fault.
func TestEditKeepsTheTime(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no time of change")
	}
	const size, place = 20 << 20, 5 << 20 // behind what the mark covers, and more is read than a restore reads again
	text := bytes.Repeat([]byte(strings.Repeat("x", 1023)+"\n"), size/1024)
	for _, c := range []struct{ edited, restored bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		path := put(t, t.TempDir(), "a", text)
		must.Do(t, os.Chtimes(path, time.Time{}, time.Unix(1000, 0)))
		r := opened(t, Spout(path), 0, 1)
		for r.Lines.Offset() < 17<<20 {
			must.Get(next(t, r))
		}
		if c.edited {
			f := must.Get(os.OpenFile(path, os.O_WRONLY, 0))
			must.Get(f.WriteAt([]byte("y"), place))
			must.Do(t, errors.Join(f.Close(), os.Chtimes(path, time.Time{}, time.Unix(1000, 0))))
		}
		must.Do(t, os.Chmod(path, 0o400))
		var err error
		if c.restored {
			at := r.Position(nil)
			must.Do(t, r.Close())
			r = opened(t, Spout(path), 0, 1)
			err = r.Seek(at)
		}
		if err == nil {
			_, err = rest(t, r)
		}
		must.Do(t, r.Close())
		if c.edited && !errors.Is(err, ErrChanged) || !c.edited && err != io.EOF {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
