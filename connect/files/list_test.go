package files

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/connect/files/internal/linesource"
	"github.com/askback/askback/internal/connector/plaintext/savedtest"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

func TestLinksAreReadOnce(t *testing.T) {
	dir := t.TempDir()
	app := put(t, dir, "in/app.log", "a\nb\n")
	put(t, dir, "in/copy.log", "a\nb\n")
	in := func(name string) string { return filepath.Join(dir, "in", name) }
	must.Do(t, errors.Join(os.Symlink("app.log", in("active.log")), os.Symlink("app.log", in("current.log")), os.Link(app, in("hard.log")),
		os.Symlink("in", filepath.Join(dir, "linked"))))
	list := must.Get(Spout(in("*.log"), filepath.Join(dir, "linked")).input.Expand(false))
	var paths []string
	for _, f := range list.Files {
		paths = append(paths, f.Path)
	}
	expect(t, paths, app, in("copy.log"))

	// The same number does not make two contents one file, and a file may grow between the looks at its names.
	grown := put(t, dir, "grown", "a\nb\nc\n")
	other := put(t, dir, "other", "x\ny\n")
	found, sample, err := fsys.Selection{Patterns: []string{app, grown, other}}.ScanFiles(0)
	must.Do(t, err)
	for i := range found {
		found[i].Inode = fsys.Inode{Number: 1}
	}
	if files := fsys.Distinct(found, sample); len(files) != 2 || files[1].Path != other {
		t.Errorf("distinct are %v", files)
	}
}

func TestExclude(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "old") // what lies above a pattern is not matched
	for _, name := range []string{"a.log", "a.tmp", "caf\xe9/b.log", "old/c.log", "x/old/d.log", "x/e.log", "out.sink.0.00000001.1-K7QX2LBA.tmp"} {
		put(t, dir, name, name)
	}
	for _, pattern := range []string{dir, dir + "/**"} {
		expect(t, all(t, opened(t, Spout(pattern).Exclude("old/"), 0, 1)), "a.log", "a.tmp", "caf\xe9/b.log", "x/e.log")
		expect(t, all(t, opened(t, Spout(pattern).Exclude("*.tmp").Exclude("old/*.log").Exclude(dir+"/x"), 0, 1)), "a.log", "caf\xe9/b.log")
	}
	expect(t, all(t, opened(t, Spout(dir+"/a.log", dir+"/gone.log").Exclude("gone.log"), 0, 1)), "a.log")
	if _, _, err := Spout(dir).Exclude("*").Total(); !errors.Is(err, ErrNoFiles) {
		t.Errorf("all excluded: %v", err)
	}
	if _, _, err := Spout(dir).Exclude("[").Total(); err == nil || !strings.Contains(err.Error(), `Exclude("[")`) {
		t.Errorf("no glob: %v", err)
	}

	// It is the way on from a file at which a run has stopped.
	for _, content := range []string{"PK\x03\x04", "b\n" + strings.Repeat("long", 10)} {
		dir := t.TempDir()
		put(t, dir, "a", "a\n")
		put(t, dir, "b", content)
		put(t, dir, "c", "c\n")
		s := opened(t, Spout(dir).MaxLine(9), 0, 1)
		if _, err := rest(t, s); !bolt.IsPermanent(err) {
			t.Fatal(err)
		}
		expect(t, all(t, sought(t, Spout(dir).Exclude("b"), s)), "c")
	}
}

// sought closes a task, and returns its successor.
func sought(t *testing.T, source *Source[spout.Spout], of *rowReader) *rowReader {
	t.Helper()
	at := of.Position(nil)
	must.Do(t, of.Close())
	s := opened(t, source, of.Index, of.Parallel)
	must.Do(t, s.Seek(at))
	return s
}

func numbered(prefix string, n int) []byte {
	var b []byte
	for i := range n {
		b = fmt.Appendf(b, "%s%06d\n", prefix, i)
	}
	return b
}

