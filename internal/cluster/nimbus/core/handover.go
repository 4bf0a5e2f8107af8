package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
)

// A handover moves a topology's state to a store, and from there to its next instance if it has
// one. Record.Handover holds the state of that, and becomes a HandoverResult.

// mostResults bounds those that a record keeps.
const mostResults = 20

// mostEarlier bounds the earlier instances that a record names.
const mostEarlier = 10

// doing tells a user what a step is for.
var doing = map[cluster.HandoverStep]string{
	lifecycle.Preparing: "preparing",
	lifecycle.Writing:   "writing the state",
	lifecycle.Loading:   "loading the state into the new workers",
	lifecycle.Draining:  "draining",
	lifecycle.Cutting:   "moving the last changes",
	lifecycle.Storing:   "storing the last changes",
	lifecycle.Starting:  "loading the savepoint",
	cluster.Resuming:    "replacing the program",
}

// An attempt is what a leader knows of one beyond the record.
type attempt struct {
	id       string
	asked    bool   // the caller was asked to prepare it
	prepared bool   // it has
	lack     string // or why it could not
	room     int64  // of the store of a restore point; 0: unknown

	placement []cluster.Placement // of the next instance, as the last view has found it
}

// performHandover is perform for a topology with a Handover.
func (c *Core) performHandover(now time.Time, t *topology, d lifecycle.Decision) *Write {
	next, h := t.change(), *t.record.Handover
	next.Handover = &h
	setState(now, &h, d.Next)
	switch d.Do {
	case lifecycle.Export:
		if h.Next == nil {
			break
		}
		n := *h.Next
		n.Placement, h.Next = t.attempt.placement, &n
		for _, its := range c.reports(t).Tasks {
			n.Incarnation = max(n.Incarnation, its.Incarnation)
		}
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.Assigned, Text: "the next instance, " + h.ID + ", is " + describePlacement(n.Placement)})
	case lifecycle.Saved:
		return t.saved(now)
	case lifecycle.Commit:
		return t.succeed(now, now.Add(-duration(d.After)))
	case lifecycle.Retry:
		c.nameAttempt(next.Spec.Name, &h)
		return t.write(next, news(now, "the %s is tried again: %s", h.Kind, shorten(d.Why)))
	case lifecycle.GiveUp:
		return t.giveUp(now, d)
	}
	return t.write(next)
}

// setState stores a state in a handover, which is a copy, and keeps the account of its pauses.
func setState(now time.Time, h *cluster.Handover, s lifecycle.State) {
	p := s.Persisted()
	h.Step, h.Doing, h.Attempt, h.Look = p.Phase, doing[p.Phase], p.Attempt, p.Look
	if !h.Pauses() && p.Parked == "" {
		h.Pause, h.Paused = paused(now, h), time.Time{}
	} else if h.Paused.IsZero() {
		h.Paused = wall(now)
	}
}

// paused returns how long a topology has stood still for a handover until a moment.
func paused(until time.Time, h *cluster.Handover) time.Duration {
	if h.Paused.IsZero() {
		return h.Pause
	}
	return h.Pause + max(0, wall(until).Sub(h.Paused))
}

// nameAttempt gives a handover, which is a copy, the names of its next attempt.
func (c *Core) nameAttempt(name string, h *cluster.Handover) {
	as := c.NewInstance(name)
	h.ID = string(as)
	if h.Next != nil {
		n := *h.Next
		n.Instance, n.Placement, n.Incarnation, h.Next = as, nil, 0, &n
	}
}

// giveUp lets a topology go on as it was.
func (t *topology) giveUp(now time.Time, d lifecycle.Decision) *Write {
	next, h, why := t.change(), t.record.Handover, d.Why
	if d.After != 0 {
		why = fmt.Sprintf("no progress for %v while %s: %s", duration(d.After), h.Doing, why)
	}
	if h.Attempt > 1 {
		why = fmt.Sprintf("%s (attempt %d)", why, h.Attempt)
	}
	endHandover(now, next, why)
	return t.write(next, cluster.Event{At: wall(now), Kind: cluster.Refused, Text: shorten(fmt.Sprintf("the %s is given up, and the topology goes on as it was: %s", h.Kind, why))})
}

// endHandover turns the handover of a record, if it has one, into a result. Failed is "" if it is done.
func endHandover(now time.Time, r *cluster.Record, failed string) {
	h := r.Handover
	if h == nil || h.Is(cluster.ForPoint) {
		r.Handover = nil
		return
	}
	result := cluster.HandoverResult{
		Kind: h.Kind, Nonce: h.Nonce, ID: h.ID, At: wall(now), By: h.By, Failed: shorten(failed),
		Program: r.Artefact.SHA256, Detail: shorten(h.Detail), Pause: paused(now, h),
		Unconfirmed: h.Is(cluster.ForSavepoint) && failed == "",
	}
	if h.Saves() {
		result.Parked = r.Parked
	}
	if h.Next != nil {
		result.Program = h.Next.Artefact.SHA256
	}
	r.Handover, r.Handovers = nil, appendLast(r.Handovers, result, mostResults)
	unpark(r)
}

