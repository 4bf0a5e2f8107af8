package core

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/msgid"
)

// present is a program of this runtime.
var present = cluster.Spec{Runtime: cluster.Runtime}

func TestWants(t *testing.T) {
	tasks := []msgid.Alias{{Operator: "a"}}
	r := &cluster.Record{Instance: "words-aaaaaaaa", Status: cluster.Active, Spec: present, Placement: []cluster.Placement{
		{Supervisor: "me", Slot: 0, Tasks: tasks}, {Supervisor: "you", Slot: 0, Tasks: tasks}, {Supervisor: "me", Slot: 3, Tasks: tasks},
		{Supervisor: "me", Slot: -1, Tasks: tasks},
	}}
	slots := func(c *cluster.Change) (all []int) {
		for s := range maps.Keys(DesiredBy(c, "me")) {
			all = append(all, s.Number)
		}
		slices.Sort(all)
		return all
	}
	for status, want := range map[cluster.Status][]int{
		cluster.Active: {0, 3}, cluster.Inactive: {0, 3}, cluster.Killing: {0, 3}, cluster.Failed: {0, 3}, cluster.Completed: nil,
	} {
		r.Status = status
		if got := slots(&cluster.Change{Record: r, Revision: 1}); !slices.Equal(got, want) {
			t.Errorf("%s: slots %v, want %v", status, got, want)
		}
		for _, w := range DesiredBy(&cluster.Change{Record: r, Revision: 1}, "me") {
			if o := w.Assignment(nil); o.Active != (status == cluster.Active) || o.Revision != 1 {
				t.Errorf("%s: order %+v", status, o)
			}
		}
	}
	if got := slots(&cluster.Change{Name: "words"}); got != nil {
		t.Errorf("a removed record wants %v", got)
	}
	old := *r
	old.Status, old.Spec.Runtime = cluster.Active, ""
	if got := slots(&cluster.Change{Record: &old}); got != nil {
		t.Errorf("a program of another runtime wants %v", got)
	}
	r.Instance = "../x"
	if got := slots(&cluster.Change{Record: r}); got != nil {
		t.Errorf("a record of instance %s wants %v", r.Instance, got)
	}
}

// The supervisor's own lateness is not taken for a worker's silence.
func TestPulse(t *testing.T) {
	p, at := Pulse{}, time.Now()
	if _, steady := p.Steady(at); steady {
		t.Error("steady before the first beat")
	}
	first := at
	for range 10 {
		if p.Answered(at) {
			t.Error("it reports a punctual answer as late")
		}
		at = at.Add(cluster.HeartbeatEvery)
	}
	if since, steady := p.Steady(at); !steady || !since.Equal(first) {
		t.Errorf("since %v, %v", since.Sub(first), steady)
	}
	at = at.Add(5 * time.Second) // it was stopped
	if _, steady := p.Steady(at); steady {
		t.Error("steady after a pause")
	}
	if !p.Answered(at) {
		t.Error("it does not report that it was late")
	}
	if since, steady := p.Steady(at); !steady || !since.Equal(at) {
		t.Error("heartbeats from before the pause count")
	}
}