// A file is replaced while a task runs or is down, before its turn or in the middle of it.
func TestReplacedFile(t *testing.T) {
	const n = 70_000 // three reads
	old := numbered("b", n)
	inMiddle := slices.Clone(old)
	inMiddle[len(old)/3] = 'X'
	for name, replace := range map[string]func(path string){
		"rotated":       func(path string) { must.Do(t, os.Rename(path, path+".1")); put(t, "", path, numbered("x", n+9)) },
		"written anew":  func(path string) { put(t, "", path, numbered("x", n)) },
		"in its middle": func(path string) { put(t, "", path, inMiddle) },
		"shorter":       func(path string) { must.Do(t, os.Truncate(path, 80)) },
		"removed":       func(path string) { must.Do(t, os.Remove(path)) },
	} {
		for _, calls := range []int{1, 3} { // of Next: it is in a.log, or in b.log
			for _, killed := range []bool{false, true} {
				t.Run(fmt.Sprint(name, " ", calls, " ", killed), func(t *testing.T) {
					dir := t.TempDir()
					put(t, dir, "a.log", "a\na\n")
					b := put(t, dir, "b.log", old)
					before := time.Now().Add(-time.Hour)
					must.Do(t, os.Chtimes(b, before, before))
					s := opened(t, lineByLine(dir+"/*.log"), 0, 1)
					var got []string
					for len(got) < calls {
						got = append(got, must.Get(next(t, s))...)
					}
					replace(b)
					var err error
					if killed {
						at := s.Position(nil)
						must.Do(t, s.Close())
						s = opened(t, Spout(dir+"/*.log"), 0, 1)
						err = s.Seek(at)
					}
					defer s.Close()
					if s.Batch = linesource.BatchBytes; err == nil {
						var more []string
						more, err = rest(t, s)
						got = append(got, more...)
					}
					text := strings.Join(got, "\n") + "\n"
					switch whole := "a\na\n" + string(old); {
					case !strings.HasPrefix(whole, text):
						t.Errorf("lines of another file are read, and then: %v", err)
					case err == io.EOF && text == whole && !killed && calls == 3 && name != "in its middle": // it had the file open
					case !errors.Is(err, ErrChanged) || !bolt.IsPermanent(err) || !strings.Contains(err.Error(), b):
						t.Errorf("error %v, want %v and the path", err, ErrChanged)
					}
				})
			}
		}
	}
}

// The mark of a large file covers only its ends. What a task has read of it is checked as well.
func TestReplacedBetweenItsEnds(t *testing.T) {
	content := numbered("a", 5000)
	path := put(t, t.TempDir(), "a", content)
	source := Spout(path)
	found, _, err := source.input.ScanFiles(fsys.MinSample)
	must.Do(t, err)
	list := linesource.NewList([]fsys.File{found[0].File}, fsys.MinSample, false)
	list.Manifest = list.Encode(0)
	source.input.Listed = map[bool]*linesource.FileList{false: list}
	s := opened(t, source, 0, 1)
	defer s.Close()
	must.Get(next(t, s))
	content[2*fsys.MinSample] = 'X'
	put(t, "", path, content)
	seekFails(t, opened(t, Spout(path), 0, 1), s.Position(nil), ErrChanged, path)
}

// A task goes on in a copy of its input, with other inodes and times, from which the files that it has read are gone.
func TestCopiedInput(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "in")
	put(t, dir, "a", "a\n")
	put(t, dir, "b", savedtest.Gzip([]byte("b\nc\n")))
	must.Do(t, os.Link(put(t, dir, "d", "d\n"), filepath.Join(dir, "e")))
	s := opened(t, lineByLine(dir), 0, 1)
	for lines := []string(nil); !slices.Contains(lines, "b"); {
		lines = must.Get(next(t, s))
	}
	must.Do(t, errors.Join(os.Rename(dir, dir+".old"), os.CopyFS(dir, os.DirFS(dir+".old")), os.Remove(filepath.Join(dir, "a"))))
	expect(t, all(t, sought(t, Spout(dir), s)), "c", "d")
}

