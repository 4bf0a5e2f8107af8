//go:build unix

package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/connect/files/internal/watch"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// linkSite returns a site with the folder "in", and beside it a file that only the job's user should read.
func linkSite(t *testing.T) *dropSite {
	s := &dropSite{T: t, dir: t.TempDir(), tasks: 1}
	s.write("private/own.txt", "secret")
	must.Do(t, os.Mkdir(s.path("in"), 0o777))
	return s
}

func (s *dropSite) link(name, to string) {
	must.Do(s, os.MkdirAll(filepath.Dir(s.path(name)), 0o777))
	must.Do(s, os.Symlink(to, s.path(name)))
}

func (s *dropSite) exists(name string) bool {
	_, err := os.Lstat(s.path(name))
	return err == nil
}

// A warningList keeps the warnings of a source.
type warningList struct {
	reading.Task
	warnings []string
}

func (w *warningList) Warn(what string, cause error) {
	w.warnings = append(w.warnings, fmt.Sprint(what, ": ", cause))
}

// listOnce opens a source as a task does, and returns what it admits and what it warns of in two listings.
func listOnce(t *testing.T, source *WatchSource[string]) (*watch.Folder, []connect.Partition[watch.End], string) {
	t.Helper()
	in := must.Get(source.Settle(0).set.NewInput(bolt.Task{Parallel: 1}))
	f, plain := in.(*watch.Folder)
	if !plain {
		f = in.(watch.TidiedFolder).Folder
	}
	task := &warningList{Task: reading.TaskOf(context.Background())}
	ctx := reading.WithTask(t.Context(), task)
	known := connect.Known[watch.End]{Mine: func(string) bool { return true }}
	must.Get(f.List(ctx, known))
	f.RestTill = time.Time{}
	listing := must.Get(f.List(ctx, known))
	return f, listing.Partitions, strings.Join(task.warnings, "\n")
}

func TestWatchWarnsOfLinksOut(t *testing.T) {
	for name, c := range map[string]struct{ pattern, link, to, remedy string }{
		"directory, link to a file":      {"in", "in/a.txt", "private/own.txt", "FollowLinks"},
		"directory, link to a directory": {"in", "in/shop", "private", "a source of its own"},
		"glob, link to a file":           {"in/*.txt", "in/a.txt", "private/own.txt", "FollowLinks"},
		"glob, link for a wildcard":      {"in/*/*.txt", "in/shop", "private", "a source of its own"},
		"glob, link for a name":          {"in/*/new/*.txt", "in/shop/new", "private", "a source of its own"},
		"link named as the glob":         {"in/*.txt", "in/*.txt", "private", "FollowLinks"},
		"directory named as a glob":      {"in/[1]", "in/[1]/a.txt", "in/beside.txt", "FollowLinks"},
	} {
		t.Run(name, func(t *testing.T) {
			s := linkSite(t)
			if c.to == "in/beside.txt" {
				s.write(c.to, "secret")
			}
			s.link(c.link, s.path(c.to))
			_, admitted, warnings := listOnce(t, Watch(format.Text(), s.path(c.pattern)))
			if len(admitted) > 0 || strings.Count(warnings, c.remedy) != 1 || !strings.Contains(warnings, c.link) {
				t.Errorf("%d files are admitted, with the warnings %q", len(admitted), warnings)
			}
			if c.remedy != "FollowLinks" {
				return
			}
			_, admitted, warnings = listOnce(t, Watch(format.Text(), s.path(c.pattern)).FollowLinks())
			if len(admitted) != 1 || warnings != "" {
				t.Errorf("with FollowLinks %d files are admitted, with the warnings %q", len(admitted), warnings)
			}
		})
	}
}

// await runs the source until it has emitted these records, and no other.
func (s *dropSite) await(records ...string) {
	s.Helper()
	s.want = records
	must.Do(s, s.run(func() bool { return len(s.out.Values()) >= len(records) }))
	if got := s.out.Values(); fmt.Sprint(got) != fmt.Sprint(records) {
		s.Fatalf("got %q, want %q", got, records)
	}
}

