package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// An Env does what a Manager decides. Only Prepare, RefreshLogin, Offer, Terminate and Kill have effects that come later.
type Env interface {
	// Prepare fetches the program of a slot, and a login if the cluster has users; Prepared follows.
	Prepare(*Desired)
	// RefreshLogin asks for another login; Prepared follows, without a program.
	RefreshLogin(*Desired)
	// Offer sends nimbus an offer, once. Offered follows, unless no answer comes.
	Offer(*cluster.Offer)
	// Spare reports whether a process waits that can be the worker at once: nothing need be prepared but the login.
	Spare(*Desired) bool
	// Start starts the process that was prepared, or makes the spare one the worker.
	Start(*Desired, *cluster.Assignment) (Run, error)
	// Limit adapts the limits of the process when the needs of its tasks have changed.
	Limit(*Desired)
	// Terminate asks the process to end; Kill ends it, with all that it has forked. Exited follows.
	Terminate()
	Kill()
	// Stopped reports whether the process is stopped by a signal.
	Stopped() bool
	// Send sends the process an assignment, with the newest login if that is wanted, and reports whether it could be sent.
	Send(a *cluster.Assignment, login bool) bool
	// Steady is Pulse.Steady of the supervisor, Detection its detection time.
	Steady(now time.Time) (since time.Time, steady bool)
	Detection() time.Duration
	Event(cluster.EventKind, string)
	Log(text string, err error)
}

// A Manager looks after one slot.
type Manager struct {
	env      Env
	slot     cluster.WorkerSlot
	stopWait time.Duration // a process that was asked to end is killed after it
	open     bool          // the cluster has no users, so workers need no login

	updated bool // something was wished: an adopted worker lives on until then
	desired *Desired
	forget  bool // the files of the slot are to be removed when it has ended

	preparing bool   // Prepare or RefreshLogin is under way
	login     *Login // nil: none yet
	suspect   bool   // the servers may refuse the login, since its issuer was retired
	program   string // SHA-256 of the program that was fetched, and checked for the next start; "" none

	run         *Run // nil: no process
	delay       time.Duration
	retry       time.Time // not before then
	blockedUpTo uint64    // revision that must be passed before the next start; 0 none
	restarts    int
	exitError   string // how the last process ended
	fenced      bool   // exitError is that its tasks run elsewhere
	startError  string // why none can be started
	remedy      string // for exitError
	loss        *cluster.Loss
	lived       time.Time // until when the slot had a process, before this manager
	oom         cluster.OOM
	offer       *offer // nil: no task is held back
}

// A Run is one process of a slot.
type Run struct {
	PID     int
	SHA256  string // of its program
	Secrets string // cluster.Kept.ID of the secrets that it was given
	Args    []string
	Started time.Time // by the wall clock
	Since   time.Time // by this supervisor's clock
	Adopted bool      // by an earlier run of the supervisor

	lastHeartbeat time.Time // zero: none yet
	heartbeat     *cluster.Heartbeat
	revision      uint64 // of the assignment that the last heartbeat shows
	assignment    *cluster.Assignment
	assignedAt    time.Time
	withLogin     bool   // the assignment brings the newest login
	loginRevision uint64 // revision of the assignment that brings the present login; 0: it was started with it
	stopping      bool
	killAt        time.Time // when stopping
	hung          string    // why it was killed
	offered       bool      // its tasks were, when it died
}

// runs reports whether a process runs the program of a record.
func (r *Run) runs(record *cluster.Record) bool {
	return r.isOf(record) && r.Secrets == record.Secrets().ID
}

// isOf is runs, whatever the secrets are.
func (r *Run) isOf(record *cluster.Record) bool {
	return r.SHA256 == record.Artefact.SHA256 && slices.Equal(r.Args, record.Args)
}

// NewManager returns the manager of a slot, with the login that an earlier run of the supervisor has left, if any.
func NewManager(env Env, slot cluster.WorkerSlot, stopWait time.Duration, open bool, login *Login) *Manager {
	return &Manager{env: env, slot: slot, stopWait: stopWait, open: open, login: login}
}

