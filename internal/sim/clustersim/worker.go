package clustersim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/worker/core"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// An exit is how a worker process ends.
type exit int

const (
	exitDone exit = iota
	exitFenced
	exitRefused
	exitKilled
	exitError
)

// String describes it.
func (e exit) String() string {
	return [...]string{"it ended by itself", "exit status 75", "exit status 76", "killed by signal 9", "exit status 3"}[e]
}

// A worker is one process of a topology. It decides by package worker/core; its executors are models, which begin an
// incarnation in the task log and append to it.
type worker struct {
	proc
	host     *host
	slot     cluster.WorkerSlot
	pid      int
	started  time.Time
	since    time.Duration
	spec     *cluster.Spec
	program  string // its digest
	first    *cluster.Assignment
	core     *core.Core
	wakes    timer
	members  map[msgid.Alias]*member
	standbys map[msgid.Alias]*standby
	login    *login // nil: none

	active   bool
	quiesce  uint64
	trial    uint64
	revision uint64
	stubborn bool // it ignores the signal to end
	limit    int  // appends after which a task is complete; 0: never
	failsAt  int  // appends after which a task fails for good; 0: never

	trouble   string // of its program
	flaw      string // of its program
	probation bool
	refused   string // why it cannot begin from its savepoint
	export    *export
}

// A member is the model of one task's executor.
type member struct {
	alias       msgid.Alias
	incarnation uint64
	appended    int
	complete    bool
	failed      string // why
	start       *cluster.Start
	begun       bool // it has its state
	snapshot    bool
	busy        bool // an append is under way
	appends     int  // that are over
	over        bool
	fenced      bool
	quiescedAt  time.Duration
}

func newWorker(h *host, slot cluster.WorkerSlot, r *cluster.Record, a *cluster.Assignment, l *login) *worker {
	h.w.pids++
	name := fmt.Sprintf("worker %d in %s", h.w.pids, slot)
	wk := &worker{
		proc: proc{w: h.w, name: name, node: &node{name: name, below: h.node}, skew: h.skew()},
		host: h, slot: slot, pid: h.w.pids, spec: &r.Spec, program: r.Artefact.SHA256, first: a, login: l, members: map[msgid.Alias]*member{},
		standbys: map[msgid.Alias]*standby{},
	}
	wk.stubborn = h.w.faulty && h.w.has(Stubborn) && h.w.chance(4)
	switch strings.Join(r.Args, " ") {
	case "complete":
		wk.limit = 6
	case "fail":
		wk.failsAt = 5
	case poisoned, exits:
		wk.trouble = r.Args[0]
	}
	wk.flaw = flawOf(r.Args)
	return wk
}

func (wk *worker) start() {
	wk.begin()
	wk.host.workers = append(wk.host.workers, wk)
	wk.started, wk.since = wk.clock().Round(0), wk.w.now
	wk.core = core.New(workerEnv{wk}, stopWait*3/4)
	if _, err := wk.core.Assign(wk.first); err != nil {
		wk.exit(exitRefused)
		return
	}
	wk.beat()
	wk.keepAlive()
	wk.after(wk.w.between(10*time.Millisecond, 80*time.Millisecond), wk.open)
	wk.step()
}

// open opens the task log.
func (wk *worker) open() {
	call(&wk.proc, 0, func() (bool, error) { return wk.w.logs[wk.slot.Instance] != nil, nil }, func(there bool, err error) {
		if err != nil || !there {
			wk.after(200*time.Millisecond, wk.open)
			return
		}
		wk.openStart(func() {
			wk.core.Ready()
			wk.step()
		})
	})
}

// step starts and ends tasks.
func (wk *worker) step() {
	if !wk.alive {
		return
	}
	switch o := wk.core.Step(wk.clock()); {
	case o.Done:
		wk.exit(exitDone)
	case o.Fenced:
		if !wk.w.bug(FencedStays) {
			wk.exit(exitFenced)
		}
	case !o.Wake.IsZero():
		wk.wakes.reset(&wk.proc, wk.left(o.Wake), wk.step)
	}
}

// assigned takes an assignment, with a login if it brings one.
func (wk *worker) assigned(a *cluster.Assignment, l *login) {
	if wk.w.bug(OldAssignment) {
		forged := *a // the core is to take it for no older than its own
		forged.Revision = max(a.Revision, wk.core.Assignment().Revision)
		_, _ = wk.core.Assign(&forged)
	} else if ok, err := wk.core.Assign(a); !ok || err != nil {
		return
	}
	wk.login = cmp.Or(l, wk.login)
	wk.step()
}

// terminate asks the process to end.
func (wk *worker) terminate() {
	if !wk.stubborn {
		wk.after(wk.w.between(time.Millisecond, 100*time.Millisecond), func() { wk.exit(exitDone) })
	}
}

