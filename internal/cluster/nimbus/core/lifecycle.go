package core

import (
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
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
		Reports:  c.reports(t),
		Patience: lifecycle.PatienceFor(lifecycle.Millis(r.Spec.Settings.SnapshotEvery)),
		Inactive: r.Status == cluster.Inactive,
		// A restored spout of release 0.1 repeats nothing while it quiesces.
		Undrainable: !drains(&r.Spec) || len(r.Spec.Versions) == 0,
	}
	switch {
	case r.Rescale != nil:
		v.Obstacle = rescaleObstacle(&r.Spec, v.Tasks, r.Rescale.Spec.Parallelism(nil))
	case s.Goal() == lifecycle.ToSave || s.Goal() == lifecycle.ToMove:
		c.viewAttempt(now, t, v)
	}
	return v
}

func (c *Core) reports(t *topology) (r lifecycle.Reports) {
	r.Tasks, r.Missing = c.taskStates(t)
	return r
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
	case r.Rescale != nil:
		return c.performRescale(now, t, d)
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