func TestWatchGoesOnBesideALinkOut(t *testing.T) {
	s := linkSite(t)
	s.link("in/a.txt", "../private/own.txt")
	s.link("in/shop", "../private")
	s.write("in/b.txt", "honest")
	s.source = Watch(format.Text(), s.path("in/**/*.txt")).Settle(0).Delete()
	s.await("honest")
	must.Do(t, s.run(func() bool { return !s.exists("in/b.txt") }))
	if !s.exists("in/a.txt") || !s.exists("private/own.txt") {
		t.Fatal("the link or its target was deleted")
	}
	s.source.FollowLinks()
	s.h.Restart()
	s.await("honest", "secret")
}

// What an earlier release has read through a link is not forgotten, and so not read again after the declaration.
func TestWatchRemembersWhatItReadThroughALink(t *testing.T) {
	s := linkSite(t)
	s.link("in/a", "../private/own.txt")
	s.source = Watch(format.Text(), s.path("in")).Settle(0).FollowLinks()
	s.source.set.ForgetAfter = 0
	s.await("secret")
	want := []string{"secret"}
	for i, follow := range []bool{false, false, true, true} {
		s.source.set.FollowLinks = follow
		s.h.Restart()
		s.deliver(fmt.Sprint("in/b", i), fmt.Sprint(i))
		want = append(want, fmt.Sprint(i))
		s.await(want...)
	}
}

func TestWatchFollowsLinksWithin(t *testing.T) {
	s := linkSite(t)
	s.write("in/..2027_01/a", "1")
	s.write("in/..2027_01/b", "2")
	s.link("in/..data", "..2027_01")
	s.link("in/a", "..data/a")
	s.link("in/b", s.path("in/..data/b"))
	s.link("in/c", "../in/a")
	s.link("in/.hidden", "../private/own.txt")
	s.link("mounted", "in")
	t.Chdir(s.dir)
	for _, pattern := range []string{"in", "mounted", "mounted/?", s.path("mounted")} {
		f, admitted, warnings := listOnce(t, Watch(format.Text(), pattern))
		if len(admitted) != 2 || warnings != "" {
			t.Errorf("%s: %d files are admitted, with the warnings %q", pattern, len(admitted), warnings)
		}
		for _, p := range admitted {
			must.Do(t, must.Get(f.OpenDelivery(t.Context(), watch.DeliveryOf(p.Name, p.Start))).Close())
		}
	}
}

// The file keeps its inode, time and content, so only the fence can tell.
func TestWatchOpensNoLinkThatWasSwappedIn(t *testing.T) {
	s := linkSite(t)
	s.write("in/shop/a", "1\n2\n")
	f, admitted, _ := listOnce(t, Watch(format.Text(), s.path("in")).Delete())
	s.rename("in/shop", "private/shop")
	s.link("in/shop", "../private/shop")
	p := admitted[0]
	if _, err := f.Open(t.Context(), p.Name, p.Start); err != io.EOF {
		t.Errorf("a file that is not begun: %v, want it given up", err)
	}
	p.Start.File.Read = 2
	if _, err := f.Open(t.Context(), p.Name, p.Start); !errors.Is(err, fsys.ErrOutside) || !bolt.IsPermanent(err) {
		t.Errorf("a file that is begun: %v", err)
	}
	if err := f.TakeAway(s.path("in"), s.path("in/shop/a")); !errors.Is(err, fsys.ErrOutside) {
		t.Errorf("Delete: %v", err)
	}
	f.MoveTo = new(s.path("done"))
	if err := f.TakeAway(s.path("in"), s.path("in/shop/a")); !errors.Is(err, fsys.ErrOutside) {
		t.Errorf("MoveTo: %v", err)
	}
	if !s.exists("private/shop/a") {
		t.Error("the file outside was taken away")
	}
}