func TestHangs(t *testing.T) {
	const detection = 3 * time.Second
	began := time.Now()
	for _, test := range []struct {
		name               string
		heard, from, after time.Duration // since it began; heard 0 is never
		stopped            bool
		want               string
	}{
		{"beats", 60 * time.Second, 0, 61 * time.Second, false, ""},
		{"stopped", 60 * time.Second, 0, 63 * time.Second, true, "it was stopped and silent for 3s, and was killed"},
		{"perhaps it looks for a server", 60 * time.Second, 0, 66 * time.Second, false, ""},
		{"runs, and is silent", 60 * time.Second, 0, 67 * time.Second, false, "it was silent for 7s, and was killed"},
		{"the supervisor was late itself", 60 * time.Second, 65 * time.Second, 67 * time.Second, true, ""},
		{"and then not", 60 * time.Second, 65 * time.Second, 68 * time.Second, true, "it was stopped and silent for 3s, and was killed"},
		{"has just begun", 0, 0, 9 * time.Second, true, ""},
		{"never begins", 0, 0, 10 * time.Second, false, "it was silent for 10s, and was killed"},
	} {
		r := &Run{Since: began}
		if test.heard > 0 {
			r.lastHeartbeat = began.Add(test.heard)
		}
		got := r.hungReason(began.Add(test.after), began.Add(test.from), detection, func() bool { return test.stopped })
		if got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

// A process that ended for good blocks starts up to the order that it followed, and no newer one, which may cure it.
func TestRevisionAtMost(t *testing.T) {
	newest := &Desired{Revision: 9}
	for _, c := range []struct {
		run     Run
		desired *Desired
		want    uint64
	}{
		{Run{assignment: &cluster.Assignment{Revision: 7}, revision: 5}, newest, 7},
		{Run{assignment: &cluster.Assignment{Revision: 7}}, newest, 7},
		{Run{revision: 5}, newest, 5},
		{Run{}, newest, 9},
		{Run{revision: 5}, nil, 0},
	} {
		if got := c.run.revisionAtMost(c.desired); got != c.want {
			t.Errorf("%+v: %d, want %d", c.run, got, c.want)
		}
	}
}

// A program that was fetched for a record is not started for the next one, which names another program.
func TestFetchedForAnotherProgram(t *testing.T) {
	slot := cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "me"}
	m := NewManager(nil, slot, 0, true, nil)
	now := func(sha string, revision uint64) *Desired {
		r := &cluster.Record{Instance: slot.Instance, Artefact: cluster.Artefact{SHA256: sha}, Placement: []cluster.Placement{{Supervisor: "me"}}}
		return &Desired{Record: r, Revision: revision, Placement: &r.Placement[0]}
	}
	m.Update(now("first", 1), false)
	m.preparing = true
	m.Update(now("second", 2), false)
	m.Prepared(time.Now(), Prepared{Program: "first"})
	if m.fetched() {
		t.Error("the first program would be started for the second record")
	}
	m.Prepared(time.Now(), Prepared{Program: "second"})
	if !m.fetched() {
		t.Error("the second program would not be started")
	}
}

func TestLoginHolds(t *testing.T) {
	now := time.Now()
	l := &Login{Tasks: []string{"a.0", "b.0"}, Issued: now, Until: now.Add(time.Hour)}
	for _, test := range []struct {
		at          time.Duration
		tasks       string
		covers, old bool
	}{
		{0, "a.0 b.0", true, false}, {0, "a.0", false, false}, {31 * time.Minute, "a.0 b.0", true, true}, {time.Hour, "a.0 b.0", false, true},
	} {
		at := now.Add(test.at)
		if l.Covers(strings.Fields(test.tasks), at) != test.covers || l.Old(at) != test.old {
			t.Errorf("%+v: covers %v, old %v", test, l.Covers(strings.Fields(test.tasks), at), l.Old(at))
		}
	}
	if (*Login)(nil).Covers(nil, now) || (*Login)(nil).Old(now) {
		t.Error("no login covers nothing")
	}
}

// fakeSlots notes what a reconciler does.
type fakeSlots struct{ managed, done []string }

func (f *fakeSlots) Managed() (all []cluster.WorkerSlot) {
	for _, m := range f.managed {
		all = append(all, cluster.WorkerSlot{Instance: cluster.Instance(m), Supervisor: "me"})
	}
	return all
}

func (f *fakeSlots) Update(s cluster.WorkerSlot, w *Desired) {
	if w == nil {
		f.done = append(f.done, "stop "+string(s.Instance))
		return
	}
	f.done = append(f.done, "update "+string(s.Instance))
}

func (f *fakeSlots) Launch(s cluster.WorkerSlot, _ *Desired) {
	f.managed, f.done = append(f.managed, string(s.Instance)), append(f.done, "launch "+string(s.Instance))
}

// A record that a lagging replica shows before all are known starts and stops nothing: the newest one does.
func TestNothingStartsBeforeAllIsKnown(t *testing.T) {
	f := &fakeSlots{managed: []string{"b-aaaaaaaa", "c-aaaaaaaa"}} // adopted
	r := NewReconciler("me", f)
	change := func(name string, here bool, revision uint64) {
		c := &cluster.Change{Name: name, Revision: revision, Record: &cluster.Record{Instance: cluster.Instance(name + "-aaaaaaaa"), Status: cluster.Active, Spec: present}}
		if here {
			c.Record.Placement = []cluster.Placement{{Supervisor: "me", Tasks: []msgid.Alias{{Operator: "x"}}}}
		}
		r.Change(c)
	}
	change("a", true, 1)
	change("b", false, 2)
	if len(f.done) > 0 {
		t.Fatalf("before all is known: %v", f.done)
	}
	change("a", false, 3)
	change("b", true, 4)
	change("d", true, 5)
	r.CaughtUp()
	if want := []string{"update b-aaaaaaaa", "launch d-aaaaaaaa", "stop c-aaaaaaaa"}; !slices.Equal(f.done, want) {
		t.Errorf("%v, want %v", f.done, want)
	}
}

// A slot that is desired again while its manager ends gets another one, and a topology that is gone runs no more.
func TestDesiredAgain(t *testing.T) {
	f := &fakeSlots{}
	r := NewReconciler("me", f)
	r.CaughtUp()
	record := &cluster.Record{Instance: "a-aaaaaaaa", Status: cluster.Active, Spec: present, Placement: []cluster.Placement{{Supervisor: "me", Tasks: []msgid.Alias{{Operator: "x"}}}}}
	r.Change(&cluster.Change{Name: "a", Revision: 1, Record: record})
	r.Change(&cluster.Change{Name: "a", Revision: 2, Record: &cluster.Record{Instance: "a-aaaaaaaa", Status: cluster.Active, Spec: present}})
	r.Change(&cluster.Change{Name: "a", Revision: 3, Record: record})
	f.managed = nil
	r.Ended(cluster.WorkerSlot{Instance: "a-aaaaaaaa", Supervisor: "me"})
	if want := []string{"launch a-aaaaaaaa", "stop a-aaaaaaaa", "update a-aaaaaaaa", "launch a-aaaaaaaa"}; !slices.Equal(f.done, want) {
		t.Errorf("%v, want %v", f.done, want)
	}
	if all := r.Running(); len(all) != 1 || all[0] != record {
		t.Errorf("%d topologies run", len(all))
	}
	if r.Change(&cluster.Change{Name: "a", Revision: 4}); len(r.Running()) != 0 {
		t.Error("a topology that is gone runs")
	}
}

// A fakeEnv notes what a manager does. What it does not have is not called.
type fakeEnv struct {
	Env
	done  []string
	err   error // of Start
	spare bool  // a spare process waits
}

func (f *fakeEnv) note(what string) { f.done = append(f.done, what) }

func (f *fakeEnv) Prepare(*Desired)                    { f.note("prepare") }
func (f *fakeEnv) RefreshLogin(*Desired)               { f.note("refresh") }
func (f *fakeEnv) Event(k cluster.EventKind, _ string) { f.note(string(k)) }
func (f *fakeEnv) Limit(*Desired)                      {}
func (f *fakeEnv) Log(string, error)                   {}
func (f *fakeEnv) Terminate()                          { f.note("terminate") }
func (f *fakeEnv) Kill()                               { f.note("kill") }
func (f *fakeEnv) Detection() time.Duration            { return cluster.MostDetection }
func (f *fakeEnv) Spare(*Desired) bool                 { return f.spare }
func (f *fakeEnv) Steady(time.Time) (time.Time, bool)  { return time.Time{}, false }
func (f *fakeEnv) Send(_ *cluster.Assignment, login bool) bool {
	if f.note("send"); login {
		f.note("with login")
	}
	return true
}
func (f *fakeEnv) Start(*Desired, *cluster.Assignment) (Run, error) {
	f.note("start")
	return Run{PID: 7}, f.err
}

// take returns what was done since it was called last.
func (f *fakeEnv) take() string {
	all := strings.Join(f.done, " ")
	f.done = nil
	return all
}

var fakeSlot = cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "me"}

