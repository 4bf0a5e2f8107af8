package clustersim

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/follow"
	"github.com/askback/askback/internal/cluster/supervisor/core"
	"github.com/askback/askback/msgid"
)

// A host runs a supervisor and workers. Its disk outlives them.
type host struct {
	w          *World
	name       string
	node       *node
	supervisor *supervisor
	workers    []*worker // that live
	boot       int       // how often it has been started
	up         bool
	troubled   time.Duration // until then a fault has hurt it, or a process of it

	unsupervised time.Duration // until then its supervisor was away

	joined bool // files of the supervisor
	saved  map[cluster.WorkerSlot]saved
	logins map[cluster.WorkerSlot]*login
}

// A saved is the description of a process by which the supervisor's next run finds it.
type saved struct {
	pid, boot, restarts int
	run                 core.Run
}

// A login is a worker's credentials: the tasks that nimbus has given it.
type login struct {
	core.Login
	granted []msgid.Alias
}

func newHost(w *World, name string) *host {
	h := &host{
		w: w, name: name, node: &node{name: name}, up: true,
		saved: map[cluster.WorkerSlot]saved{}, logins: map[cluster.WorkerSlot]*login{},
	}
	h.supervisor = &supervisor{proc: proc{w: w, name: "supervisor of " + name, node: &node{name: "supervisor", below: h.node}}, host: h}
	return h
}

// trouble notes that a fault hurts the host or one of its processes until a moment.
func (h *host) trouble(d time.Duration) { h.troubled = max(h.troubled, h.w.now+d) }

// crash ends all processes of the host.
func (h *host) crash() {
	h.w.log(h.name, "crashes")
	h.up = false
	h.supervisor.die()
	for _, wk := range slices.Clone(h.workers) {
		h.end(wk)
	}
}

// start starts the host.
func (h *host) start() {
	h.up = true
	h.boot++
	h.supervisor.start()
}

// end removes a worker process.
func (h *host) end(wk *worker) {
	wk.die()
	h.workers = slices.DeleteFunc(h.workers, func(other *worker) bool { return other == wk })
}

// in returns the worker processes of a slot.
func (h *host) in(slot cluster.WorkerSlot) (all []*worker) {
	for _, wk := range h.workers {
		if wk.slot == slot {
			all = append(all, wk)
		}
	}
	return all
}

// A supervisor is the process that looks after the workers of a host. Its goroutines are events here; it decides by
// package supervisor/core.
type supervisor struct {
	proc
	host     *host
	started  time.Time
	pulse    *core.Pulse
	rec      *core.Reconciler
	managers map[cluster.WorkerSlot]*manager
	admitted bool // it has joined, now or earlier
	joining  timer

	follower *follow.Follower // of the records; nil before it has joined
	polling  timer
	waiting  bool // the follower
}

var _ core.Slots = (*supervisor)(nil)

func (s *supervisor) start() {
	s.begin()
	s.w.log(s.name, "starts")
	s.skew = s.host.skew()
	s.started, s.pulse = s.clock().Round(0), &core.Pulse{}
	s.rec, s.managers = core.NewReconciler(s.host.name, s), map[cluster.WorkerSlot]*manager{}
	s.admitted, s.follower, s.waiting = s.host.joined, nil, false
	s.adopt()
	s.beat()
	s.keepAlive()
	s.join()
	if s.admitted {
		s.watch()
	}
}

// skew is that of the host's wall clock, which all its processes share.
func (h *host) skew() time.Duration { return h.supervisor.skew }

// beat sends heartbeats, and learns from the server's answers whether it is punctual.
func (s *supervisor) beat() {
	b := &cluster.HostHeartbeat{Name: s.host.name, Runtime: cluster.Runtime, Started: s.started, Workers: []cluster.Process{}}
	for _, slot := range s.Managed() {
		b.Workers = append(b.Workers, s.managers[slot].core.Status())
	}
	s.w.tell(s.node, "host."+s.host.name, func(t *term, now time.Time) { t.loop.HostHeartbeat(now, b) })
	sent := s.w.now
	s.w.send(s.node, nil, func() {
		s.w.send(nil, s.node, s.entry(func() {
			if s.w.now-sent <= cluster.HeartbeatEvery {
				if s.pulse.Answered(s.clock()) {
					s.reconnected()
				}
			}
		}))
	})
	s.after(cluster.HeartbeatEvery, s.beat)
}

// keepAlive sends keepalives.
func (s *supervisor) keepAlive() {
	name, k := s.host.name, cluster.KeepaliveOf(s.started)
	s.w.tell(s.node, "keepalive host."+name, func(t *term, now time.Time) { t.loop.HostKeepalive(now, name, k) })
	s.after(cluster.KeepaliveEvery, s.keepAlive)
}

