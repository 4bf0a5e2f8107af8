package clustersim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// A standby is the model of one: it is ready some time after its start.
type standby struct {
	readyAt time.Duration
	format  int
	leaving bool
}

// withStandbys has most programs of a scenario with standbys declare some.
func (w *World) withStandbys(s *cluster.Spec) {
	if !w.scenario.Standbys {
		return
	}
	k := w.rand.IntN(4)
	s.Operators[0].Standby, s.Operators[1].Standby = k > 2, k > 0
}

// drainHost drains a host, or lets it have workers again.
func (u *user) drainHost() {
	q := &cluster.DrainHostRequest{Name: some(u.w, u.w.hosts).name, Undo: u.w.chance(3)}
	u.do(fmt.Sprintf("drain (undo %v)", q.Undo), q.Name, func(t *term, ctx context.Context, answer reply) {
		_, err := t.loop.DrainHost(ctx, q)
		answer(nil, err)
	})
}

func (wk workerEnv) Follow(alias msgid.Alias) {
	if wk.members[alias] != nil || wk.standbys[alias] != nil {
		wk.w.violate("I13", "%s starts a standby of %v, whose files are in use", wk.name, alias)
	}
	wk.standbys[alias] = &standby{readyAt: wk.w.now + wk.w.between(0, time.Second), format: wk.core.Assignment().Format}
}

func (wk workerEnv) Unfollow(alias msgid.Alias) {
	wk.standbys[alias].leaving = true
	wk.after(wk.w.between(time.Millisecond, 60*time.Millisecond), func() {
		delete(wk.standbys, alias)
		wk.core.Unfollowed(alias)
		wk.step()
	})
}

// promote has a task that starts take its standby.
func (wk *worker) promote(alias msgid.Alias) {
	if s := wk.standbys[alias]; s != nil {
		if s.leaving || s.format != wk.core.Assignment().Format {
			wk.w.violate("I13", "%s starts %v from a standby that ends, or has other rules", wk.name, alias)
		}
		delete(wk.standbys, alias)
		wk.w.result.Promotions++
	}
}

func (wk *worker) ready(alias msgid.Alias) bool {
	s := wk.standbys[alias]
	return s != nil && !s.leaving && wk.w.now >= s.readyAt
}

func (wk *worker) reportStandbys() (all []status.Standby) {
	for _, alias := range wk.spec.Tasks() {
		if s := wk.standbys[alias]; s != nil && !s.leaving {
			all = append(all, status.Standby{Alias: alias, Ready: wk.ready(alias) || wk.w.bug(ReadyEarly)})
		}
	}
	return all
}

func (m slotEnv) Offer(q *cluster.Offer) {
	m.w.oracle.offered[q.Loss] = q.Slot
	if m.w.bug(NotHeldBack) {
		m.core.Offered(m.clock(), q, 0)
	}
	request(&m.supervisor.proc, 400*time.Millisecond, func(t *term, ctx context.Context, answer func(*cluster.OfferReply, error)) {
		answer(t.loop.Offer(ctx, q))
	}, func(r *cluster.OfferReply, err error) {
		if err == nil {
			m.core.Offered(m.clock(), q, r.Revision)
			m.step()
		}
	})
}

// drained reports whether the bucket says that a host is to have no workers.
func (w *World) drained(host string) bool {
	e := w.bucket.keys[hostKey+host]
	return e.host != nil && !e.gone && e.host.Drained
}

// workerOf returns the process of a placement, or nil.
func (w *World) workerOf(r *cluster.Record, p *cluster.Placement) *worker {
	if in := w.host(p.Supervisor).in(r.WorkerSlot(p)); len(in) > 0 {
		return in[0]
	}
	return nil
}

// placementOf returns what a record, which may be nil, has in a slot.
func placementOf(r *cluster.Record, host string, slot int) (p cluster.Placement) {
	for i := 0; r != nil && i < len(r.Placement); i++ {
		if r.Placement[i].Supervisor == host && r.Placement[i].Slot == slot {
			p = r.Placement[i]
		}
	}
	return p
}

