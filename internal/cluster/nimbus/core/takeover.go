package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// heir returns the worker whose standby can take a task over, a ready one if there is one; else nil.
func (c *Core) heir(t *topology, alias msgid.Alias) (best *cluster.Placement, ready bool) {
	for p, w := range t.all {
		if h := c.hosts[p.Supervisor]; h.barred() || !c.up(h) || !slices.Contains(p.Standbys, alias) && !slices.Contains(p.Incoming, alias) {
			continue
		}
		if s, ok := c.report(w, alias); ok && !ready {
			best, ready = p, s.Ready
		}
	}
	return best, ready
}

// failOver gives the tasks of lost workers to their standbys, and forgets the standbys of lost
// workers. A standby that is still loading takes over too: any other worker would begin with less.
func (c *Core) failOver(now time.Time, lost losses) (writes []Write) {
	for _, t := range c.inOrder() {
		l := t.layout()
		var events []cluster.Event
		for p := range t.all {
			at := t.record.WorkerSlot(p)
			if lost[at] == nil {
				continue
			}
			l.vacate(l.at(slot(p)))
			var taken []string
			for _, alias := range p.Tasks {
				if to, _ := c.heir(t, alias); to != nil {
					l.move(&t.record.Spec, alias, slot(p), slot(to), lost[at], false)
					taken = append(taken, fmt.Sprintf("%s in %s", alias, slot(to)))
				}
			}
			if len(taken) > 0 {
				events = append(events, takenOver(now, at, lost[at], taken))
			} else if len(p.Tasks) == 0 {
				events = append(events, cluster.Event{At: wall(now), Kind: cluster.WorkerLost, Slot: &at, Text: lost[at].Cause + ": its standbys are lost"})
			}
		}
		if next, changed := t.rearranged(l); changed {
			writes = append(writes, *t.write(next, events...))
		}
	}
	return writes
}

func takenOver(now time.Time, from cluster.WorkerSlot, loss *cluster.Loss, taken []string) cluster.Event {
	return cluster.Event{At: wall(now), Kind: cluster.WorkerLost, Slot: &from, Text: shorten(loss.Cause + ": standbys take over " + strings.Join(taken, ", "))}
}

// Offer gives the tasks of a worker that has died to those of their standbys that are ready. It returns nil if none is.
func (c *Core) Offer(now time.Time, q *cluster.Offer) *Write {
	t, w := c.workerIn(q.Slot)
	if w == nil || t != c.topologies[q.Slot.Instance.Name()] {
		return nil
	}
	var restarted []status.Task // the offer may be late, and its supervisor have given up waiting
	if b := w.heartbeat; b != nil && b.PID != q.PID {
		restarted = b.Tasks
	} else if b != nil {
		dead := *b
		dead.Standbys, w.heartbeat = nil, &dead
	}
	l, loss := t.layout(), q.Loss
	loss.Cause = shorten(loss.Cause)
	var taken []string
	for p, its := range t.placed {
		for _, alias := range p.Tasks {
			if its != w || !slices.Contains(q.Tasks, alias) || slices.ContainsFunc(restarted, func(s status.Task) bool { return s.Alias == alias }) {
				continue
			}
			if to, ready := c.heir(t, alias); ready {
				l.move(&t.record.Spec, alias, slot(p), slot(to), &loss, !c.hosts[p.Supervisor].barred())
				taken = append(taken, fmt.Sprintf("%s in %s", alias, slot(to)))
			}
		}
	}
	if len(taken) == 0 {
		return nil
	}
	write := t.write(t.change())
	if t.record.Handover.Is(cluster.ForPoint) {
		write.Record.Handover = nil
	} else if t.record.Handover.Export() != nil { // the worker has taken its part of the attempt with it
		write = c.perform(now, t, t.record.Lifecycle().Abandon(loss.Cause, true))
	}
	write.Record.Placement = l.tidy()
	return t.write(write.Record, append(write.Events, takenOver(now, q.Slot, &loss, taken))...)
}

// Revision returns that of an instance's record; 0 if it has none.
func (c *Core) Revision(i cluster.Instance) uint64 {
	if t := c.instance(i); t != nil {
		return t.revision
	}
	return 0
}