func TestNoLinkDivertsAMove(t *testing.T) {
	for _, c := range []struct{ moveTo, link string }{
		{"in/done", "in/done"}, {"in/done", "in/done/shop"}, {"done", "done/shop"},
	} {
		s := linkSite(t)
		s.write("in/shop/a", "1")
		s.link(c.link, s.path("private"))
		f, _, _ := listOnce(t, Watch(format.Text(), s.path("in")).MoveTo(s.path(c.moveTo)))
		err := f.TakeAway(s.path("in"), s.path("in/shop/a"))
		if !strings.Contains(fmt.Sprint(err), "FollowLinks") || len(must.Get(os.ReadDir(s.path("private")))) != 1 {
			t.Errorf("%v: %v", c, err)
		}
		s.remove(c.link)
		must.Do(t, f.TakeAway(s.path("in"), s.path("in/shop/a")))
		if !s.exists(c.moveTo + "/shop/a") {
			t.Errorf("%v: without the link the file is not moved", c)
		}
	}
}

// Read, Lines and Follow follow a link out of its folder only if no other user can have made it.
func TestLinksOutOfSharedFolders(t *testing.T) {
	sources := map[string]func(pattern string, follow bool) stream.Source[string]{
		"Read": func(pattern string, follow bool) stream.Source[string] {
			s := Read(format.Text(), pattern)
			if follow {
				s.FollowLinks()
			}
			return s
		},
		"Follow": func(pattern string, follow bool) stream.Source[string] {
			s := Follow(format.Text(), pattern)
			if follow {
				s.FollowLinks()
			}
			return s
		},
		"Lines": nil,
	}
	for name, c := range map[string]struct {
		pattern, link, to, shared string
		follow, refused           bool
	}{
		"a directory":          {"in", "in/a.log", "private/own.txt", "in", false, true},
		"a glob":               {"in/*.log", "in/a.log", "private/own.txt", "in", false, true},
		"a folder below":       {"in/**/*.log", "in/shop/a.log", "private/own.txt", "in/shop", false, true},
		"FollowLinks":          {"in", "in/a.log", "private/own.txt", "in", true, false},
		"a named path":         {"in/a.log", "in/a.log", "private/own.txt", "in", false, false},
		"as on Kubernetes":     {"in/*.log", "in/a.log", "private/own.txt", "private", false, false},
		"a link that stays in": {"in/*.log", "in/a.log", "in/data/own", "in", false, false},
	} {
		for kind, source := range sources {
			t.Run(kind+", "+name, func(t *testing.T) {
				s, h := linkSite(t), streamtest.New(t)
				s.write(c.to, "secret\n")
				s.link(c.link, s.path(c.to))
				must.Do(t, errors.Join(os.Chmod(s.path("in"), 0o755), os.Chmod(s.path(c.shared), 0o777)))
				var in stream.Stream[string]
				if source != nil {
					in = stream.From(h.Topology(), "in", source(s.path(c.pattern), c.follow))
				} else {
					lines := Lines(s.path(c.pattern))
					if c.follow {
						lines.FollowLinks()
					}
					text := func(l Line) string { return string(l.Text) }
					in = stream.Map(stream.From(h.Topology(), "in", lines), "text", text)
				}
				s.h, s.out = h, streamtest.Out(h, "out", in)
				err := s.run(func() bool { return len(s.out.Values()) > 0 })
				refused := errors.Is(err, fsys.ErrOutside) && strings.Contains(err.Error(), "FollowLinks")
				if refused != c.refused || (len(s.out.Values()) == 0) != c.refused {
					t.Errorf("got %q, and the error %v", s.out.Values(), err)
				}
			})
		}
	}
}

// Whoever can write beside a log could give a link the name of a rotated file.
func TestRotatedNameLeadsOut(t *testing.T) {
	s := linkSite(t)
	s.write("private/own.txt", "secret\n")
	s.write("in/a.log", "1\n")
	must.Do(t, os.Chmod(s.path("in"), 0o777))
	s.h = streamtest.New(t)
	s.out = streamtest.Out(s.h, "out", stream.From(s.h.Topology(), "in", Follow(format.Text(), s.path("in/a.log"))))
	must.Do(t, s.run(func() bool { return len(s.out.Values()) > 0 }))
	s.link("in/a.log.1", s.path("private/own.txt"))
	if err := s.run(func() bool { return len(s.out.Values()) > 1 }); !errors.Is(err, fsys.ErrOutside) {
		t.Errorf("got %q, and the error %v", s.out.Values(), err)
	}
}