// many writes files of two lines, with names so long that a manifest has no room for 120 of them.
func many(t *testing.T, dir string, n int) (paths, lines []string) {
	for i := range n {
		paths = append(paths, put(t, dir, fmt.Sprintf("%04d%s", i, strings.Repeat("-", 220)), fmt.Sprintf("%d a\n%d b\n", i, i)))
		lines = append(lines, fmt.Sprint(i, " a"), fmt.Sprint(i, " b"))
	}
	slices.Sort(lines)
	return paths, lines
}

func appendTo(t *testing.T, path, text string) {
	t.Helper()
	put(t, "", path, append(must.Get(os.ReadFile(path)), text...))
}

// Three tasks are killed, files are added and appended to, and each goes on in a process of its own.
func TestTasksKeepTheirList(t *testing.T) {
	inMemory(t)
	for _, tt := range []struct{ files, added int }{{7, 1}, {7, 900}, {150, 3}, {150, 900}} {
		dir := t.TempDir()
		paths, want := many(t, dir, tt.files)
		source := lineByLine(dir)
		var tasks []*rowReader
		var got []string
		for i := range 3 {
			tasks = append(tasks, opened(t, source, i, 3))
			for range 2 * i {
				got = append(got, must.Get(next(t, tasks[i]))...)
			}
		}
		if sketched := tasks[0].List.Manifest[0]&linesource.FlagSketch != 0; sketched != (tt.files > 100) {
			t.Fatalf("%d files have a sketch: %v", tt.files, sketched)
		}
		for _, path := range paths {
			appendTo(t, path, "appended\n")
		}
		later := time.Now().Add(time.Hour)
		for i := range tt.added {
			path := put(t, dir, fmt.Sprintf("%04d+", i), "added\n")
			if i >= 3 { // the others have the time of a file that was moved here
				must.Do(t, os.Chtimes(path, later, later))
			} else {
				must.Do(t, os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0)))
			}
		}
		for _, s := range tasks {
			s = sought(t, Spout(dir), s)
			got = append(got, all(t, sought(t, sourceLike(s.Input), s))...)
		}
		slices.Sort(got)
		expect(t, got, want...)
	}
}

// source returns a source of the same files, in another process.
func sourceLike(in *linesource.Input) *Source[spout.Spout] { return Spout(in.Patterns...) }

// Only one of the tasks had a snapshot when their process was killed.
func TestTaskWithoutSnapshotTakesTheList(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"b", "c", "d", "e"} {
		put(t, dir, name, name)
	}
	first := opened(t, lineByLine(dir), 0, 2)
	expect(t, must.Get(next(t, first)), "b")
	at := first.Position(nil)
	must.Do(t, first.Close())
	put(t, dir, "a", "a")

	restarted := func(source *Source[spout.Spout], index int, run uint64) *rowReader {
		ctx := bolttest.NewContext("lines", index, 2)
		ctx.Who.Incarnation, ctx.Who.Run, ctx.Who.Strategy.Name = 2, run, "backtrack"
		s := newRowReader(source)
		must.Do(t, s.Open(ctx))
		t.Cleanup(func() { must.Do(t, s.Close()) })
		return s
	}
	source := Spout(dir)
	second := restarted(source, 1, 1)
	second.Waited = time.Now().Add(time.Hour)
	if lines, err := next(t, second); err != spout.ErrIdle {
		t.Fatalf("before the other task is restored: %q, %v", lines, err)
	}
	must.Do(t, second.Seek(second.Position(nil))) // a snapshot of this moment binds it to nothing
	first = restarted(source, 0, 0)
	must.Do(t, first.Seek(at))
	anchors(t, second)
	expect(t, slices.Concat(all(t, first), all(t, second)), "d", "c", "e")

	// If it has waited in vain, the other task does not go on with another list.
	source = Spout(dir)
	second = restarted(source, 1, 1)
	second.Waited = time.Now().Add(-linesource.Patience)
	anchors(t, second)
	seekFails(t, restarted(source, 0, 0), at, ErrChanged, "task 1 of the source began with 5 files, and task 0 with 4")
}