func desire(revision uint64, tasks ...string) *Desired {
	r := &cluster.Record{Instance: fakeSlot.Instance, Artefact: cluster.Artefact{SHA256: "p"}, Placement: []cluster.Placement{{Supervisor: "me"}}}
	for _, operator := range tasks {
		r.Placement[0].Tasks = append(r.Placement[0].Tasks, msgid.Alias{Operator: operator})
	}
	return &Desired{Record: r, Revision: revision, Placement: &r.Placement[0]}
}

// A worker does not start with a login for other tasks. It is asked for again, but not without a pause.
func TestLoginOfOtherTasks(t *testing.T) {
	f, now := &fakeEnv{}, time.Now()
	m := NewManager(f, fakeSlot, time.Second, false, nil)
	m.Update(desire(1, "a", "b"), false)
	m.Step(now)
	m.Prepared(now, Prepared{Program: "p", Login: &Login{Tasks: []string{"a.0"}}})
	m.Step(now)
	if got := f.take(); got != "prepare" {
		t.Fatalf("with a login for one of two tasks: %s", got)
	}
	now = now.Add(m.Pause(now))
	m.Step(now)
	m.Prepared(now, Prepared{Program: "p", Login: &Login{Tasks: []string{"a.0", "b.0"}}})
	m.Step(now)
	if got := f.take(); got != "prepare start worker-started" {
		t.Errorf("then: %s", got)
	}
}