// appendLast returns a new list of the last so many of a list and one more.
func appendLast[T any](list []T, one T, most int) []T {
	return append(slices.Clone(list[max(0, len(list)-most+1):]), one)
}

// failedDuring returns what a handover ends with when its topology has failed.
func failedDuring(r *cluster.Record) string {
	h := r.Handover
	if h != nil && h.Step == cluster.Resuming && h.Kind == cluster.ForUpgrade && h.Next.Nonce == r.Nonce {
		return fmt.Sprintf("the topology has failed with this program, and \"askback rollback %s\" returns to the earlier one: %s", r.Spec.Name, r.Reason)
	}
	return "the topology has failed: " + r.Reason
}

// completedDuring is the same for one that has completed; "" if it has with the next program.
func completedDuring(r *cluster.Record) string {
	if switched(r) {
		return ""
	}
	return "the topology has completed meanwhile"
}

// switched reports whether a record has the program to which its handover resumes.
func switched(r *cluster.Record) bool {
	h := r.Handover
	return h != nil && h.Step == cluster.Resuming && h.Next.Nonce == r.Nonce
}

// saved ends a handover whose store is complete.
func (t *topology) saved(now time.Time) *Write {
	next, h := t.change(), t.record.Handover
	endHandover(now, next, "")
	if !h.Stop {
		return t.write(next, news(now, "savepoint %s is complete, after a pause of %v", h.ID, paused(now, h).Round(time.Millisecond)))
	}
	become(next, cluster.Inactive, wall(now))
	next.Stopped, next.Parked, next.Reason = true, t.record.Parked, "stopped at savepoint "+h.ID
	return t.write(next, news(now, "%s", next.Reason))
}

// succeed makes the record that of the next instance. The pause has ended when its tasks had begun.
func (t *topology) succeed(now, begun time.Time) *Write {
	r, h := t.record, *t.record.Handover
	next := r.Successor()
	h.Pause, h.Paused, h.Detail = paused(begun, &h), time.Time{}, t.next.changes()
	next.Start.Probation = false
	keepStart(next, wall(begun))
	next.Handover, next.Handovers, next.Previous = &h, r.Handovers, previous(r)
	next.Earlier, next.LostTuples = appendLast(r.Earlier, r.Instance, mostEarlier), t.lostBeforeMove(h.Next)
	if next.Stopped {
		next.Reason = "stopped at a savepoint, and changed since: take another one to move it"
	}
	next.Parked = r.Parked // for the result
	endHandover(now, next, "")
	next.Parked = ""
	if !h.Is(cluster.ForRestore) { // that takes no state of the old tasks
		result := &next.Handovers[len(next.Handovers)-1]
		result.Replaced, result.Revision = r.Instance, t.followedByAll()
	}
	text := fmt.Sprintf("%s to program %.12s after a pause of %v: %s", h.Kind, next.Artefact.SHA256, h.Pause.Round(time.Millisecond), h.Detail)
	if h.Kind == cluster.ForRescale || h.Kind == cluster.ForScrub || h.Kind == cluster.ForSecrets {
		text = fmt.Sprintf("%s after a pause of %v: %s", h.Kind, h.Pause.Round(time.Millisecond), h.Detail)
	}
	return &Write{Name: r.Spec.Name, Record: next, Events: []cluster.Event{
		{At: wall(now), Kind: cluster.StatusChanged, Instance: r.Instance, Text: "goes on as " + string(next.Instance)},
		{At: wall(now), Kind: cluster.StatusChanged, Instance: next.Instance, Text: "goes on from " + string(r.Instance) + ": " + text},
	}}
}

// started ends the probation of a topology that begins from a savepoint. It has no earlier program
// to go on with, so nothing is an obstacle: its tasks are restored, and fail, as any others.
func (t *topology) started(now time.Time) *Write {
	next, start := t.change(), *t.record.Start
	start.Probation, next.Start = false, &start
	if next.Handover != nil {
		h := *next.Handover
		h.Detail, next.Handover = t.changes(), &h
		endHandover(now, next, "")
	}
	return t.write(next, news(now, "has begun from savepoint %s: %s", start.ID, t.changes()))
}

// advanceResuming ends a handover when the Drain that carries it out is over.
func (t *topology) advanceResuming(now time.Time) *Write {
	if h := t.record.Handover; h == nil || h.Step != cluster.Resuming {
		return nil
	}
	r, next := t.record, t.change()
	switch nonce := r.Handover.Next.Nonce; {
	case !submitted(r, nonce):
		endHandover(now, next, cmp.Or(r.Reason, overtaken))
	case r.Drain == nil:
		endHandover(now, next, "")
	default:
		return nil
	}
	return t.write(next)
}

const overtaken = "a later request has overtaken it"

func onProbation(r *cluster.Record) bool { return r.Start != nil && r.Start.Probation }

// news returns the event of a changed status.
func news(now time.Time, format string, args ...any) cluster.Event {
	return cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: fmt.Sprintf(format, args...)}
}