// tell publishes a heartbeat to the nimbuses that lead.
func (w *World) tell(from *node, subject string, take func(t *term, now time.Time)) {
	for _, n := range w.nimbuses {
		w.send(from, n.node, n.entry(func() {
			if t := n.term; t != nil {
				t.heartbeat(subject, func(now time.Time) { take(t, now) })
			}
		}))
	}
}

// join registers the host with nimbus, now and again.
func (s *supervisor) join() {
	host := &cluster.Host{Name: s.host.name, Slots: s.w.scenario.Slots, Runtime: cluster.Runtime, Joined: s.started, Started: s.started}
	request(&s.proc, 0, func(t *term, ctx context.Context, answer func(struct{}, error)) {
		answer(struct{}{}, t.loop.Join(ctx, host))
	}, func(_ struct{}, err error) {
		pause := 30 * time.Second
		if err != nil {
			pause = time.Second
		} else if !s.admitted {
			s.admitted, s.host.joined = true, true
			s.watch()
		}
		s.joining.reset(&s.proc, pause, s.join)
	})
}

// reconnected has it register again, since the connection was made anew.
func (s *supervisor) reconnected() {
	if s.alive && s.joining.set > 0 {
		s.joining.reset(&s.proc, 0, s.join)
	}
}

// watch begins to watch the records.
func (s *supervisor) watch() {
	if s.follower == nil {
		s.follower = follow.New(s.clock(), follow.Default)
		s.follow()
	}
}

// hint tells a watch that is waiting that the bucket has an entry of a revision.
func (s *supervisor) hint(revision uint64) {
	if s.follower != nil {
		if s.follower.Hint(s.clock(), revision); s.waiting {
			s.follow()
		}
	}
}

// follow performs the next step of the watch.
func (s *supervisor) follow() {
	f, b := s.follower, s.w.bucket
	if f.CaughtUp() && !s.rec.Known() {
		s.rec.CaughtUp()
	}
	step := f.Next(s.clock())
	if s.waiting = step.Request == follow.Wait; !s.waiting {
		s.polling.set++
	}
	switch step.Request {
	case follow.Wait:
		s.polling.reset(&s.proc, s.left(step.At), s.follow)
	case follow.ReadNewest:
		call(&s.proc, 0, func() (uint64, error) { return b.revision, nil },
			func(newest uint64, err error) { f.Newest(s.clock(), newest, err); s.follow() })
	case follow.Read:
		s.read(f, step.From)
	case follow.ReadKey:
		call(&s.proc, 0, func() (cluster.Change, error) { return b.topology(step.Key), nil }, func(c cluster.Change, err error) {
			if f.Key(s.clock(), entryOf(&c), true, err) {
				s.rec.Change(&c)
			}
			s.follow()
		})
	}
}

// read reads the entries from a revision on, as a replica has them.
func (s *supervisor) read(f *follow.Follower, from uint64) {
	type news struct {
		changes []cluster.Change
		next    uint64
	}
	if s.w.bug(OlderRecord) {
		from -= min(from, 3)
	}
	ask(&s.proc, 0, false, func() (n news, _ error) {
		lacks := uint64(0)
		if s.w.faulty && s.w.has(LaggingWatch) && s.w.chance(3) {
			lacks = uint64(s.w.rand.IntN(4))
		}
		n.changes, n.next = s.w.bucket.newer(from, lacks)
		return n, nil
	}, func(n news, err error) {
		for i := range n.changes {
			if c := &n.changes[i]; f.Entry(entryOf(c), true) || s.w.bug(OlderRecord) {
				s.rec.Change(c)
			}
		}
		f.Read(s.clock(), n.next, err)
		if s.w.bug(CaughtUpEarly) && err == nil && !s.rec.Known() {
			s.rec.CaughtUp()
		}
		s.follow()
	})
}

// entryOf is an entry of the bucket in the watch's terms.
func entryOf(c *cluster.Change) follow.Entry {
	return follow.Entry{Key: recordKey + c.Name, Revision: c.Revision, Gone: c.Record == nil}
}

// Managed implements core.Slots.
func (s *supervisor) Managed() []cluster.WorkerSlot {
	return slices.SortedFunc(maps.Keys(s.managers), core.Compare)
}

// Update implements core.Slots.
func (s *supervisor) Update(slot cluster.WorkerSlot, w *core.Desired) {
	m := s.managers[slot]
	if m == nil || m.ended || w == nil && s.w.bug(StopForgotten) {
		return
	}
	m.core.Update(w, w == nil)
	m.step()
}