// With a spare process nothing is prepared but a login, and only a worker that does its work is worth one.
func TestSpare(t *testing.T) {
	f, now := &fakeEnv{}, time.Now()
	m := NewManager(f, fakeSlot, time.Second, false, &Login{Tasks: []string{"a.0"}})
	m.Update(desire(1, "a"), false)
	m.Step(now)
	m.Prepared(now, Prepared{Program: "p", Login: &Login{Tasks: []string{"a.0"}}})
	m.Step(now)
	if now = now.Add(2 * time.Second); m.Steady(now) {
		t.Error("it is steady without a heartbeat")
	}
	m.Heartbeat(now, &cluster.Heartbeat{Slot: fakeSlot, PID: 7, Revision: 1})
	f.spare = m.Steady(now)
	f.take()
	m.Exited(now, End{ByOthers: true})
	m.Step(now)
	if got := f.take(); got != "worker-exited start worker-started" {
		t.Errorf("killed: %s", got)
	}
	m.Exited(now.Add(time.Second), End{ByOthers: true})
	m.Update(desire(2, "a", "b"), false)
	m.Step(now.Add(time.Second))
	if got := f.take(); got != "worker-exited prepare" {
		t.Errorf("with a login for other tasks: %s", got)
	}
}

// A process that is asked to end is killed after a while, and its slot is over when it has ended.
func TestStops(t *testing.T) {
	f, now := &fakeEnv{}, time.Now()
	m := NewManager(f, fakeSlot, time.Second, true, nil)
	m.Update(desire(1, "a"), false)
	m.Step(now)
	m.Prepared(now, Prepared{Program: "p"})
	m.Step(now)
	m.Update(nil, true)
	m.Step(now)
	m.Step(now.Add(time.Second - 1))
	if got := f.take(); got != "prepare start worker-started terminate" || m.Ended() {
		t.Fatalf("%s, ended %v", got, m.Ended())
	}
	m.Step(now.Add(time.Second))
	m.Exited(now, End{Cause: "killed"})
	if got := f.take(); got != "kill worker-exited" || !m.Ended() || !m.Forget() {
		t.Errorf("%s, ended %v", got, m.Ended())
	}
}

// A fenced process is not started again before the record changes.
func TestFencedWaits(t *testing.T) {
	f, now := &fakeEnv{}, time.Now()
	m := NewManager(f, fakeSlot, time.Second, true, nil)
	m.Update(desire(3, "a"), false)
	m.Step(now)
	m.Prepared(now, Prepared{Program: "p"})
	m.Step(now)
	m.Exited(now, End{Fenced: true, Permanent: true})
	m.Step(now.Add(time.Minute))
	if got := f.take(); got != "prepare start worker-started worker-fenced" || m.Status().State != cluster.ProcessFailed || !m.Status().Fenced {
		t.Fatalf("%s, %+v", got, m.Status())
	}
	m.Update(desire(4, "a"), false)
	m.Step(now)
	if got := f.take(); got != "prepare" {
		t.Errorf("after another record: %s", got)
	}
}

// An assignment is sent again until a heartbeat shows it; heartbeats of another process do not count.
func TestAssignsAgain(t *testing.T) {
	f, now := &fakeEnv{}, time.Now()
	m := NewManager(f, fakeSlot, time.Second, true, nil)
	m.Adopt(Run{PID: 7, SHA256: "p", Since: now}, 0)
	m.Update(desire(3, "a"), false)
	beat := func(pid int, revision uint64) {
		m.Heartbeat(now, &cluster.Heartbeat{Slot: fakeSlot, PID: pid, Revision: revision})
		now = now.Add(cluster.HeartbeatEvery)
		m.Step(now)
	}
	beat(7, 2)
	beat(7, 2)
	beat(8, 3)
	beat(7, 3)
	beat(7, 3)
	if got := f.take(); got != "worker-adopted send send send" {
		t.Errorf("%s", got)
	}
}

