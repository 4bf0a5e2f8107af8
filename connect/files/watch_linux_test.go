package files

import (
	"errors"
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
)

// warningsOfListing lists a folder of which nothing is known.
func warningsOfListing(t *testing.T, f *watch.Folder, mine bool) string {
	task := &warnedTask{Task: reading.TaskOf(t.Context())}
	must.Get(f.List(reading.WithTask(t.Context(), task), connect.Known[watch.End]{Mine: func(string) bool { return mine }}))
	return task.text
}

func errorOfListing(t *testing.T, f *watch.Folder, mine bool) error {
	_, err := f.List(t.Context(), connect.Known[watch.End]{Mine: func(string) bool { return mine }})
	return err
}

func TestWatchWaitsForTheWriter(t *testing.T) {
	s := &dropSite{T: t, dir: t.TempDir(), tasks: 1}
	s.source = Watch(format.Text(), s.dir).Settle(0).Delete().Enrich(func(v *string, at Origin) { *v = at.File[len(s.dir)+1:] + ":" + *v })
	s.source.set.ForgetAfter = 0
	writer := must.Get(os.Create(s.path("a")))
	defer writer.Close()
	if _, known := fsys.BeingWritten(fsys.Fence{}, s.path("a")); !known {
		t.Skip("the file system has no leases")
	}
	must.Get(writer.WriteString("1\n2"))
	f := must.Get(s.source.set.NewInput(bolt.Task{})).(watch.TidiedFolder).Folder
	if got := warningsOfListing(t, f, true) + warningsOfListing(t, f, true); strings.Count(got, "has it open for writing") != 1 {
		t.Errorf("the warnings are %q", got)
	}
	s.expect()
	s.expect()
	must.Get(writer.WriteString("3\n"))
	must.Do(t, writer.Close())
	s.expect("a:1", "a:23")
	s.holds(".")
}

func TestWatchFailsForAWriterThatGoesOn(t *testing.T) {
	s := &dropSite{T: t, dir: t.TempDir()}
	f := must.Get(Watch(format.Text(), s.dir).Delete().set.NewInput(bolt.Task{})).(watch.TidiedFolder)
	defer f.Close()
	writer := must.Get(os.Create(s.path("a")))
	defer writer.Close()
	seen := &watch.Sighting{Path: s.path("a")}
	seen.File, seen.Since, f.Taken = must.Get(fsys.Open(seen.Path)), time.Now(), []*watch.Sighting{seen} // as hold does without a lease
	must.Do(t, f.TakeAway(s.dir, seen.Path))
	if got := warningsOfListing(t, f.Folder, true); got != "" {
		t.Errorf("before it grows: %q", got)
	}
	must.Get(writer.WriteString("more"))
	err := errorOfListing(t, f.Folder, true)
	if !errors.Is(err, ErrChanged) || !strings.Contains(err.Error(), "what follows byte 0") || len(f.Taken) > 0 {
		t.Errorf("the error is %v, and %d files are held", err, len(f.Taken))
	}
	f.Fence = fsys.Fence{}
	if f.Hold(&watch.Sighting{Path: os.DevNull}); len(f.Taken) != 1 || f.Taken[0].File == nil {
		t.Error("a file that takes no lease is not held")
	}
}

// A file that has settled is delivered, also while it waits for room.
func TestWatchFailsForAFileThatLeavesUnread(t *testing.T) {
	for name, c := range map[string]struct {
		change                  func(s *dropSite)
		settle                  time.Duration
		others, skipLost, fails bool
	}{
		"removed":        {change: func(s *dropSite) { s.remove("b") }, fails: true},
		"replaced":       {change: func(s *dropSite) { s.deliver("b", "12") }, fails: true},
		"renamed":        {change: func(s *dropSite) { s.rename("b", "c") }},
		"grown":          {change: func(s *dropSite) { s.write("b", "12") }},
		"not settled":    {change: func(s *dropSite) { s.remove("b") }, settle: time.Hour},
		"another task's": {change: func(s *dropSite) { s.remove("b") }, others: true},
		"SkipLost":       {change: func(s *dropSite) { s.remove("b") }, skipLost: true},
	} {
		s := &dropSite{T: t, dir: t.TempDir()}
		source := Watch(format.Text(), s.dir).Settle(c.settle)
		source.set.Waiting, source.set.SkipLost = 1, c.skipLost
		f := must.Get(source.set.NewInput(bolt.Task{})).(*watch.Folder)
		s.backdate("a", time.Hour)
		s.write("b", "1")
		must.Do(t, errorOfListing(t, f, !c.others))
		c.change(s)
		if err := errorOfListing(t, f, !c.others); errors.Is(err, ErrChanged) != c.fails || (err != nil) != c.fails {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}

// No later listing shows the loss, so the position must.
func TestWatchFailsAgainForAFileThatHasLeft(t *testing.T) {
	s := &dropSite{T: t, dir: t.TempDir(), tasks: 1}
	s.source = Watch(format.Text(), s.dir).Settle(0).Enrich(func(v *string, at Origin) {
		*v = filepath.Base(at.File) + ":" + *v
		s.remove("b")
	})
	s.source.set.Waiting = 1
	s.write("a", "1")
	must.Do(t, os.Chtimes(s.path("a"), time.Time{}, time.Now().Add(-time.Hour)))
	s.write("b", "2")
	for range 3 {
		s.fails("b was removed or replaced before its turn")
		s.h.Restart()
	}
	s.source.SkipLost()
	s.expect("a:1")
	s.source.set.SkipLost = false
	s.h.Restart()
	s.expect()
}