// Launch implements core.Slots.
func (s *supervisor) Launch(slot cluster.WorkerSlot, w *core.Desired) {
	m := s.newManager(slot)
	m.core.Update(w, false)
	m.step()
}

// A manager looks after one slot.
type manager struct {
	*supervisor
	slot   cluster.WorkerSlot
	core   *core.Manager
	timer  timer
	worker *worker
	ended  bool
	sent   uint64 // revision of the assignment, for AssignedOnce
	spare  string // the program of a process that waits; "": there is none
}

func (s *supervisor) newManager(slot cluster.WorkerSlot) *manager {
	m := &manager{supervisor: s, slot: slot}
	var covers *core.Login
	if l := s.host.logins[slot]; l != nil {
		covers = &l.Login
	}
	m.core = core.NewManager(slotEnv{m}, slot, stopWait, !s.w.scenario.Secured, covers)
	s.managers[slot] = m
	s.w.oracle.bounded("managers of "+s.name, len(s.managers), 64)
	return m
}

// adopt takes over the workers of an earlier run.
func (s *supervisor) adopt() {
	slots := slices.AppendSeq(slices.Collect(maps.Keys(s.host.saved)), maps.Keys(s.host.logins))
	slices.SortFunc(slots, core.Compare)
	for _, slot := range slices.Compact(slots) {
		m := s.newManager(slot)
		if f, ok := s.host.saved[slot]; ok {
			m.adopt(f)
		}
		m.step()
	}
}

func (m *manager) adopt(f saved) {
	if f.boot != m.host.boot {
		delete(m.host.saved, m.slot)
		return
	}
	i := slices.IndexFunc(m.host.workers, func(wk *worker) bool { return wk.pid == f.pid })
	if m.w.bug(AdoptAnother) {
		i = min(0, len(m.host.workers)-1)
	}
	if i < 0 {
		delete(m.host.saved, m.slot)
		m.core.AdoptEnded(m.clock(), m.clock().Round(0), f.pid, f.restarts)
		return
	}
	if m.w.bug(AdoptNone) {
		delete(m.host.saved, m.slot)
		return
	}
	m.worker = m.host.workers[i]
	f.run.Since = m.clock()
	m.core.Adopt(f.run, f.restarts)
	m.w.result.Adopted++
}

// step performs the next action of the slot, and has itself called again.
func (m *manager) step() {
	if m.ended {
		return
	}
	m.core.Step(m.clock())
	if m.core.Ended() {
		m.ended = true
		if m.core.Forget() {
			delete(m.host.saved, m.slot)
			delete(m.host.logins, m.slot)
		}
		m.after(time.Millisecond, func() {
			delete(m.managers, m.slot)
			m.rec.Ended(m.slot)
		})
		return
	}
	m.timer.reset(&m.supervisor.proc, m.core.Pause(m.clock()), m.step)
}

// exited notes that the process has ended.
func (m *manager) exited(e exit) {
	delete(m.host.saved, m.slot)
	hung := m.core.Run().Hung()
	if m.w.now-m.worker.since > 2*time.Second {
		m.spare = m.core.Run().SHA256
	}
	m.worker = nil
	m.core.Exited(m.clock(), core.End{
		Cause: e.String(), Fenced: e == exitFenced, Permanent: hung == "" && (e == exitFenced || e == exitRefused),
		ByOthers: e == exitKilled && hung == "",
	})
	m.step()
}

// slotEnv does what a slot's core decides.
type slotEnv struct{ *manager }

var _ core.Env = slotEnv{}

// errUnreachable is why a program cannot be fetched.
var errUnreachable = errors.New("clustersim: the object store does not answer")

func (m slotEnv) Prepare(w *core.Desired) {
	p := core.Prepared{Program: w.Record.Artefact.SHA256}
	m.after(m.w.between(2*time.Millisecond, 100*time.Millisecond), func() {
		if !m.node.connected(m.w.now) {
			p.Err = errUnreachable
			m.prepared(p)
			return
		}
		if l := m.host.logins[m.slot]; !m.w.scenario.Secured || l != nil && l.Covers(w.Tasks(), m.clock()) {
			if l != nil {
				p.Login = &l.Login
			}
			m.prepared(p)
			return
		}
		m.ask(p, w)
	})
}

func (m slotEnv) RefreshLogin(w *core.Desired) { m.ask(core.Prepared{}, w) }