// An adopted worker may lack the login that an earlier run of the supervisor has asked for: an assignment brings it.
func TestAdoptedGetsTheLogin(t *testing.T) {
	f, now := &fakeEnv{}, time.Now()
	m := NewManager(f, fakeSlot, time.Second, false, &Login{Tasks: []string{"a.0", "b.0"}})
	m.Adopt(Run{PID: 7, SHA256: "p", Since: now}, 0)
	m.Update(desire(3, "a", "b"), false)
	m.Heartbeat(now, &cluster.Heartbeat{Slot: fakeSlot, PID: 7, Revision: 2})
	m.Step(now)
	if got := f.take(); got != "worker-adopted send with login" {
		t.Errorf("%s", got)
	}
}

// A worker that was given other secrets than the record has is replaced.
func TestOtherSecrets(t *testing.T) {
	f, now := &fakeEnv{}, time.Now()
	m := NewManager(f, fakeSlot, time.Second, true, nil)
	m.Update(desire(1, "a"), false)
	m.Step(now)
	m.Prepared(now, Prepared{Program: "p"})
	m.Step(now)
	f.take()
	resumed := desire(2, "a")
	resumed.Record.Sealed = &cluster.Sealed{Names: []string{"db"}, Key: "of the second submission"}
	m.Update(resumed, false)
	m.Step(now)
	if got := f.take(); got != "terminate" {
		t.Errorf("with other secrets: %s", got)
	}
}

// The pauses before starts grow while a worker ends soon, and begin anew after a long run.
func TestLongRunEndsPauses(t *testing.T) {
	f, now := &fakeEnv{}, time.Now()
	m := NewManager(f, fakeSlot, time.Second, true, nil)
	m.Update(desire(1, "a"), false)
	start := func() (pause time.Duration) {
		t.Helper()
		for f.take(); m.Run() == nil; m.Step(now) {
			if m.Step(now); f.take() == "prepare" {
				m.Prepared(now, Prepared{Program: "p"})
				continue
			}
			if pause > time.Minute {
				t.Fatal("it is not started")
			}
			now, pause = now.Add(leastDelay), pause+leastDelay
		}
		return pause
	}
	for range 5 {
		start()
		m.Exited(now, End{Cause: "exit status 1"})
	}
	if pause := start(); pause < 4*leastDelay {
		t.Errorf("after five short runs it is started after %v", pause)
	}
	now = now.Add(longRun)
	m.Exited(now, End{Cause: "exit status 1"})
	if pause := start(); pause != 0 {
		t.Errorf("after a long run it is started after %v", pause)
	}
}

// A change of one topology touches no worker of another, and a topology that is complete runs no more.
func TestChangeOfOneTopology(t *testing.T) {
	f := &fakeSlots{}
	r := NewReconciler("me", f)
	r.CaughtUp()
	f.managed = []string{"a-aaaaaaaa", "a-bbbbbbbb", "b-aaaaaaaa"} // of an earlier run, and its record has yet to come
	record := func(name string, status cluster.Status) *cluster.Change {
		return &cluster.Change{Name: name, Record: &cluster.Record{Instance: cluster.Instance(name + "-bbbbbbbb"), Status: status, Spec: present, Placement: []cluster.Placement{{Supervisor: "me"}}}}
	}
	r.Change(record("a", cluster.Active))
	r.Change(record("c", cluster.Active))
	r.Change(record("c", cluster.Completed))
	if want := []string{"update a-bbbbbbbb", "stop a-aaaaaaaa", "launch c-bbbbbbbb", "stop c-bbbbbbbb"}; !slices.Equal(f.done, want) {
		t.Errorf("%v, want %v", f.done, want)
	}
	if all := r.Running(); len(all) != 1 || all[0].Instance != "a-bbbbbbbb" {
		t.Errorf("%d topologies run", len(all))
	}
}

// Only the drain of a restore point is routine.
func TestRoutineDrain(t *testing.T) {
	for kind, want := range map[cluster.HandoverKind]bool{cluster.ForPoint: true, cluster.ForSavepoint: false} {
		w := desire(1, "a")
		w.Record.Handover = &cluster.Handover{Kind: kind, Step: lifecycle.Draining, Attempt: 1}
		if a := w.Assignment(nil); !a.Quiesce || a.Routine != want {
			t.Errorf("%s: %+v", kind, a)
		}
	}
}
