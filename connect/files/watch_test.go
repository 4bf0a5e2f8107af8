//go:build unix

package files

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/files/internal/watch"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A dropSite is a drop folder with a source that the test runs step by step.
type dropSite struct {
	*testing.T
	dir    string
	source *WatchSource[string]
	h      *streamtest.Harness
	out    *streamtest.Output[string]
	want   []string
	tasks  int
}

func (s *dropSite) path(name string) string { return filepath.Join(s.dir, name) }
func (s *dropSite) remove(name string)      { must.Do(s, os.RemoveAll(s.path(name))) }
func (s *dropSite) rename(from, to string)  { must.Do(s, os.Rename(s.path(from), s.path(to))) }

func (s *dropSite) write(name, text string) {
	must.Do(s, os.MkdirAll(filepath.Dir(s.path(name)), 0o777))
	must.Do(s, os.WriteFile(s.path(name), []byte(text), 0o666))
}

func (s *dropSite) deliver(name, text string) {
	s.write(".new", text)
	s.rename(".new", name)
}

// run goes on until a condition holds, or the topology fails.
func (s *dropSite) run(until func() bool) error {
	s.Helper()
	if s.h == nil {
		s.h = streamtest.New(s)
		s.out = streamtest.Out(s.h, "out", stream.From(s.h.Topology(), "in", s.source).Parallel(s.tasks))
	}
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); {
		if err := s.h.TryAdvance(time.Second); err != nil || until() {
			return err
		}
	}
	s.Fatalf("the output stays %q, want %q", s.out.Values(), s.want)
	return nil
}

// expect waits for further records, and for that of a file which it adds last.
func (s *dropSite) expect(records ...string) {
	s.Helper()
	probe := fmt.Sprint("probe", len(s.want))
	s.deliver(probe, "-")
	s.want = append(append(s.want, records...), probe+":-")
	must.Do(s, s.run(func() bool { return len(s.out.Values()) >= len(s.want) }))
	if got, want := slices.Sorted(slices.Values(s.out.Values())), slices.Sorted(slices.Values(s.want)); !slices.Equal(got, want) {
		s.Fatalf("got  %q\nwant %q", got, want)
	}
}

func (s *dropSite) fails(with string) {
	s.Helper()
	if err := s.run(func() bool { return false }); !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), with) {
		s.Fatalf("the error is %v, want %q", err, with)
	}
}

func TestWatchNamesAFileByItsPath(t *testing.T) {
	s := &dropSite{T: t, dir: t.TempDir(), tasks: 1}
	s.source = Watch(format.Text(), s.dir).Settle(0)
	whole := compressed(t, []byte("1\n2\n"))
	s.write("a (1).gz", string(whole[:len(whole)-4]))
	err := s.run(func() bool { return false })
	if text := fmt.Sprint(err); !strings.Contains(text, "file "+s.path("a (1).gz")+": ") || strings.Contains(text, "partition") {
		t.Errorf("the error is %v", err)
	}
}

func (s *dropSite) holds(dir string, names ...string) {
	s.Helper()
	must.Do(s, s.run(func() bool {
		var have []string
		for _, path := range must.Get(filepath.Glob(s.path(dir + "/[a-e]*"))) {
			have = append(have, filepath.Base(path))
		}
		return slices.Equal(have, names)
	}))
}