// exit ends the process; its supervisor is told by the system.
func (wk *worker) exit(e exit) {
	if !wk.alive {
		return
	}
	wk.w.log(wk.name, "ends: %v", e)
	if e == exitFenced || e == exitError {
		wk.w.oracle.quits(wk)
	}
	wk.host.end(wk)
	s := wk.host.supervisor
	teardown := wk.w.between(100*time.Microsecond, 2*time.Millisecond)
	if wk.w.scenario.Standbys && wk.w.chance(2) { // a large process, whose death is noticed before its end
		teardown *= 100
		s.after(0, func() {
			if m := s.managers[wk.slot]; m != nil && m.worker == wk {
				m.core.Dying(m.clock())
				m.step()
			}
		})
	}
	s.after(teardown, func() {
		for _, slot := range s.Managed() {
			if m := s.managers[slot]; m.worker == wk {
				m.exited(e)
			}
		}
	})
}

// beat sends heartbeats.
func (wk *worker) beat() {
	wk.heartbeat()
	wk.after(cluster.HeartbeatEvery, wk.beat)
}

// keepAlive sends keepalives.
func (wk *worker) keepAlive() {
	k := cluster.KeepaliveOf(wk.started)
	wk.w.tell(wk.node, "keepalive worker."+wk.slot.String(), func(t *term, now time.Time) { t.loop.WorkerKeepalive(now, wk.slot, k) })
	wk.after(cluster.KeepaliveEvery, wk.keepAlive)
}

func (wk *worker) heartbeat() {
	b := &cluster.Heartbeat{Slot: wk.slot, PID: wk.pid, Started: wk.started, Revision: wk.revision, Runtime: cluster.Runtime}
	b.Standbys = wk.reportStandbys()
	b.Export, b.Import = wk.export.status(), wk.imports()
	for _, alias := range wk.spec.Tasks() {
		if m := wk.members[alias]; m != nil && !m.fenced {
			b.Tasks = append(b.Tasks, wk.status(m))
		}
	}
	wk.w.tell(wk.node, "worker."+wk.slot.String(), func(t *term, now time.Time) { t.loop.WorkerHeartbeat(now, b) })
	s := wk.host.supervisor
	wk.w.send(wk.node, s.node, s.entry(func() { s.heard(b) }))
}

// status is how a task stands.
func (wk *worker) status(m *member) status.Task {
	t := status.Task{Alias: m.alias, State: "running", Incarnation: msgid.Incarnation(m.incarnation), HasSnapshot: m.snapshot}
	if wk.w.scenario.Standbys {
		t.KeepsState = status.KeyState
	}
	t.Probation = wk.probation && m.begun
	t.Eager = t.Probation && wk.pid%2 == 0
	switch {
	case m.failed != "":
		t.State, t.Error = status.Failed, m.failed
		t.Parkable = m.failed == poisoned && !wk.core.BeganParked(m.alias)
	case !m.begun:
		t.State = status.Starting
	case m.complete:
		t.State = status.Complete
	}
	if wk.quiesce > 0 && m.quiescedAt > 0 && wk.w.now >= m.quiescedAt && wk.stands(m) {
		t.QuiescePositions, t.Proven = 3, wk.trial
		if s := wk.w.taskState(wk.slot.Instance, m.alias); s != nil {
			t.QuiescePositions += uint64(s.appended)
		}
	}
	logged := wk.w.taskState(wk.slot.Instance, m.alias)
	if logged != nil {
		t.Consumed = logged.consumed
	}
	wk.w.misreport(wk, &t)
	return t
}

// workerEnv does what a worker's core decides.
type workerEnv struct{ *worker }

var _ core.Env = workerEnv{}

func (wk workerEnv) Check(a *cluster.Assignment) error {
	for _, alias := range a.Tasks {
		if o := wk.spec.Operator(alias.Operator); o == nil || alias.Index >= o.Parallel {
			return fmt.Errorf("clustersim: no task %v", alias)
		}
	}
	return nil
}

func (wk workerEnv) Apply(a *cluster.Assignment) {
	wk.active, wk.quiesce = a.Active && !a.Quiesce, 0
	wk.active = wk.active || a.Active && wk.w.bug(NoHold)
	wk.active = wk.active || a.Active && a.Export != nil && a.Export.Cut && wk.w.bug(CutResumes)
	wk.active = wk.active || a.Active && a.Start.Flushes() && a.Export == nil && wk.w.bug(NoFlush)
	wk.trial, wk.probation = a.Trial, onProbation(a.Start)
	wk.followExport(a.Export)
	if wk.active {
		wk.w.oracle.reads(wk.worker, a)
	}
	if a.Quiesce {
		wk.quiesce = a.Revision
	}
	for _, m := range wk.members {
		m.quiescedAt = 0
		if a.Quiesce {
			m.quiescedAt = wk.w.now + 200*time.Millisecond
		}
	}
}

