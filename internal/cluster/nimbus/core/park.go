package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

// Operators in trouble are parked (docs/design/savepoints.md) for a handover, or because a user asks about state that
// they cannot show otherwise. In a topology that has failed or is stopped they stay so. Any other
// one tries again when the handover has ended, or when nobody has asked for a while.

const (
	// askedFor is that while. It is longer than the pauses between the requests of one command.
	askedFor = 10 * time.Second
	// longestInspection keeps a script that polls from stopping a topology whose trouble is over.
	longestInspection = time.Minute
)

// An inspection tells since when parked tasks can answer, and when a user has last asked.
type inspection struct{ ready, asked time.Time }

// unparkable returns why no operator of a topology can be parked; "" if they can.
func (t *topology) unparkable() string {
	switch r, s := t.record, t.record.Lifecycle(); {
	case r.Spec.Strategy != "backtrack":
		return "its strategy is " + r.Spec.Strategy + ", not backtrack"
	case s.Outdated():
		return "its log has the rules of an older format"
	case r.Next() != nil:
		return "it is being drained for another program"
	}
	for p, w := range t.placed {
		if w.startFailures >= maxStartFailures {
			return fmt.Sprintf("worker %s cannot run", slot(p))
		}
		for _, its := range w.tasks() {
			if its.State == status.Failed && !its.Parkable && !its.Fenced {
				return fmt.Sprintf("task %s cannot be restored", its.Alias)
			}
		}
	}
	return ""
}

// parks reports whether a topology has a handover that may go around operators.
func (t *topology) parks() bool {
	h := t.record.Handover
	return h.Saves() && h.Kind != cluster.ForPoint && t.unparkable() == ""
}

// suspects returns the operators of the workers that keep ending. Exits alone are not enough: a
// worker that others have killed some times works well in between.
func (t *topology) suspects() (all []string) {
	broken := t.record.Handover != nil && t.record.Handover.Attempt >= manyExits
	for p, w := range t.placed {
		its := w.process
		if its == nil || its.Fenced || w.endsSince.IsZero() || its.State != cluster.ProcessWaiting && its.OOM.Times < manyOOMs && !broken {
			continue
		}
		for _, alias := range p.Tasks {
			all = append(all, alias.Operator)
		}
	}
	return all
}

// operators returns those of the tasks for which a condition holds, by the last heartbeats.
func (t *topology) operators(holds func(*status.Task) bool) (all []string) {
	for _, w := range t.placed {
		for _, its := range w.tasks() {
			if holds(&its) {
				all = append(all, its.Alias.Operator)
			}
		}
	}
	return all
}

func (t *topology) has(such func(*status.Task) bool) bool { return len(t.operators(such)) > 0 }

// troubled reports whether a drain would not end without parking.
func (t *topology) troubled() bool {
	return t.record.Status == cluster.Failed || t.record.Parked != "" || len(t.suspects()) > 0 || t.has(lifecycle.InTrouble)
}

// mute reports whether a task answers no question unless it is parked.
func mute(t *status.Task) bool {
	return lifecycle.InTrouble(t) && (t.State == status.Failed || t.State == status.Restarting || t.Problem.Kind == health.Call)
}

// Inspect must be called before tasks are asked about their state. It returns the write that parks
// those which could not answer, or nil. A read names the one operator that it asks, and never interrupts a call. An
// upgrade or a rescale names none, since it must describe them all.
func (c *Core) Inspect(now time.Time, name, only string) *Write {
	t := c.topologies[name]
	if t == nil {
		return nil
	}
	t.inquiry.asked = now
	silent := slices.Concat(t.suspects(), t.operators(func(its *status.Task) bool {
		return mute(its) && (only == "" || its.State == status.Failed || its.Problem.Kind != health.Call)
	}))
	silent = slices.DeleteFunc(silent, func(operator string) bool { return only != "" && operator != only })
	next := t.withoutPoint().change()
	next.Parked = next.Parked.With(silent...)
	if next.Parked == t.record.Parked || idle(next) != nil || t.unparkable() != "" {
		return nil
	}
	return t.write(next, news(now, "parked, so that the state can be read: %s", next.Parked))
}

// Unreadable returns an error if a task has failed and cannot be parked.
func (c *Core) Unreadable(name string, task msgid.Alias) error {
	t := c.topologies[name]
	if t == nil || !t.has(func(its *status.Task) bool { return its.Alias == task && its.State == status.Failed }) {
		return nil
	}
	if why := t.unparkable(); why != "" {
		return cluster.CodeConflict.Errorf("%s has failed, and the state of task %s cannot be read, since %s: remove the cause and activate it", name, task, why)
	}
	return nil
}

// endInspection lets the operators try again that Inspect has parked, if it is time.
func (t *topology) endInspection(now time.Time) *Write {
	if t.record.Parked == "" {
		t.inquiry = inspection{}
		return nil
	}
	loads := func(its *status.Task) bool { // that may take longer than a command waits
		return t.record.Parked.Has(its.Alias.Operator) && (its.State == status.Starting || its.State == status.Restarting)
	}
	if t.inquiry.ready.IsZero() || t.has(loads) {
		t.inquiry = inspection{now, now}
	}
	next := t.change()
	if unpark(next); next.Parked != "" || now.Sub(t.inquiry.asked) < askedFor && now.Sub(t.inquiry.ready) < longestInspection {
		return nil
	}
	return t.write(next, news(now, "no longer parked: %s", t.record.Parked))
}

// unpark ends the parking in a record, which is a copy, unless something needs it.
func unpark(r *cluster.Record) {
	if r.Status != cluster.Failed && !r.Stopped && !r.Handover.Saves() {
		r.Parked = ""
	}
}

// park performs lifecycle.Park. An attempt that has begun to write begins anew, and does not count:
// parked tasks may be restored, and the next workers must be launched with their Flush.
func (c *Core) park(now time.Time, t *topology, s lifecycle.State) *Write {
	next, h := t.change(), *t.record.Handover
	if s.Phase() != lifecycle.Preparing {
		s = s.SaveAnew()
		c.nameAttempt(next.Spec.Name, &h)
	}
	setState(now, &h, s)
	next.Handover, next.Parked = &h, s.Parked()
	return t.write(next, news(now, "parked, so that the %s takes their input along: %s", h.Kind, s.Parked()))
}

// flush stores a step of the drain with which an instance begins.
func (t *topology) flush(now time.Time, s lifecycle.State) *Write {
	next, start := t.change(), *t.record.Start
	p := s.Persisted()
	start.Flush, start.Look, next.Start = p.Flush, p.Look, &start
	if p.Flush {
		return t.write(next)
	}
	return t.write(next, news(now, "the tuples that were in flight are processed"))
}
