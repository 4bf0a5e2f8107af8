package core

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

const stopWait = 4 * time.Second

// A fakeEnv notes what a core does.
type fakeEnv struct {
	done       []string
	refuses    bool
	heartbeats bool // they are noted too
}

func (f *fakeEnv) note(format string, args ...any) {
	f.done = append(f.done, fmt.Sprintf(format, args...))
}

func (f *fakeEnv) Check(*cluster.Assignment) error {
	if f.refuses {
		return errors.New("no such task")
	}
	return nil
}
func (f *fakeEnv) Apply(a *cluster.Assignment) { f.note("apply %d", a.Revision) }
func (f *fakeEnv) Start(a msgid.Alias)         { f.note("start %s", a.Operator) }
func (f *fakeEnv) Follow(a msgid.Alias)        { f.note("follow %s", a.Operator) }
func (f *fakeEnv) Unfollow(a msgid.Alias)      { f.note("unfollow %s", a.Operator) }
func (f *fakeEnv) Revive(a msgid.Alias)        { f.note("revive %s", a.Operator) }
func (f *fakeEnv) Leave(a msgid.Alias)         { f.note("leave %s", a.Operator) }
func (f *fakeEnv) Left(a msgid.Alias)          { f.note("left %s", a.Operator) }
func (f *fakeEnv) Failed(a msgid.Alias)        { f.note("failed %s", a.Operator) }
func (f *fakeEnv) Stuck(a msgid.Alias)         { f.note("stuck %s", a.Operator) }
func (f *fakeEnv) Settled(revision uint64)     { f.note("settled %d", revision) }
func (f *fakeEnv) Heartbeat() {
	if f.heartbeats {
		f.note("heartbeat")
	}
}

// A site is a core with its surroundings.
type site struct {
	*testing.T
	*Core
	env *fakeEnv
	now time.Time
}

func newSite(t *testing.T) *site {
	f := &fakeEnv{}
	return &site{t, New(f, stopWait), f, time.Date(2026, 11, 21, 8, 0, 0, 0, time.UTC)}
}

func alias(operator string) msgid.Alias { return msgid.Alias{Operator: operator} }

// assign brings an assignment of tasks, and takes a step.
func (s *site) assign(revision uint64, tasks ...string) Outcome {
	s.Helper()
	a := &cluster.Assignment{Revision: revision}
	for _, t := range tasks {
		a.Tasks = append(a.Tasks, alias(t))
	}
	if _, err := s.Assign(a); err != nil {
		s.Fatal(err)
	}
	return s.Step(s.now)
}

// expect compares what was done since it was called last.
func (s *site) expect(want string) {
	s.Helper()
	if got := strings.Join(s.env.done, ", "); got != want {
		s.Errorf("done: %s\nwant: %s", got, want)
	}
	s.env.done = nil
}

func (s *site) over(task string, fenced bool) Outcome {
	s.Over(s.now, alias(task), fenced)
	return s.Step(s.now)
}

// Tasks start when the worker is ready, move with newer assignments, and an assignment is settled when all have moved.
func TestFollows(t *testing.T) {
	s := newSite(t)
	s.assign(3, "a", "b")
	s.expect("apply 3")
	s.Ready()
	s.Step(s.now)
	s.expect("start a, start b, settled 3")
	s.assign(2, "c")
	s.expect("")
	s.assign(5, "b", "c")
	s.expect("apply 5, leave a, start c")
	s.over("a", false)
	s.expect("left a, settled 5")
}

// A task that is wanted again while it leaves starts anew when it has left.
func TestWantedAgain(t *testing.T) {
	s := newSite(t)
	s.Ready()
	s.assign(1, "a")
	s.assign(2)
	s.assign(3, "a")
	s.expect("apply 1, start a, settled 1, apply 2, leave a, apply 3")
	s.over("a", false)
	s.expect("left a, start a, settled 3")
}

// An assignment that names unknown tasks changes nothing.
func TestRefused(t *testing.T) {
	s := newSite(t)
	s.Ready()
	s.assign(1, "a")
	s.env.refuses = true
	if ok, err := s.Assign(&cluster.Assignment{Revision: 2, Tasks: []msgid.Alias{alias("x")}}); ok || err == nil {
		t.Errorf("%v, %v", ok, err)
	}
	s.Step(s.now)
	s.expect("apply 1, start a, settled 1")
	if s.Assignment().Revision != 1 {
		t.Errorf("revision %d is in force", s.Assignment().Revision)
	}
}

// A task that does not end in time is reported once, and the core asks to be called then.
func TestStuck(t *testing.T) {
	s := newSite(t)
	s.Ready()
	s.assign(1, "a")
	if o := s.assign(2); o.Wake.Sub(s.now) != stopWait {
		t.Errorf("it is to be called at %v", o.Wake)
	}
	for range 3 {
		s.now = s.now.Add(stopWait)
		s.Step(s.now)
	}
	s.expect("apply 1, start a, settled 1, apply 2, leave a, stuck a")
}

// A fenced task waits for the assignment that takes it away; without one the worker ends.
func TestFenced(t *testing.T) {
	s := newSite(t)
	s.Ready()
	s.assign(1, "a", "b")
	if o := s.over("a", true); o.Fenced || o.Wake.Sub(s.now) != FencedTimeout {
		t.Errorf("at once: %+v", o)
	}
	s.now = s.now.Add(FencedTimeout - 1)
	if o := s.assign(2, "b"); o.Fenced {
		t.Errorf("though it was taken away: %+v", o)
	}
	s.expect("apply 1, start a, start b, settled 1, apply 2, left a, settled 2")
	s.over("b", true)
	s.now = s.now.Add(FencedTimeout)
	if o := s.Step(s.now); !o.Fenced || o.Task != alias("b") {
		t.Errorf("%+v", o)
	}
}

// A task that has failed for good is reported once, and stays until it is not wanted any more.
func TestFailed(t *testing.T) {
	s := newSite(t)
	s.Ready()
	s.assign(1, "a")
	s.over("a", false)
	s.Step(s.now)
	s.assign(2)
	s.expect("apply 1, start a, settled 1, failed a, apply 2, left a, settled 2")
}

// A worker that is ordered to stop is done when its tasks have ended, ready or not.
func TestStop(t *testing.T) {
	s := newSite(t)
	stop := &cluster.Assignment{Revision: 2, Tasks: []msgid.Alias{alias("a")}, Stop: true}
	if _, err := s.Assign(stop); err != nil || !s.Step(s.now).Done {
		t.Errorf("before it is ready: not done, %v", err)
	}
	s = newSite(t)
	s.Ready()
	s.assign(1, "a")
	if _, err := s.Assign(stop); err != nil || s.Step(s.now).Done {
		t.Errorf("while a task runs: done, %v", err)
	}
	if !s.over("a", false).Done {
		t.Error("when it has ended: not done")
	}
}