// Adopt takes over a process that an earlier run of the supervisor has left in the slot.
func (m *Manager) Adopt(r Run, restarts int) {
	r.Adopted = true
	m.run, m.restarts = &r, restarts
	m.env.Event(cluster.WorkerAdopted, fmt.Sprintf("worker %s, process %d, lives on under the supervisor's new run", m.slot, r.PID))
}

// AdoptEnded notes that the process which an earlier run of the supervisor has left has ended since. Lived is when it
// showed last that it lived.
func (m *Manager) AdoptEnded(now, lived time.Time, pid, restarts int) {
	m.restarts = restarts
	m.exitError = "it ended while the supervisor was away"
	m.loss = &cluster.Loss{Cause: fmt.Sprintf("worker %s: %s", m.slot, m.exitError), LastSeen: lived, DetectedAt: now.Round(0)}
	m.env.Event(cluster.WorkerExited, fmt.Sprintf("worker %s, process %d, ended while its supervisor was away", m.slot, pid))
}

// LivedUntil notes until when the slot had a process before.
func (m *Manager) LivedUntil(t time.Time) { m.lived = t }

// assignment returns the desired one. A record keeps the loss by which tasks came here. That of tasks which have run here
// since is left out, or their next recovery would count from it.
func (m *Manager) assignment() *cluster.Assignment {
	a := m.desired.Assignment(m.loss)
	if a.Lost != nil && a.Lost != m.loss && a.Lost.DetectedAt.Before(m.lived) {
		a.Lost = m.loss
	}
	m.offer.holdBack(a)
	return a
}

// Run returns the process of the slot, or nil.
func (m *Manager) Run() *Run { return m.run }

// Hung returns why the process was killed, "" if it was not.
func (r *Run) Hung() string { return r.hung }

// Restarts is how often the process has been started again.
func (m *Manager) Restarts() int { return m.restarts }

// Desired is what is desired of the slot, or nil.
func (m *Manager) Desired() *Desired { return m.desired }

// Ended reports whether the slot is not wanted and has no process, and Forget whether its files are then to be removed.
func (m *Manager) Ended() bool { return m.updated && m.desired == nil && m.run == nil }

// Forget reports whether the files of the slot are to be removed when it has Ended.
func (m *Manager) Forget() bool { return m.forget }

// Pause is how long there is nothing to do unless something arrives.
func (m *Manager) Pause(now time.Time) time.Duration {
	pause := cluster.HeartbeatEvery
	if m.run == nil && m.retry.After(now) {
		pause = min(pause, m.retry.Sub(now))
	}
	if m.run != nil && m.run.stopping && m.run.killAt.After(now) {
		pause = min(pause, m.run.killAt.Sub(now))
	}
	if m.offer != nil {
		pause = min(pause, m.offer.until.Sub(now))
	}
	return max(pause, time.Millisecond)
}

// Step performs the next action.
func (m *Manager) Step(now time.Time) {
	m.settleOffer(now)
	switch {
	case m.run != nil && m.updated && (m.desired == nil || m.run.stopping || !m.run.runs(m.desired.Record)):
		m.stop(now)
	case m.run != nil:
		m.watch(now)
		if m.desired != nil {
			m.env.Limit(m.desired)
			m.refreshLogin(now)
			m.assign(now)
		}
	case m.desired == nil || m.preparing || m.blockedUpTo >= m.desired.Revision || now.Before(m.retry):
	case m.suspect:
		m.suspect, m.preparing = false, true
		m.env.RefreshLogin(m.desired)
	case !m.fetched() && !m.env.Spare(m.desired) || !m.mayRun(now):
		m.preparing = true
		m.env.Prepare(m.desired)
	default:
		m.start(now)
	}
}

// fetched reports whether the desired program is there, checked for the next start.
func (m *Manager) fetched() bool {
	return m.program != "" && m.program == m.desired.Record.Artefact.SHA256
}

