package core

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/schedule"
	"github.com/askback/askback/internal/status"
)

// A worker is the knowledge about one worker in its slot.
type worker struct {
	since         time.Time // when it was placed there, or when nimbus began to lead
	placed        moment    // the same
	signs         signs
	lastHeartbeat time.Time // or keepalive; zero: never
	heartbeat     *cluster.Heartbeat

	process       *cluster.Process // of its supervisor's heartbeat; nil: not in one yet
	endsSince     time.Time        // when its process was first reported to end again and again; zero: it does not
	startFailures int              // how many heartbeats in a row of its supervisor reported that it cannot run
}

// workerIn returns the worker that is placed in a slot, or nil, and its topology.
func (c *Core) workerIn(s cluster.WorkerSlot) (*topology, *worker) {
	t := c.instance(s.Instance)
	if t == nil {
		return nil, nil
	}
	return t, t.workers[schedule.Slot{Supervisor: s.Supervisor, Number: s.Number}]
}

// WorkerHeartbeat records a worker's heartbeat, which arrived at a moment.
func (c *Core) WorkerHeartbeat(now time.Time, b *cluster.Heartbeat) {
	if e := c.retired[b.Slot.Instance]; e != nil {
		e.last = c.clock.now
	}
	t, w := c.workerIn(b.Slot)
	if w == nil {
		c.noteStray(now, b)
	}
	if w == nil || w.outdated(now, b) {
		return
	}
	if w.heartbeat == nil || w.heartbeat.PID != b.PID {
		w.signs.begin()
	}
	w.signs.add(&c.clock, now)
	w.lastHeartbeat, w.heartbeat = now, b
	t.countLost(b)
	t.compareFacts(b)
	c.urgent = c.urgent || t.record.Handover != nil || onProbation(t.record) || t.record.Start.Flushes()
}

// WorkerKeepalive records a keepalive of the worker in a slot, which arrived at a moment.
func (c *Core) WorkerKeepalive(now time.Time, of cluster.WorkerSlot, k cluster.Keepalive) {
	_, w := c.workerIn(of)
	if w != nil && w.heartbeat != nil && k.Of(w.heartbeat.Started) {
		w.signs.add(&c.clock, now)
		w.lastHeartbeat = now
	}
}

// outdated reports whether a heartbeat is of a process that another has replaced in its slot. It applies only while the
// newer process sends heartbeats: the wall clock, which orders the two, may have jumped.
func (w *worker) outdated(now time.Time, b *cluster.Heartbeat) bool {
	return w.heartbeat != nil && w.heartbeat.PID != b.PID && b.Started.Before(w.heartbeat.Started) && now.Sub(w.lastHeartbeat) < 4*cluster.HeartbeatEvery
}

// maxStartFailures is how many heartbeats in a row a supervisor must have reported that a worker cannot run: the first
// ones may be older than the assignment.
const maxStartFailures = 3

// noteProcesses notes how a supervisor sees the workers that are placed with it.
func (c *Core) noteProcesses(now time.Time, b *cluster.HostHeartbeat) {
	for i := range b.Workers {
		p := &b.Workers[i]
		_, w := c.workerIn(p.Slot)
		if w == nil || p.Slot.Supervisor != b.Name {
			continue
		}
		w.process = p
		if !endsAgain(now, p) {
			w.endsSince = time.Time{}
		} else if w.endsSince.IsZero() {
			w.endsSince = now
		}
		if p.State != cluster.ProcessFailed || p.Fenced {
			w.startFailures = 0
			continue
		}
		w.startFailures++
	}
}

// lost reports whether a worker is given up, and why: neither it nor its supervisor has given a sign of life for too long.
func (c *Core) lost(now time.Time, p *cluster.Placement, w *worker) (*cluster.Loss, bool) {
	h := c.hosts[p.Supervisor]
	if h == nil {
		h = &host{}
	}
	if !c.silent(w.placed, &w.signs) || !c.silent(w.placed, &h.signs) {
		return nil, false
	}
	last := slices.MaxFunc([]time.Time{w.lastHeartbeat, h.lastHeartbeat}, time.Time.Compare)
	if last.IsZero() {
		last = w.since
	}
	silent := min(c.silence(w.placed, &w.signs), c.silence(w.placed, &h.signs))
	return &cluster.Loss{
		Cause:    "supervisor " + p.Supervisor + " and its worker " + slot(p).String() + " were silent for " + silent.Round(100*time.Millisecond).String(),
		LastSeen: wall(last), DetectedAt: wall(now),
	}, true
}

// tasks returns those of the worker's last heartbeat.
func (w *worker) tasks() []status.Task {
	if w.heartbeat == nil {
		return nil
	}
	return w.heartbeat.Tasks
}