// standbys judges the standbys of a record, and the tasks that it moves.
func (o *oracle) standbys(was, r *cluster.Record) {
	w, seen := o.w, map[msgid.Alias]bool{}
	for _, p := range r.Placement {
		for _, alias := range p.Standbys {
			if seen[alias] || slices.ContainsFunc(r.Placement, func(q cluster.Placement) bool { return q.Supervisor == p.Supervisor && slices.Contains(q.Tasks, alias) }) {
				w.violate("I13", "%s has a second standby of %v, or one on the task's host %s", r.Instance, alias, p.Supervisor)
			}
			seen[alias] = true
		}
		before := placementOf(was, p.Supervisor, p.Slot)
		for _, alias := range p.Tasks {
			if slices.Contains(before.Tasks, alias) {
				continue
			}
			if w.drained(p.Supervisor) {
				w.violate("I13", "task %v of %s is placed on %s, which is drained", alias, r.Instance, p.Supervisor)
			}
			if !slices.Contains(before.Incoming, alias) {
				continue
			}
			w.result.Moves++
			if wk := w.workerOf(r, &p); w.scenario.Faults == 0 && r.Drain == nil && (wk == nil || !wk.ready(alias)) {
				w.violate("I13", "task %v of %s moves before its standby is ready", alias, r.Instance)
			}
		}
	}
}

// restarted judges the process that follows a dead one. While nimbus is well, it gets no task that
// a standby is about to take: it could fence that.
func (o *oracle) restarted(wk *worker) {
	if o.w.scenario.Faults != WorkerCrash {
		return
	}
	o.w.at(20*time.Millisecond, func() {
		p := placementOf(o.recordOf(wk.slot.Instance), wk.slot.Supervisor, wk.slot.Number)
		for _, alias := range wk.first.Tasks {
			if wk.alive && slices.Contains(p.Standbys, alias) && o.w.lostBy(wk.slot, alias) {
				o.w.violate("I13", "%s is started with task %v, which its standby has taken over", wk.name, alias)
			}
		}
	})
}

// lostBy reports whether a task is where it is because the worker in a slot has died.
func (w *World) lostBy(slot cluster.WorkerSlot, alias msgid.Alias) bool {
	return slices.ContainsFunc(w.oracle.recordOf(slot.Instance).Placement, func(p cluster.Placement) bool {
		if !slices.Contains(p.Tasks, alias) || p.Lost == nil {
			return false
		}
		return p.Lost.Silent == slot || w.oracle.offered[*p.Lost] == slot
	})
}

// judgeStandbys judges that no move is left, that drained hosts are empty, and that there are the
// standbys that programs declare, as far as there is room.
func (w *World) judgeStandbys() string {
	for _, c := range w.bucket.records() {
		r, has := c.Record, map[msgid.Alias]bool{}
		for _, p := range r.Placement {
			wk := w.workerOf(r, &p)
			switch {
			case r.Move != "" || len(p.Incoming) > 0:
				return fmt.Sprintf("I13 tasks of %s are still moving", r.Instance)
			case w.drained(p.Supervisor) && (len(p.Standbys) > 0 || w.roomBeside(r, p.Supervisor)):
				return fmt.Sprintf("I13 %s has a worker on %s, which is drained", r.Instance, p.Supervisor)
			case len(wk.standbys) != len(p.Standbys):
				return fmt.Sprintf("I13 %s keeps %d standbys, and should keep %v", wk.name, len(wk.standbys), p.Standbys)
			}
			for _, alias := range p.Standbys {
				has[alias] = wk.ready(alias) && wk.permits(alias)
			}
		}
		for _, p := range r.Placement {
			for _, alias := range p.Tasks {
				if want := r.Spec.Operator(alias.Operator).Standby && r.Start == nil && w.roomBeside(r, p.Supervisor); want != has[alias] {
					return fmt.Sprintf("I13 task %v of %s has a standby: %v, want %v", alias, r.Instance, has[alias], want)
				}
			}
		}
	}
	return ""
}

// roomBeside reports whether another host has a free slot, or a worker of a topology.
func (w *World) roomBeside(r *cluster.Record, name string) bool {
	others := map[string]int{}
	for _, c := range w.bucket.records() {
		for _, p := range c.Record.Placement {
			if c.Record.Instance != r.Instance {
				others[p.Supervisor]++
			}
		}
	}
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return h.name != name && !w.drained(h.name) && others[h.name] < w.scenario.Slots })
}