func anchors(t *testing.T, s spout.Spout) {
	t.Helper()
	if lines, err := next(t, s); len(lines) > 0 || !errors.Is(err, position.ErrAnchor) || bolt.IsPermanent(err) {
		t.Fatalf("before its list is stored: %q, %v", lines, err)
	}
}

// sources makes each reader in a process of its own.
type sources func() *Source[stream.Reader[Line]]

func (s sources) New() stream.Reader[Line] { return s().New() }

// The source is killed at any step after a line has left it, and the files have grown by then.
func TestListIsStoredBeforeTheFirstLine(t *testing.T) {
	for later, more := 0, true; more; later++ {
		dir := t.TempDir()
		put(t, dir, "b", "b\n")
		put(t, dir, "c", "c\n")
		h, read := streamtest.New(t), false
		lines := stream.From(h.Topology(), "lines", sources(func() *Source[stream.Reader[Line]] { return Lines(dir) }))
		out := streamtest.Out(h, "out", stream.Map(lines, "text", func(l Line) string { read = true; return string(l.Text) }))
		for h.Start(); !read; {
			if !h.Step() {
				h.Advance(time.Millisecond)
			}
		}
		for range later {
			more = h.Step()
		}
		appendTo(t, filepath.Join(dir, "b"), "appended\n")
		put(t, dir, "a", "added\n")
		h.Kill("lines")
		h.Finish()
		expect(t, out.Values(), "b", "c")
	}
}

// Each pass reads the files of the first, although a restored task begins with a position among others.
func TestRepeatKeepsTheList(t *testing.T) {
	dir := t.TempDir()
	put(t, dir, "b", "b\nc\n")
	open := func() spout.Spout {
		s := spout.Repeat(lineByLine(dir), 2).New()
		must.Do(t, s.(spout.Opener).Open(bolttest.NewContext("lines", 0, 1)))
		t.Cleanup(func() { must.Do(t, s.(io.Closer).Close()) })
		return s
	}
	s := open()
	expect(t, must.Get(next(t, s)), "b")
	put(t, dir, "a", "a\n")
	restored := open()
	must.Do(t, restored.Seek(s.Position(nil)))
	expect(t, all(t, restored), "c", "b", "c")
}

func TestLongListChanges(t *testing.T) {
	inMemory(t)
	dir := t.TempDir()
	paths, want := many(t, dir, 150)
	s := opened(t, Spout(dir), 0, 1)
	at := s.Position(nil)
	expect(t, slices.Sorted(slices.Values(all(t, sought(t, Spout(dir).Exclude("0000*"), s)))), want[2:]...)

	put(t, "", paths[70], "70 x\n70 y\n")
	if _, err := rest(t, sought(t, Spout(dir), s)); !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), paths[70]) {
		t.Errorf("a replaced file: %v", err)
	}
	must.Do(t, os.Remove(paths[70]))
	seekFails(t, opened(t, Spout(dir), 0, 1), at, ErrChanged, "of the 150 files that the run began with, 1 are not there")
	for i := range 900 {
		must.Do(t, os.Chtimes(put(t, dir, fmt.Sprint("more", i), ""), time.Unix(1, 0), time.Unix(1, 0)))
	}
	seekFails(t, opened(t, Spout(dir), 0, 1), at, ErrChanged, "more than 300 differ")
}

// inMemory lets t.TempDir be in memory, where there is such a place: thousands of directories take long on a disk.
func inMemory(t *testing.T) {
	if info, err := os.Stat("/dev/shm"); err == nil && info.IsDir() {
		t.Setenv("TMPDIR", "/dev/shm")
	}
}
