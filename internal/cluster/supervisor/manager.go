package supervisor

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/beat"
	"github.com/askback/askback/internal/cluster/supervisor/core"
)

// A workerManager looks after one slot. One goroutine owns all fields but those marked as shared; others send to its
// inbox.
type workerManager struct {
	*Supervisor
	slot    cluster.WorkerSlot
	log     *zap.Logger
	out     *output
	helpers sync.WaitGroup // the goroutines that wait for something on its behalf

	// The inbox. The newest update and heartbeat count; of the others at most one is under way.
	updates    chan update
	heartbeats chan *nats.Msg
	prepared   chan prepared
	exits      chan exit
	answers    chan offerAnswer

	core   *core.Manager   // decides
	work   context.Context // of helpers; ends with manage
	login  *login          // nil: none yet, or an open cluster
	path   string          // of the program that was prepared
	run    *run            // nil: no process
	opened uint64          // keys.opened, as it was seen last

	spare     *spare      // nil: none
	spares    chan *spare // one that was being started; nil: it could not be
	sparing   bool        // one is being started
	spareless bool        // the worker's program bears no spare process
	other     bool        // the newest worker is in the slot's other cgroup: see savedProcess.group

	relay  atomic.Pointer[relay]                // shared: of the output of the newest process; nil: none
	status atomic.Pointer[cluster.WorkerStatus] // shared: how it stands
}

// An update is the new desired state of a slot: see core.Manager.Update.
type update struct {
	desired *core.Desired
	forget  bool
}

// A run is the process of a slot, as the system has it.
type run struct {
	*process
	saved    savedProcess
	forked   strays       // processes it had forked into other sessions when it was ordered to stop
	oomKills uint64       // of its cgroup before
	began    mark         // where its output begins
	threads  *threadWatch // nil until one of its tasks has a standby
}

func (s *Supervisor) newManager(slot cluster.WorkerSlot) *workerManager {
	m := &workerManager{
		Supervisor: s, slot: slot,
		log:     s.cfg.Log.With(zap.String("worker", slot.String())),
		out:     &output{s.dir.output(slot), s.cfg.MaxLog, s.cfg.LogFiles},
		updates: make(chan update, 1), heartbeats: make(chan *nats.Msg, 1), prepared: make(chan prepared, 1), exits: make(chan exit, 1), spares: make(chan *spare, 1),
		answers: make(chan offerAnswer),
	}
	var covers *core.Login
	if l := (&login{}); s.dir.get(slot, loginFile, l) {
		m.login, covers = l, &l.Login
	}
	m.core = core.NewManager(slotEnv{m}, slot, s.cfg.StopWait, s.user == nil || s.open(), covers)
	m.core.LivedUntil(m.out.lived(time.Time{}))
	return m
}

// sendLatest puts a value into a channel of one, in place of the one that waits there. Only one goroutine may put.
func sendLatest[T any](c chan T, v T) {
	select {
	case <-c:
	default:
	}
	c <- v
}

// manage looks after the slot until it is not wanted and has no process, or until ctx ends: then the process lives on.
func (m *workerManager) manage(ctx context.Context) {
	defer m.helpers.Wait()
	work, stop := context.WithCancel(ctx)
	defer stop()
	m.work = work
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		if m.run != nil {
			m.keepRelay()
		}
		if n := m.keys.opened.Load(); n != m.opened {
			m.opened = n
			m.core.Unblock()
		}
		m.keepSpare(time.Now())
		m.core.Step(time.Now())
		m.publishStatus()
		if m.core.Ended() {
			m.cleanUp()
			return
		}
		timer.Reset(beat.Within(m.core.Pause(time.Now())))
		select {
		case w := <-m.updates:
			m.core.Update(w.desired, w.forget)
		case b := <-m.heartbeats:
			m.onHeartbeat(b)
		case p := <-m.prepared:
			m.onPrepared(p)
		case <-m.dying():
			m.core.Dying(time.Now())
		case a := <-m.answers:
			m.core.Offered(time.Now(), a.offer, a.revision)
		case e := <-m.exits:
			m.onExit(e, time.Now())
		case m.spare = <-m.spares:
			m.sparing, m.spareless = false, m.spare == nil
			if m.spare != nil {
				m.log.Debug("the spare process can take over", zap.Int("pid", m.spare.pid))
			}
		case <-timer.C:
		case <-ctx.Done():
			m.leave()
			return
		}
	}
}

// awaitSpare waits for a spare process that is being started, and ends it.
func (m *workerManager) awaitSpare() {
	if m.sparing {
		m.spare, m.sparing = <-m.spares, false
	}
	m.dropSpare()
}

// leave ends the watching. The process and its relay live on.
func (m *workerManager) leave() {
	m.awaitSpare()
	if m.run != nil {
		m.run.close()
		m.run.threads.close()
		m.run.began.close()
	}
	if r := m.relay.Load(); r != nil {
		r.close()
	}
}

