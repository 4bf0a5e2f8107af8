//go:build unix

package files

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files/internal/follow"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/testkit/must"
)

// A steppedSite is a logSite whose tasks run only when the test calls them.
type steppedSite struct {
	*logSite
	h *history
}

func newSteppedSite(t *testing.T, tasks int) *steppedSite {
	s := &steppedSite{logSite: newLogSite(t, format.Text(), "**/*.log")}
	s.source.Grace(time.Nanosecond).set.Poll = true
	s.h = &history{t: t, ctx: t.Context(), root: s.dir, source: s.source, lossy: true}
	for range tasks {
		s.h.tasks = append(s.h.tasks, &modelTask{Task: reading.TaskOf(t.Context()), of: s.h})
	}
	t.Cleanup(s.h.kill)
	return s
}

// write adds more lines than a batch has, so that files which are read side by side mix.
func (s *steppedSite) write(names ...string) {
	for _, name := range names {
		s.log(name, 10_000)
		must.Do(s.t, os.Chtimes(s.path(name), time.Time{}, time.Now())) // the kernel's clock is coarse
	}
}

// step calls each task so many times, and reports whether one had news.
func (s *steppedSite) step(times int) (news bool) {
	s.h.start()
	for range times {
		for i := range s.h.tasks {
			news = s.h.poll(i, true) || news
			s.h.snapshot(i)
		}
	}
	return news
}

func (s *steppedSite) settle() {
	for s.step(8) {
	}
}

// lose has the source read a.log, and see that it is deleted.
func (s *steppedSite) lose() {
	s.write("a.log")
	s.settle()
	s.remove("a.log")
	s.settle()
}

// A pattern matches the rotated files, and nothing shows that they are no logs of other writers.
func TestNumberedFilesKeepTheOrder(t *testing.T) {
	for name, story := range map[string]func(s *steppedSite){
		"one is seen while the log is absent": func(s *steppedSite) {
			s.lose()
			s.write("a-1.log")
			s.step(2)
			s.write("a.log")
		},
		"several are, and the job is killed": func(s *steppedSite) {
			s.lose()
			s.write("a-9.log", "a-10.log", "2026-01/a-01-31-2026-1.log")
			s.step(2)
			s.h.kill()
			s.write("a.log")
		},
		"the number of tasks changes": func(s *steppedSite) {
			s.lose()
			s.write("a-1.log", "a-2.log")
			s.step(2)
			s.h.rescale(2, false)
			s.write("a.log")
		},
		"a name is used again": func(s *steppedSite) {
			s.lose()
			s.write("a-1.log", "a-2.log")
			s.settle()
			s.write("a-3.log")
			s.step(2)
			s.remove("a-1.log")
			s.write("a-1.log")
			s.step(2)
			s.write("a.log")
		},
		"they are there at the first start": func(s *steppedSite) {
			s.write("a-1.log", "a-2.log", "a.log")
		},
		"the log is empty at the first start": func(s *steppedSite) {
			s.write("a-1.log", "a-2.log")
			s.add("a.log", "")
			s.step(3)
			s.write("a.log")
		},
		"the log is first seen after its rotated file": func(s *steppedSite) {
			s.settle()
			s.write("a-1.log")
			s.step(2)
			s.write("a.log")
		},
	} {
		for _, tasks := range []int{1, 3} {
			t.Run(fmt.Sprint(name, ", ", tasks), func(t *testing.T) {
				t.Parallel()
				s := newSteppedSite(t, tasks)
				story(s)
				if s.settle(); !slices.Equal(s.h.out, s.want) {
					t.Errorf("%d lines of %d, in order: %v\n%q", len(s.h.out), len(s.want), slices.IsSorted(s.h.out), s.h.said())
				}
			})
		}
	}
}

func TestNumberedFilesThatWereBegunApartAreRead(t *testing.T) {
	t.Parallel()
	s := newSteppedSite(t, 3)
	s.write("a-1.log", "a-2.log")
	s.step(3)
	s.write("a.log")
	if s.settle(); !slices.Equal(slices.Sorted(slices.Values(s.h.out)), slices.Sorted(slices.Values(s.want))) {
		t.Errorf("%d lines of %d", len(s.h.out), len(s.want))
	}
}

// They are other writers' logs after all. None waits until another is quiet, and no line is cut.
func TestNumberedWritersGoOn(t *testing.T) {
	t.Parallel()
	s := newSteppedSite(t, 3)
	s.lose()
	s.h.kill()
	s.source.Grace(time.Hour)
	names := []string{"a-1.log", "a-2.log", "a-3.log"}
	for round := range 3 {
		for _, name := range names {
			if round > 0 {
				s.add(name, "lf\n")
				s.expect("half")
			}
			s.add(name, s.next(3)+"ha")
		}
		s.settle()
		if got := slices.Sorted(slices.Values(s.h.out)); !slices.Equal(got, slices.Sorted(slices.Values(s.want))) {
			t.Fatalf("round %d: %d lines of %d", round, len(got), len(s.want))
		}
	}
	if said := s.h.said(); len(said) > 0 {
		t.Errorf("it says %q", said)
	}
}

// A reader that has caught up sleeps, and a wake that has come before its last Read is spent.
func TestReaderLooksBeforeItSleeps(t *testing.T) {
	t.Parallel()
	s := newSteppedSite(t, 1)
	s.log("a.log", 1)
	for len(s.h.out) == 0 && !t.Failed() {
		s.step(1)
	}
	s.log("a.log", 1)
	if s.step(1); !slices.Equal(s.h.out, s.want) {
		t.Errorf("got %q", s.h.out)
	}
}

// Else its reader would take it for deleted, and fail in spite of SkipChanged.
func TestChangedFileIsListedBeforeItsReaderAsks(t *testing.T) {
	t.Parallel()
	s := newLogSite(t, format.Text(), "a.log")
	s.source.SkipChanged()
	kept := s.next(100)
	s.add("a.log", kept+s.next(1))
	in := must.Get(s.source.set.NewInput(bolt.Task{})).(*follow.Input)
	defer in.Close()
	p := must.Get(in.List(t.Context(), firstListing)).Partitions[0]
	must.Do(t, os.Truncate(s.path("a.log"), int64(len(kept))))
	known := connect.Known[follow.End]{Mine: firstListing.Mine, Positions: map[string]follow.End{p.Name: p.Start}}
	if listed := must.Get(in.List(t.Context(), known)).Partitions; len(listed) != 2 {
		t.Fatalf("%d partitions", len(listed))
	}
	if h := must.Get(in.Tracker.Locate(t.Context(), in.Generation(p.Name, p.Start, false))); !strings.HasSuffix(h.Changed, "a.log") {
		t.Errorf("the changed file is %q", h.Changed)
	}
}
