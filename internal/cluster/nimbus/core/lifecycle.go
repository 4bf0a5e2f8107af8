package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
)

// Nimbus drives package lifecycle. The State is a part of the record, the View comes of heartbeats,
// and each Decision is one write. So any other leader can go on from each step.

// advance takes the next step in a topology's life, if it is time.
func (c *Core) advance(now time.Time, t *topology) *Write {
	s := t.record.Lifecycle()
	if s.Idle() {
		return c.beginPoint(now, t)
	}
	if t.record.Handover.Is(cluster.ForPoint) {
		return c.advancePoint(now, t)
	}
	v := c.view(now, t, s)
	return c.perform(now, t, t.machine.Step(now.Sub(c.began).Milliseconds(), s, v))
}

func (c *Core) view(now time.Time, t *topology, s lifecycle.State) *lifecycle.View {
	r := t.record
	v := &lifecycle.View{
		Reports:     c.reports(t),
		Patience:    lifecycle.PatienceFor(lifecycle.Millis(r.Spec.Settings.SnapshotEvery)),
		Inactive:    r.Status == cluster.Inactive,
		Undrainable: !drains(&r.Spec),
	}
	if s.Goal() == lifecycle.ToSave || s.Goal() == lifecycle.ToMove {
		c.viewAttempt(now, t, v)
	}
	return v
}

func (c *Core) reports(t *topology) (r lifecycle.Reports) {
	r.Tasks, r.Missing = c.taskStates(t)
	return r
}

// taskStates returns how all tasks stand by the newest heartbeats, or why not.
func (c *Core) taskStates(t *topology) (all []status.Task, missing string) {
	for p, w := range t.placed {
		if !c.responsive(w) || w.heartbeat.Revision != t.revision {
			return nil, "worker " + slot(p).String() + " has sent no heartbeat yet"
		}
		for _, alias := range p.Tasks {
			k := slices.IndexFunc(w.heartbeat.Tasks, func(its status.Task) bool { return its.Alias == alias })
			if k < 0 || w.heartbeat.Tasks[k].Incarnation == 0 {
				return nil, "task " + alias.String() + " has yet to begin"
			}
			all = append(all, w.heartbeat.Tasks[k])
		}
	}
	if n := t.unplaced(); n > 0 {
		return nil, fmt.Sprintf("%d of %d tasks are placed nowhere", n, len(t.record.Spec.Tasks()))
	}
	return all, ""
}

// unplaced returns how many tasks have no place.
func (t *topology) unplaced() int {
	n := len(t.record.Spec.Tasks())
	for i := range t.record.Placement {
		n -= len(t.record.Placement[i].Tasks)
	}
	return n
}

// perform returns the write that carries a decision out; nil if it is to wait.
func (c *Core) perform(now time.Time, t *topology, d lifecycle.Decision) *Write {
	switch r := t.record; {
	case d.Do == lifecycle.Wait:
		return nil
	case d.Do == lifecycle.Settle:
		next := t.change()
		if next.Start = nil; r.Start.ID == "" {
			return t.write(next)
		}
		return t.write(next, news(now, "all tasks have snapshots of their own: savepoint %s is not needed any more", r.Start.ID))
	case onProbation(r):
		return t.started(now)
	case d.Do == lifecycle.Park:
		return c.park(now, t, d.Next)
	case r.Handover.Saves() && d.Do != lifecycle.Pass:
	case r.Drain != nil:
		return t.performDrain(now, d)
	case r.Start.Flushes():
		return t.flush(now, d.Next)
	}
	return c.performHandover(now, t, d)
}

func duration(ms lifecycle.Millis) time.Duration { return time.Duration(ms) * time.Millisecond }
