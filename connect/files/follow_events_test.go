package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/follow"
	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
)

// No event tells that a directory above a log was replaced. The source still notices it without the poll for such
// changes, and then has events from the new directory.
func TestDirectoryAboveIsReplaced(t *testing.T) {
	rename := func(s *logSite) { s.rename("app", "app.old") }
	for name, c := range map[string]struct {
		pattern         string
		before, replace func(*logSite)
	}{
		"renamed":               {"app/v/logs/a.log", nil, rename},
		"renamed above a glob":  {"app/v/*/a.log", nil, rename},
		"renamed within a glob": {"*/v/logs/a.log", nil, func(s *logSite) { s.rename("app/v", "app/w") }},
		"a link is repointed": {
			"app/v/*/a.log",
			func(s *logSite) {
				must.Do(s.t, errors.Join(os.Mkdir(s.path("1"), 0o777), os.Mkdir(s.path("2"), 0o777)))
				s.link("1", "app")
			},
			func(s *logSite) { s.link("2", "app") },
		},
	} {
		t.Run(name, func(t *testing.T) {
			const log = "app/v/logs/a.log"
			s := newLogSite(t, format.Text(), c.pattern)
			if !fsys.SendsEvents(s.dir) {
				t.Skip("the file system of the temporary directory sends no events")
			}
			if c.before != nil {
				c.before(s)
			}
			must.Do(t, os.MkdirAll(filepath.Dir(s.path(log)), 0o777))
			in := must.Get(s.source.set.NewInput(bolt.Task{})).(*follow.Input)
			defer in.Close()
			known := connect.Known[follow.End]{Mine: func(string) bool { return true }}
			must.Get(in.List(t.Context(), known))
			if in.Tracker.Events == nil || len(in.Tracker.Events.WatchList()) == 0 {
				t.Skip("the system allows no more watches")
			}
			rests := func() bool {
				in.Tracker.CalmUntil = in.Tracker.CalmUntil.Add(time.Hour)
				_, ok := in.Rests()
				return ok
			}
			until := func(what string, holds func() bool) {
				for end := time.Now().Add(time.Minute); !holds(); time.Sleep(time.Millisecond) {
					if time.Now().After(end) {
						t.Fatal(what)
					}
				}
			}
			settle := func() {
				until("it does not come to rest", func() bool {
					must.Get(in.List(t.Context(), known))
					return rests()
				})
			}
			settle()
			c.replace(s)
			must.Do(t, os.MkdirAll(filepath.Dir(s.path(log)), 0o777))
			until("it rests, though it watches the old directory", func() bool { return !rests() })
			settle()
			s.log(log, 1)
			until("no event comes from the new directory", func() bool { return !rests() })
		})
	}
}

// The writer is not told of a rotation, and goes on in the file after that has been compressed and deleted.
func TestWriterGoesOnInADeletedFile(t *testing.T) {
	t.Parallel()
	for name, rotate := range map[string]func(s *reportSite){
		"at once": func(s *reportSite) {
			s.rename("a.log", "a.log.1")
			s.gzip("a.log.1")
			s.log("a.log", 5)
			s.await(true)
		},
		"after its end": func(s *reportSite) {
			s.rename("a.log", "a.log.1")
			s.log("a.log", 5)
			s.await(true)
			s.gzip("a.log.1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newReportSite(t, "a.log")
			s.log("a.log", 50)
			writer := must.Get(os.OpenFile(s.path("a.log"), os.O_WRONLY|os.O_APPEND, 0))
			defer writer.Close()
			if is, _ := fsys.BeingWritten(fsys.Fence{}, s.path("a.log")); !is {
				t.Skip("the system does not tell whether a file has a writer")
			}
			s.start()
			s.await(true)
			rotate(s)
			s.log("a.log", 1)
			s.await(true)
			if all := s.warned(""); len(all) > 0 {
				t.Errorf("a writer that is idle has caused %q", all)
			}
			must.Get(writer.WriteString("lost\n"))
			s.fails("its writer still appends to it", "SkipLost")
			s.log("a.log", 1)
			s.start()
			s.fails("its writer still appends to it", "SkipLost")
			for _, accepts := range []bool{true, false} { // a loss that was accepted stays so
				s.source.set.SkipLost = accepts
				s.start()
				s.judge()
			}
		})
	}
}

func TestCopyAndTruncateIsSilent(t *testing.T) {
	t.Parallel()
	for _, stopped := range []bool{false, true} {
		for _, unread := range []int{0, 5} {
			t.Run(fmt.Sprint("stopped ", stopped, ", unread ", unread), func(t *testing.T) {
				t.Parallel()
				s := newReportSite(t, "a.log")
				s.log("a.log", 50)
				s.start()
				s.await(true)
				if stopped {
					s.stop()
				}
				if unread > 0 {
					s.log("a.log", unread)
				}
				s.copyTruncate("a.log", "a.log.1")
				s.log("a.log", 5)
				if stopped {
					s.start()
				}
				s.await(true)
				s.judge()
				s.wantSilence()
			})
		}
	}
}