// steadyRun is after how long a process is worth a spare one: its start is over, and it has not died at once.
const steadyRun = time.Second

// Steady reports whether the process does its work, and is to go on with it.
func (m *Manager) Steady(now time.Time) bool {
	r := m.run
	return r != nil && !r.stopping && r.hung == "" && !r.lastHeartbeat.IsZero() && now.Sub(r.Since) >= steadyRun && m.desired != nil && r.runs(m.desired.Record)
}

// mayRun reports whether the slot's login is that of its desired tasks.
func (m *Manager) mayRun(now time.Time) bool { return m.open || m.login.Covers(m.desired.Tasks(), now) }

// Update sets what is desired. Without it the process is stopped, and if it is to be forgotten all files of the slot but
// the output are removed.
func (m *Manager) Update(w *Desired, forget bool) {
	if m.desired != nil && w != nil && w.Revision > m.desired.Revision && (m.blockedUpTo > 0 || w.parksMore(m.desired)) {
		m.delay, m.retry = 0, time.Time{}
	}
	m.updated, m.desired, m.forget = true, w, forget
}

// Unblock has a worker tried again that was refused for good: the supervisor has other keys now.
func (m *Manager) Unblock() { m.blockedUpTo = 0 }

// Prepared is the program and login that a worker needs to start, or the error.
type Prepared struct {
	Program   string // its SHA-256; "": only the login was asked for
	Login     *Login // nil in an open cluster
	Err       error
	Permanent bool // trying again would not help
}

// Prepared reports the outcome of Prepare or RefreshLogin.
func (m *Manager) Prepared(now time.Time, p Prepared) {
	m.preparing = false
	if p.Login != nil && p.Err == nil {
		if r := m.run; r != nil && m.desired != nil {
			// Nimbus may be ahead of this supervisor's record, whose assignment has gone out without this login.
			if r.assignment != nil && m.login != nil && !slices.Equal(m.login.Tasks, p.Login.Tasks) {
				r.loginRevision = r.assignment.Revision + 1
			}
			r.loginRevision, r.assignment = max(r.loginRevision, m.desired.Revision), nil
		}
		m.login = p.Login
		if m.desired != nil && !m.login.Covers(m.desired.Tasks(), now) {
			m.retry = now.Add(loginAgain)
		}
	}
	switch {
	case m.run != nil:
		if p.Err != nil {
			m.env.Log("the login cannot be renewed yet", p.Err)
			m.retry = now.Add(time.Second)
		}
	case p.Err == nil:
		m.program = p.Program
	default:
		m.startFailed(now, p.Err, p.Permanent)
	}
}

// loginAgain is the pause before a login is asked for again that is not for the desired tasks: the records of nimbus and of
// this supervisor differ for a moment.
const loginAgain = 200 * time.Millisecond

// startFailed notes why the worker cannot be started.
func (m *Manager) startFailed(now time.Time, err error, permanent bool) {
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	if m.startError != text {
		m.env.Log("cannot start yet", err)
	}
	m.startError, m.program = text, ""
	m.backOff(now)
	if permanent && m.desired != nil {
		m.blockedUpTo = m.desired.Revision
		m.env.Event(cluster.Refused, fmt.Sprintf("worker %s is not started: %v", m.slot, err))
	}
}

// A PermanentError is an error of Env.Start after which trying again would not help.
type PermanentError struct{ Err error }

func (e PermanentError) Error() string { return e.Err.Error() }

// Unwrap returns the error.
func (e PermanentError) Unwrap() error { return e.Err }

// Bounds of the delay before a start.
const (
	leastDelay = 100 * time.Millisecond
	mostDelay  = 10 * time.Second
	longRun    = 30 * time.Second       // after which the delays begin anew
	shortRun   = 500 * time.Millisecond // even one that was killed counts
)

// backOff delays the next start: the first is at once.
func (m *Manager) backOff(now time.Time) {
	m.retry = now.Add(m.delay)
	m.delay = min(max(2*m.delay, leastDelay), mostDelay)
}