// ask requests a login from nimbus.
func (m *manager) ask(p core.Prepared, w *core.Desired) {
	asked := m.clock()
	request(&m.supervisor.proc, 5*time.Second, func(t *term, _ context.Context, answer func(*login, error)) {
		answer(t.issue(m.slot, w, asked))
	}, func(l *login, err error) {
		if p.Err = err; err == nil {
			m.host.logins[m.slot] = l
			p.Login = &l.Login
		}
		m.prepared(p)
	})
}

func (m *manager) prepared(p core.Prepared) {
	if !m.ended {
		m.core.Prepared(m.clock(), p)
		m.step()
	}
}

// issue gives a worker the permissions of its tasks.
func (t *term) issue(slot cluster.WorkerSlot, w *core.Desired, asked time.Time) (*login, error) {
	tasks, _, err := t.loop.TasksOf(slot)
	if t.w.bug(PermissionUnasked) && w != nil {
		tasks, err = w.Placement.Tasks, nil
		if len(w.Record.Spec.Tasks()) > len(tasks) {
			tasks = w.Record.Spec.Tasks()
		}
	}
	if err != nil {
		return nil, err
	}
	t.w.oracle.granted(t, slot, tasks)
	l := &login{granted: slices.Clone(tasks)}
	l.Issued, l.Tasks = asked, core.Names(tasks)
	return l, nil
}

func (m slotEnv) Start(w *core.Desired, a *cluster.Assignment) (core.Run, error) {
	if m.w.faulty && m.w.has(StartError) && m.w.chance(10) {
		return core.Run{}, errors.New("clustersim: fork: resource temporarily unavailable")
	}
	if flawOf(w.Record.Args) == absent && onProbation(a.Start) {
		return core.Run{}, core.PermanentError{Err: errors.New("clustersim: exec format error")}
	}
	m.spare = ""
	wk := newWorker(m.host, m.slot, w.Record, a, m.host.logins[m.slot])
	r := core.Run{PID: wk.pid, Started: m.clock().Round(0)}
	kept := r
	kept.SHA256, kept.Args = w.Record.Artefact.SHA256, w.Record.Args
	m.host.saved[m.slot] = saved{pid: wk.pid, boot: m.host.boot, restarts: m.core.Restarts(), run: kept}
	m.worker = wk
	m.w.oracle.started(wk)
	m.w.oracle.restarted(wk)
	wk.start()
	return r, nil
}

func (m slotEnv) Spare(w *core.Desired) bool { return m.spare == w.Record.Artefact.SHA256 }

func (m slotEnv) Limit(*core.Desired) {}

func (m slotEnv) Terminate() {
	m.w.log(m.worker.name, "is asked to end")
	m.worker.terminate()
	if m.w.bug(SlotReused) { // the exit is reported before the process has ended
		wk := m.worker
		m.after(0, func() {
			if m.worker == wk {
				m.exited(exitDone)
			}
		})
	}
}

func (m slotEnv) Kill() {
	if m.worker != nil && !m.w.bug(NoKill) {
		m.w.log(m.worker.name, "is killed")
		m.worker.exit(exitKilled)
	}
}

func (m slotEnv) Stopped() bool { return m.worker.paused }

func (m slotEnv) Send(a *cluster.Assignment, withLogin bool) bool {
	if m.w.bug(AssignedOnce) {
		if m.sent == a.Revision {
			return true
		}
		m.sent = a.Revision
	}
	if out, _ := m.node.blocked(m.w.now, outOf); out > 0 && !m.node.connected(m.w.now) {
		return false
	}
	var l *login
	if withLogin {
		l = m.host.logins[m.slot]
	}
	for _, wk := range m.host.in(m.slot) {
		m.w.send(m.node, wk.node, wk.entry(func() { wk.assigned(a, l) }))
	}
	return true
}

func (m slotEnv) Steady(now time.Time) (time.Time, bool) { return m.pulse.Steady(now) }
func (m slotEnv) Detection() time.Duration               { return detection }

func (m slotEnv) Event(kind cluster.EventKind, text string) {
	m.w.result.Events++
	m.w.log(m.name, "%s: %s", kind, text)
}

func (m slotEnv) Log(string, error) {}

// heard passes a worker's heartbeat to the manager of its slot.
func (s *supervisor) heard(b *cluster.Heartbeat) {
	if m := s.managers[b.Slot]; m != nil && !m.ended {
		m.core.Heartbeat(s.clock(), b)
		m.step()
	}
}

// host returns the host of a name.
func (w *World) host(name string) *host {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.name == name })]
}

// workersOf returns the living processes of an instance, on all hosts.
func (w *World) workersOf(i cluster.Instance) (all []*worker) {
	for _, h := range w.hosts {
		all = append(all, h.workers...)
	}
	return slices.DeleteFunc(all, func(wk *worker) bool { return wk.slot.Instance != i })
}