func TestWatch(t *testing.T) {
	old := time.Unix(1_700_000_000, 0)
	for name, story := range map[string]func(s *dropSite){
		"whatever Read reads": func(s *dropSite) {
			s.write("a", "1\n2")
			s.write("sub/b (1).gz", string(compressed(s.T, []byte("3"))))
			s.write("c\xff", "\xff\xfe4\x00")
			s.write("d", "\n\n")
			s.expect("a:1", "a:2", "b (1).gz:3", "c\xff:4")
			s.h.Restart()
			s.expect()
		},
		"temporary names, and empty files": func(s *dropSite) {
			for _, name := range []string{".a.Xq3", "a.TMP", "a.part", "_temporary/0/a", ".git/a", "a~", "x.bak"} {
				s.write(name, "1")
			}
			s.write("b", "")
			s.source.Exclude("*.bak")
			s.expect()
			s.rename("a.part", "a")
			s.write("b", "2")
			s.expect("a:1", "b:2")
		},
		"equal files, and a name that is used again": func(s *dropSite) {
			s.write("a", "1")
			s.write("b", "1")
			s.expect("a:1", "b:1")
			s.deliver("a", "2")
			s.write("b", "3\n4")
			s.expect("a:2", "b:3", "b:4")
			s.deliver("a", "2")
			s.write("b", "1")
			s.expect("a:2", "b:1")
		},
		"the same file and time after a deletion": func(s *dropSite) {
			for range 3 {
				s.write("a", "1")
				must.Do(s, os.Chtimes(s.path("a"), old, old))
				s.expect("a:1")
				s.h.Restart()
				s.expect()
				must.Do(s, os.Rename(s.path("a"), filepath.Join(s.TempDir(), "a")))
				s.expect()
			}
		},
		"renamed, linked and touched": func(s *dropSite) {
			s.write("a", "1")
			must.Do(s, os.Link(s.path("a"), s.path("b")))
			s.expect("a:1")
			s.remove("b")
			s.rename("a", "a.tmp")
			s.expect()
			s.rename("a.tmp", "c")
			must.Do(s, os.Chtimes(s.path("c"), old, old))
			s.h.Restart()
			s.expect()
		},
		"the folder is away, and comes back as a copy": func(s *dropSite) {
			s.source.set.ForgetAfter = 0
			s.write("a", "1")
			s.expect("a:1")
			away := s.dir + "-away"
			must.Do(s, os.Rename(s.dir, away))
			must.Do(s, os.Mkdir(s.dir, 0o777))
			s.expect()
			s.expect()
			s.expect()
			s.write(".new", "1")
			must.Do(s, os.Chtimes(s.path(".new"), old, must.Get(os.Stat(filepath.Join(away, "a"))).ModTime()))
			s.rename(".new", "a")
			s.expect()
		},
		"it grows after it was read": func(s *dropSite) {
			s.write("a", "1\n2")
			s.expect("a:1", "a:2")
			s.write("a", "1\n23\n")
			s.fails("has grown from 3 to 5 bytes")
			s.remove("a")
			s.h.Restart()
			s.expect()
		},
		"Delete, with more files than a task may know": func(s *dropSite) {
			s.source.Delete().Exclude("e").set.Most = 4
			s.source.set.Waiting = 2
			var want []string
			for i := range 20 {
				s.write(fmt.Sprint("a", i), "1")
				want = append(want, fmt.Sprint("a", i, ":1"))
			}
			s.write("e", "1")
			s.expect(want...)
			s.holds(".", "e")
		},
		"MoveTo within the folder": func(s *dropSite) {
			s.source.MoveTo(s.path("moved"))
			for _, text := range []string{"1", "2"} {
				s.write("sub/a", text)
				s.expect("a:" + text)
				s.holds("sub")
			}
			s.holds("moved/sub", "a", "a.1")
			s.expect()
		},
	} {
		for _, tasks := range []int{1, 3} {
			t.Run(fmt.Sprint(name, "/", tasks), func(t *testing.T) {
				t.Parallel()
				s := &dropSite{T: t, dir: filepath.Join(t.TempDir(), "in"), tasks: tasks}
				must.Do(t, os.Mkdir(s.dir, 0o777))
				s.source = Watch(format.Text(), s.dir).Settle(0).Enrich(func(v *string, at Origin) { *v = filepath.Base(at.File) + ":" + *v })
				story(s)
			})
		}
	}
}

// listNew lists a folder, and returns the partitions that are new.
func listNew(t *testing.T, f *watch.Folder, known map[string]watch.End) (fresh []connect.Partition[watch.End], err error) {
	t.Helper()
	ended := map[string]bool{}
	for name, at := range known {
		ended[name] = watch.IsFinished(at)
	}
	l, err := f.List(t.Context(), connect.Known[watch.End]{Positions: maps.Clone(known), Ended: ended, Mine: func(string) bool { return true }})
	for _, p := range l.Partitions {
		if _, is := known[p.Name]; !is {
			fresh, known[p.Name] = append(fresh, p), p.Start
		}
	}
	return fresh, err
}

func TestWatchBeforeReading(t *testing.T) {
	s := &dropSite{T: t, dir: t.TempDir()}
	source := Watch(format.Text(), s.path("*.txt")).Settle(time.Hour)
	f, known := must.Get(source.set.NewInput(bolt.Task{})).(*watch.Folder), map[string]watch.End{}
	for i, name := range []string{"c.txt", "b.txt", "a.txt", "slow.txt", "other.csv"} {
		s.write(name, name)
		must.Do(t, os.Chtimes(s.path(name), time.Time{}, time.Unix(int64(1000+i), 0)))
	}
	if fresh := must.Get(listNew(t, f, known)); len(fresh) > 0 {
		t.Fatalf("an old time of modification has settled %v", fresh)
	}
	for _, seen := range f.Seen {
		seen.Since = seen.Since.Add(-time.Hour)
	}
	s.write("slow.txt", "slow.txt and more")
	fresh := must.Get(listNew(t, f, known))
	if len(fresh) != 3 || !strings.HasPrefix(fresh[0].Name, s.path("c.txt")) || !strings.HasPrefix(fresh[2].Name, s.path("a.txt")) {
		t.Fatalf("the listing is %v, want c, b and a", fresh)
	}
	open := func(i int) error {
		r, err := f.Open(t.Context(), fresh[i].Name, fresh[i].Start)
		if err == nil {
			must.Do(t, r.(io.Closer).Close())
		}
		return err
	}

	s.rename("c.txt", "renamed.txt")
	must.Do(t, open(0))
	s.write("b.txt", "b.txt has grown")
	if err := open(1); err != io.EOF {
		t.Errorf("a file that has grown before its turn: %v, want its end, so that it is found anew", err)
	}
	s.remove("a.txt")
	if err := open(2); !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), "a.txt was removed") {
		t.Errorf("the error is %v", err)
	}
	source.SkipLost()
	if err := open(2); err != io.EOF {
		t.Errorf("with SkipLost the error is %v", err)
	}

	source.Settle(0).set.Most = 3
	if fresh := must.Get(listNew(t, f, known)); len(fresh) > 0 {
		t.Errorf("at the limit %v are new", fresh)
	}
	source.set.Remove = true // such a task folds no files, and so cannot make room by itself
	tidy := must.Get(source.set.NewInput(bolt.Task{})).(watch.TidiedFolder).Folder
	if _, err := listNew(t, tidy, known); !bolt.IsOutage(err) || !strings.Contains(err.Error(), "slow.txt waits") {
		t.Errorf("at the limit the error is %v", err)
	}
	must.Do(t, os.Rename(s.dir, s.dir+"-away"))
	for _, what := range []string{"a missing folder", "an empty mount point"} {
		if err := open(0); !bolt.IsOutage(err) {
			t.Errorf("%s: the error is %v, want an outage", what, err)
		}
		must.Do(t, os.MkdirAll(s.dir, 0o777))
	}
}