func (wk workerEnv) Start(alias msgid.Alias) {
	m := &member{alias: alias, start: wk.core.Assignment().Start}
	if wk.quiesce > 0 {
		m.quiescedAt = wk.w.now + 200*time.Millisecond
	}
	wk.promote(alias)
	wk.members[alias] = m
	wk.w.oracle.taskStarted(wk.worker, alias)
	wk.worker.beginTask(m)
}

func (wk workerEnv) Revive(alias msgid.Alias) { wk.Start(alias) }

func (wk workerEnv) Leave(alias msgid.Alias) {
	m := wk.members[alias]
	wk.after(wk.w.between(time.Millisecond, 60*time.Millisecond), func() { wk.worker.over(m, false) })
}

func (wk workerEnv) Left(alias msgid.Alias)  { delete(wk.members, alias) }
func (wk workerEnv) Failed(msgid.Alias)      {}
func (wk workerEnv) Stuck(msgid.Alias)       {}
func (wk workerEnv) Settled(revision uint64) { wk.worker.revision = revision }
func (wk workerEnv) Heartbeat()              { wk.after(0, wk.worker.heartbeat) }

func (wk *worker) permits(a msgid.Alias) bool {
	return !wk.w.scenario.Secured || wk.login != nil && slices.Contains(wk.login.granted, a)
}

// over ends a member.
func (wk *worker) over(m *member, fenced bool) {
	if m.over {
		return
	}
	m.over, m.fenced = true, fenced
	if wk.members[m.alias] == m {
		wk.core.Over(wk.clock(), m.alias, fenced)
		wk.step()
	}
}

// beginTask begins the next incarnation of a task in its log, and tries again until that is done.
func (wk *worker) beginTask(m *member) {
	before := wk.w.incarnation(wk.slot.Instance, m.alias)
	call(&wk.proc, 0, func() (uint64, error) {
		if !wk.permits(m.alias) {
			return 0, errDenied
		}
		incarnation, err := wk.w.beginTask(wk.slot.Instance, m.alias, before)
		if err == nil {
			wk.w.oracle.taskBegun(wk, m)
		}
		return incarnation, err
	}, func(incarnation uint64, err error) {
		switch {
		case m.over:
		case err != nil:
			wk.retry(m, 200*time.Millisecond, wk.beginTask)
		default:
			m.incarnation, m.busy = incarnation, false
			wk.restore(m)
		}
	})
}

// work appends to the log now and again.
func (wk *worker) work(m *member) {
	after := wk.w.between(700*time.Millisecond, 1100*time.Millisecond)
	if wk.quiesce > 0 && m.alias == receiver && wk.flight() != arrived {
		after /= 3
	}
	wk.after(after, func() {
		switch {
		case m.over:
		case wk.probation && !wk.w.bug(NoProbation), !wk.active && (m.alias != receiver || wk.flight() == arrived), wk.parks(m.alias.Operator):
			wk.work(m)
		case !wk.meetsTrouble(m):
			wk.append(m)
		}
	})
}

func (wk *worker) append(m *member) {
	m.busy = true
	before, incarnation := m.appends, m.incarnation
	call(&wk.proc, 0, func() (int, error) {
		switch {
		case !wk.permits(m.alias):
			return 0, errDenied
		case m.appends != before: // a log takes no late copy
			return 0, errConflict
		}
		n, err := wk.w.appendTask(wk.slot.Instance, m.alias, incarnation)
		if err == nil {
			wk.moved(m)
		}
		return n, err
	}, func(n int, err error) {
		switch {
		case m.over:
		case err == errFenced:
			wk.w.log(wk.name, "task %v is fenced", m.alias)
			wk.over(m, true)
		case err == errGone:
			wk.beginTask(m)
		case err != nil:
			wk.retry(m, 100*time.Millisecond, wk.append)
		default:
			m.appended, m.snapshot, m.busy = max(m.appended, n), true, false
			m.appends++
			wk.progressed(m)
		}
	})
}

// retry has a member do something once more after a while, unless it has ended by then.
func (wk *worker) retry(m *member, after time.Duration, do func(*member)) {
	wk.after(after, func() {
		if !m.over {
			do(m)
		}
	})
}

func (wk *worker) progressed(m *member) {
	switch {
	case wk.failsAt > 0 && m.appended >= wk.failsAt:
		m.failed = "damaged state" // so it cannot be parked
		wk.over(m, false)
		return
	case wk.limit > 0 && m.appended >= wk.limit:
		m.complete = true
	}
	wk.work(m)
}

// running returns the tasks that a worker runs, sorted by name.
func (wk *worker) running() (all []msgid.Alias) {
	for _, alias := range slices.SortedFunc(maps.Keys(wk.members), msgid.Alias.Compare) {
		if m := wk.members[alias]; !m.over && m.incarnation > 0 {
			all = append(all, alias)
		}
	}
	return all
}