// onPrepared passes on what was prepared.
func (m *workerManager) onPrepared(p prepared) {
	done := core.Prepared{Err: p.err, Permanent: permanent(p.err)}
	if p.err == nil {
		if done.Program = p.sha; p.login != nil {
			m.login, done.Login = p.login, &p.login.Login
		}
		m.path = p.path
	}
	m.core.Prepared(time.Now(), done)
}

// onExit passes on how a process ended, and kills what it has left behind.
func (m *workerManager) onExit(e exit, now time.Time) {
	r, hung := m.run, m.core.Run().Hung()
	r.threads.close()
	group := r.saved.group(m.slot)
	m.limits.groups.kill(group)
	r.forked.kill()
	m.dir.drop(m.slot, processFile)
	end := &ending{exit: e, hung: hung, shared: r.saved.Need.Undeclared, limits: r.saved.Limits, report: m.out.report(r.began)}
	r.began.close()
	if r.saved.Need.Memory > 0 {
		end.limit = size(r.saved.Need.Memory)
	}
	end.oom = end.limit != "" && end.report.oom || m.limits.groups.oomKills(group) > r.oomKills
	m.run = nil
	m.core.Exited(now, core.End{
		Cause: end.cause(), Remedy: end.remedy(), OOM: end.oom, Stopped: end.stopped(), Fenced: e.is(cluster.ExitFenced),
		Report:    end.report.marked(),
		Permanent: end.permanent(), ByOthers: end.killedByOthers(),
	})
}

// publishStatus publishes the state of the slot.
func (m *workerManager) publishStatus() {
	w := m.core.Worker()
	if m.run != nil {
		w.Process.Limits = m.run.saved.Limits
	}
	m.status.Store(&w)
}

// cleanUp removes the files of a slot that is not desired any more.
func (m *workerManager) cleanUp() {
	m.awaitSpare()
	for _, other := range []bool{false, true} {
		m.limits.groups.remove((&savedProcess{Other: other}).group(m.slot))
	}
	m.dropRelay()
	if !m.core.Forget() {
		return
	}
	if err := m.dir.forget(m.slot); err != nil {
		m.log.Warn("cannot remove the worker's directory", zap.Error(err))
	}
}

// onHeartbeat passes a worker's heartbeat on.
func (m *workerManager) onHeartbeat(message *nats.Msg) {
	var b cluster.Heartbeat
	if json.Unmarshal(message.Data, &b) == nil {
		m.core.Heartbeat(time.Now(), &b)
	}
}

// slotEnv does what a slot's core decides.
type slotEnv struct{ *workerManager }

var _ core.Env = slotEnv{}

// Prepare fetches the program and login of a worker on another goroutine.
func (m slotEnv) Prepare(w *core.Desired) {
	old := m.login
	m.helpers.Go(func() { m.prepared <- m.prepare(m.work, m.workerManager, w, old) })
}

// RefreshLogin asks for a login on another goroutine.
func (m slotEnv) RefreshLogin(w *core.Desired) {
	old := m.login
	m.helpers.Go(func() {
		l, err := m.askLogin(m.work, m.slot, w, old)
		m.prepared <- prepared{login: l, err: err}
	})
}

func (m slotEnv) Terminate() {
	m.log.Info("stopping", zap.Int("pid", m.run.pid))
	m.run.forked = m.run.strays()
	m.run.signal(syscall.SIGTERM)
}

// Kill kills a process, and all that it has forked.
func (m slotEnv) Kill() {
	m.run.kill()
	m.limits.groups.kill(m.run.saved.group(m.slot))
}

func (m slotEnv) Spare(w *core.Desired) bool { return m.spare.fits(w, m.need(w)) }

func (m slotEnv) Stopped() bool { return m.run.stopped() }

func (m slotEnv) Send(a *cluster.Assignment, login bool) bool {
	sent := *a
	sent.Memory = m.run.saved.Need.Memory
	if login && m.login != nil {
		sent.JWT = m.login.JWT
	}
	text, err := json.Marshal(sent)
	return err == nil && m.nc.Publish(m.subjects.Worker(m.slot, cluster.VerbAssign), text) == nil
}

func (m slotEnv) Steady(now time.Time) (time.Time, bool) { return m.pulse.Steady(now) }

func (m slotEnv) Event(kind cluster.EventKind, text string) {
	m.events.Publish(cluster.Event{Kind: kind, Instance: m.slot.Instance, Slot: &m.slot, Text: text})
}

func (m slotEnv) Log(text string, err error) {
	if err != nil {
		m.log.Warn(text, zap.Error(err))
		return
	}
	m.log.Info(terminal.Line(withhold.Values(withhold.Reveal(text))))
}