// The folder is emptied while the source is killed. No file may go that a restored task needs.
func TestWatchDeletesWithKills(t *testing.T) {
	suite.System(t)
	r := newEndlessRun(t)
	r.declare = func(top *stream.Topology) stream.Stream[string] {
		return stream.From(top, "in", Watch(format.Text(), r.dir).Settle(0).Delete()).Parallel(2).LogAhead(false)
	}
	kill := r.startWithKills()
	for round := range 4 {
		var want []string
		for i := range 10 {
			name := fmt.Sprint(round, "-", i)
			want = append(want, name+" 1", name+" 2")
			r.add(".new", name+" 1\n"+name+" 2")
			must.Do(t, os.Rename(r.path(".new"), r.path(name)))
		}
		r.await(want...)
		kill()
	}
	r.until("the folder is empty", func() bool { return len(must.Get(os.ReadDir(r.dir))) == 0 })
	kill()
	r.add("last", "last")
	r.await("last")
}

func TestWatchConformance(t *testing.T) {
	suite.System(t)
	t.Parallel()
	connecttest.Source[string]{
		New: func(t *testing.T) connecttest.Outside {
			s, n := &dropSite{T: t, dir: t.TempDir()}, 0
			add := func(_ int, records []string) {
				n++
				s.deliver(fmt.Sprintf("%06d", n), `"`+strings.Join(records, "\"\n\"")+`"`)
			}
			return connecttest.Outside{Address: s.dir, Append: add, AppendBad: func(int) { n++; s.deliver(fmt.Sprint("bad", n), "7") }}
		},
		Open: func(_ *testing.T, dir string) stream.Source[string] {
			return Watch(format.JSON[string](), dir).Settle(0)
		},
		Text: func(r string) string { return r },
		Live: true,
	}.Test(t)
}

// The last entry of a file comes with its end, and is not joined to a later file of the same name.
func TestWatchedLogs(t *testing.T) {
	s, h := &dropSite{T: t, dir: t.TempDir()}, streamtest.New(t)
	entries := JoinLog(stream.From(h.Topology(), "in", Watch(PlainLog(), s.dir).Settle(0)), "entries", Traces())
	out := streamtest.Out(h, "out", stream.Map(entries, "text", func(e LogEntry) string { return e.Text }))
	s.h, s.out = h, out
	for _, text := range []string{"a\n b", " c\n d"} {
		s.deliver("a.log", text)
		s.want = append(s.want, text)
		must.Do(t, s.run(func() bool { return slices.Equal(out.Values(), s.want) }))
	}
}

func TestWatchRefusesItsOwnOutput(t *testing.T) {
	r := newEndlessRun(t)
	r.sink = Sink[string](r.path("out"))
	r.declare = func(top *stream.Topology) stream.Stream[string] {
		return stream.From(top, "in", Watch(format.Text(), r.dir).Settle(0))
	}
	r.add("a", "1")
	r.start()
	if err := r.ended(); err == nil || !strings.Contains(err.Error(), "is output of the topology's own sink") {
		t.Errorf("the error is %v", err)
	}
}

func TestWatchGetsPastADamagedFile(t *testing.T) {
	s := &dropSite{T: t, dir: t.TempDir()}
	s.write("a", "PK\x03\x04")
	source := Watch(format.Text(), s.dir).Settle(0)
	f := must.Get(source.set.NewInput(bolt.Task{})).(*watch.Folder)
	p := must.Get(listNew(t, f, map[string]watch.End{}))[0]
	if _, err := f.Open(t.Context(), p.Name, p.Start); !bolt.IsPermanent(err) || !strings.Contains(err.Error(), "move it out of the folder") {
		t.Errorf("the error is %v", err)
	}
	s.remove("a")
	if _, err := f.Open(t.Context(), p.Name, p.Start); !strings.Contains(fmt.Sprint(err), "is read whole") {
		t.Errorf("the error is %v", err)
	}
	source.SkipLost()
	if _, err := f.Open(t.Context(), p.Name, p.Start); err != io.EOF {
		t.Errorf("with SkipLost the error is %v", err)
	}
}