// start starts a process. Its program has just been checked.
func (m *Manager) start(now time.Time) {
	m.program = "" // it is checked again for the next
	a := m.assignment()
	r, err := m.env.Start(m.desired, a)
	if err != nil {
		_, permanent := err.(PermanentError)
		m.startFailed(now, err, permanent)
		return
	}
	r.SHA256, r.Args, r.Secrets = m.desired.Record.Artefact.SHA256, m.desired.Record.Args, m.desired.Record.Secrets().ID
	r.Since, r.assignment, r.assignedAt = now, a, now
	m.run, m.startError = &r, ""
	m.env.Event(cluster.WorkerStarted, fmt.Sprintf("worker %s is process %d, with tasks %s", m.slot, r.PID, m.desired))
}

// stop asks a process to end, and kills it when its time is over.
func (m *Manager) stop(now time.Time) {
	r := m.run
	switch {
	case !r.stopping:
		r.stopping, r.killAt = true, now.Add(m.stopWait)
		m.env.Terminate()
	case !now.Before(r.killAt):
		m.env.Kill()
		r.killAt = now.Add(time.Second)
	}
}

// An End is how a process ended.
type End struct {
	Cause     string // in words
	Remedy    string // if it ends so again and again; "": none is known
	OOM       bool   // it has run out of memory
	Stopped   string // how it ended, when it was asked to; "" if it simply exited
	Fenced    bool   // its tasks run elsewhere; Report is what it wrote about that
	Report    string
	Permanent bool // it is not to be started again before its assignment changes
	ByOthers  bool // a process other than the supervisor has killed it: then its restart need not be delayed
}

// Exited notes how the process ended.
func (m *Manager) Exited(now time.Time, e End) {
	r := m.run
	m.run, m.program = nil, ""
	if r.stopping && m.desired == nil {
		m.env.Log("stopped"+e.Stopped, nil)
		m.env.Event(cluster.WorkerExited, fmt.Sprintf("worker %s was stopped%s", m.slot, e.Stopped))
		return
	}
	if now.Sub(r.Since) >= longRun {
		m.delay = 0
	}
	if r.stopping && m.desired != nil && !r.runs(m.desired.Record) {
		m.replaced(now, r, e)
		return
	}
	m.restarts++
	m.exitError, m.remedy = e.Cause, e.Remedy
	if m.oom = (cluster.OOM{Times: m.oom.Times + 1, After: now.Sub(r.Since)}); !e.OOM {
		m.oom = cluster.OOM{}
	}
	if m.retry = now; !e.ByOthers || now.Sub(r.Since) < shortRun {
		m.backOff(now)
	}
	last := now // it lived until it died
	if r.hung != "" {
		m.suspect = !m.open
		last = r.lastSign()
	}
	m.loss = &cluster.Loss{Cause: fmt.Sprintf("worker %s: %s", m.slot, m.exitError), LastSeen: last.Round(0), DetectedAt: now.Round(0)}
	m.env.Log("ended: "+m.exitError, nil)
	if m.fenced = e.Fenced; m.fenced {
		m.exitError = fencedText(e)
		m.env.Event(cluster.WorkerFenced, fmt.Sprintf("worker %s has ended: %s", m.slot, m.exitError))
	} else {
		m.env.Event(cluster.WorkerExited, fmt.Sprintf("worker %s, process %d: %s", m.slot, r.PID, m.exitError))
	}
	if e.Permanent {
		m.blockedUpTo = r.revisionAtMost(m.desired)
	} else if !m.retry.After(now) {
		m.makeOffer(now, r, *m.loss)
	}
}

// replaced notes that a process has ended because the topology goes on with another program or other secrets. The next
// one is started at once.
func (m *Manager) replaced(now time.Time, r *Run, e End) {
	cause, with := "the program was replaced", "another program"
	if r.isOf(m.desired.Record) {
		cause, with = "the secrets were replaced", "other secrets"
	}
	m.delay, m.retry, m.blockedUpTo = 0, now, 0
	m.exitError, m.fenced, m.remedy, m.oom = "", false, "", cluster.OOM{}
	m.loss = &cluster.Loss{Cause: cause, LastSeen: now.Round(0), DetectedAt: now.Round(0)}
	m.env.Log("replaced"+e.Stopped, nil)
	m.env.Event(cluster.WorkerExited, fmt.Sprintf("worker %s was stopped%s: the topology goes on with %s", m.slot, e.Stopped, with))
}

