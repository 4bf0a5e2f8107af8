package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// DrainHost decides whether a supervisor is to have no workers, or may have some again. It returns
// the host as it is to be stored, or nil if it is so already; call Drained when it is.
func (c *Core) DrainHost(now time.Time, q *cluster.DrainHostRequest) (*cluster.Host, error) {
	if err := cluster.CheckName("supervisor", q.Name, msgid.MaxName); err != nil {
		return nil, cluster.CodeBadRequest.Errorf("%v", err)
	}
	h := c.hosts[q.Name]
	switch {
	case h == nil:
		return nil, cluster.CodeNotFound.Errorf("no supervisor is called %s", q.Name)
	case !c.ready(now):
		return nil, cluster.CodeUnavailable.Errorf("nimbus has just begun to lead, and waits for its supervisors' heartbeats")
	case q.Look || h.Drained != q.Undo:
		return nil, nil
	}
	next := *h
	if next.Drained = !q.Undo; q.Undo {
		return &next.Host, nil
	}
	after, lost := *c, c.losses(now)
	after.hosts = maps.Clone(c.hosts)
	after.hosts[q.Name] = &next
	for _, t := range c.inOrder() {
		if t.record.Status == cluster.Killing {
			continue
		}
		w, lack := after.evacuated(now, t.record, lost)
		if tasks, _, _ := t.on(q.Name); lack != "" && tasks > 0 {
			lack = strings.Replace(lack, "no supervisor is there", "no other supervisor takes workers", 1)
			return nil, cluster.CodeConflict.Errorf("supervisor %s is not drained, since the other supervisors have no room for its tasks: %s", q.Name, c.withDrained(lack))
		}
		if w != nil {
			after = *after.with(w.Record)
		}
	}
	return &next.Host, nil
}

// Drained must be called when the result of DrainHost is in the bucket.
func (c *Core) Drained(h *cluster.Host) { c.hosts[h.Name].Drained, c.unchangedFor = h.Drained, nil }

// evacuated returns the write that moves a topology's tasks off the drained hosts at once, or what
// is lacking; neither if it has none there. A task that has a standby goes to that.
func (c *Core) evacuated(now time.Time, r *cluster.Record, lost losses) (w *Write, lack string) {
	name, why := r.Spec.Name, moved(now, cluster.MoveDrainHost)
	t, leaving := c.topologies[name], maps.Clone(lost)
	l := t.layout()
	for p := range t.placed {
		if h := c.hosts[p.Supervisor]; h == nil || !h.Drained {
			continue
		}
		leaving[r.WorkerSlot(p)] = why
		for _, alias := range p.Tasks {
			if to, _ := c.heir(t, alias); to != nil {
				l.move(&r.Spec, alias, slot(p), slot(to), why, false)
			}
		}
	}
	if len(leaving) == len(lost) {
		return nil, ""
	}
	next, _ := t.rearranged(l)
	after := c.with(next)
	a := after.schedule(leaving, name)
	for _, s := range a.Shortages {
		if s.Topology == name && len(s.Waiting) > 0 {
			return nil, s.Reason
		}
	}
	next.Placement = after.topologies[name].placement(now, &a, leaving)
	return t.write(next, assigned(now, "%s: %s", why.Cause, describePlacement(next.Placement))), ""
}

// on counts what a topology and its next instance have on a host.
func (t *topology) on(host string) (tasks, standbys, workers int) {
	for ; t != nil; t = t.next {
		for p := range t.all {
			if p.Supervisor == host {
				tasks, standbys, workers = tasks+len(p.Tasks), standbys+len(p.Followed()), workers+1
			}
		}
	}
	return tasks, standbys, workers
}

// LeftOn returns what is left on a supervisor that DrainHost has found.
func (c *Core) LeftOn(now time.Time, name string) *cluster.DrainHostReply {
	h := c.hosts[name]
	left := &cluster.DrainHostReply{Name: name, Drained: h.Drained}
	for _, t := range c.inOrder() {
		tasks, standbys, workers := t.on(name)
		left.Tasks, left.Standbys, left.Workers = left.Tasks+tasks, left.Standbys+standbys, left.Workers+workers
		if tasks > 0 && h.Drained {
			left.Waits = append(left.Waits, t.record.Spec.Name+" "+c.moveWaits(now, t))
		}
	}
	if c.up(h) {
		left.Workers = max(left.Workers, len(h.heartbeat.Workers))
	}
	return left
}

// moveWaits returns why tasks of a topology are still on a drained host.
func (c *Core) moveWaits(now time.Time, t *topology) string {
	r := t.record
	switch n, behind, _ := c.awaited(now, t); {
	case r.Status == cluster.Killing:
		return "is being killed"
	case pinned(r):
		return fmt.Sprintf("is in the middle of its %s", r.Handover.Kind)
	case behind >= 1<<20:
		return fmt.Sprintf("waits for %s, with %d MiB to read", numeral.Plural(n, "standby"), behind>>20)
	case n > 0:
		return "waits for " + numeral.Plural(n, "standby")
	}
	if _, lack := c.evacuated(now, r, c.losses(now)); lack != "" || r.Shortage != "" {
		return "finds no room elsewhere: " + cmp.Or(lack, r.Shortage)
	}
	return "is about to move"
}

// withDrained adds to a lack of room that a supervisor is drained, if one is.
func (c *Core) withDrained(lack string) string {
	if lack == "" {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(c.hosts)) {
		if c.hosts[name].Drained {
			return fmt.Sprintf("%s; supervisor %s is drained until \"askback drain-host %[2]s --undo\"", lack, name)
		}
	}
	return lack
}