// fencedText describes that a worker has ended because its tasks run elsewhere.
func fencedText(e End) string {
	text := "fenced by a newer incarnation: its tasks run elsewhere"
	if e.Report != "" {
		text += " (" + e.Report + ")"
	}
	return text
}

// Worker returns the state of the slot, the last heartbeat of its process included.
func (m *Manager) Worker() cluster.WorkerStatus {
	p := m.Status()
	w := cluster.WorkerStatus{Slot: m.slot, State: string(p.State), Process: &p}
	if m.desired != nil {
		w.Tasks, w.Standbys = m.desired.Placement.Tasks, m.desired.Placement.Followed()
	}
	if m.run != nil {
		w.LastHeartbeat, w.Heartbeat = m.run.lastHeartbeat, m.run.heartbeat
	}
	return w
}

// Status returns the state of the slot, without Limits.
func (m *Manager) Status() cluster.Process {
	p := cluster.Process{Slot: m.slot, Restarts: m.restarts, Error: cmp.Or(m.startError, m.exitError), Fenced: m.fenced && m.startError == ""}
	if m.startError == "" {
		p.Remedy, p.OOM = m.remedy, m.oom
	}
	switch r := m.run; {
	case r != nil:
		p.PID, p.Started, p.Adopted, p.Secrets = r.PID, r.Started, r.Adopted, r.Secrets
		if p.State = cluster.ProcessRunning; r.lastHeartbeat.IsZero() {
			p.State = cluster.ProcessStarting
		}
	case m.desired != nil && m.blockedUpTo >= m.desired.Revision:
		p.State = cluster.ProcessFailed
	case m.preparing:
		p.State = cluster.ProcessFetching
	default:
		p.State = cluster.ProcessWaiting
	}
	return p
}

// refreshLogin has the login replaced when the tasks have changed, or half its time is over.
func (m *Manager) refreshLogin(now time.Time) {
	if m.open || m.preparing || now.Before(m.retry) || m.mayRun(now) && !m.login.Old(now) {
		return
	}
	m.preparing = true
	m.env.RefreshLogin(m.desired)
}

// assign sends the worker its assignment when it has changed, and again for as long as its heartbeats show an older one. One
// with other tasks waits for the login that lets them speak.
func (m *Manager) assign(now time.Time) {
	if m.offer != nil {
		return
	}
	r := m.run
	if r.assignment == nil || r.assignment.Revision != m.desired.Revision {
		if !m.mayRun(now) {
			return
		}
		r.assignment, r.assignedAt = m.assignment(), time.Time{}
		r.withLogin = !m.open && r.Adopted || r.loginRevision > r.revision // an earlier run may not have been able to send its newest
	}
	if r.revision >= r.assignment.Revision || now.Sub(r.assignedAt) < cluster.HeartbeatEvery {
		return
	}
	if m.env.Send(r.assignment, r.withLogin) {
		r.assignedAt = now
	}
}

// Heartbeat records a worker's heartbeat. A heartbeat with another process id is that of a process that is being killed.
func (m *Manager) Heartbeat(now time.Time, b *cluster.Heartbeat) {
	if r := m.run; r != nil && b.Slot == m.slot && b.PID == r.PID {
		r.lastHeartbeat, r.heartbeat, r.revision = now, b, b.Revision
	}
}

// revisionAtMost is that of the assignment that the process followed, or was sent at last.
func (r *Run) revisionAtMost(w *Desired) uint64 {
	switch {
	case w == nil:
		return 0
	case r.assignment != nil:
		return r.assignment.Revision
	case r.revision > 0:
		return r.revision
	}
	return w.Revision
}
