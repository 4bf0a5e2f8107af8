package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
)

// A handover moves a topology's state to a store, and from there to its next instance if it has one. Each step is one write:
//
//	preparing   the attempt has an ID; its store and the next log are made
//	writing     the tasks write ahead; the next instance is placed, and its workers start
//	loading     only with a next instance: its tasks read what is stored
//	draining    spouts and timers are shut; one more write for each look, see package drain
//	cutting     the tasks write the rest; the next ones begin, on probation
//	storing     only without a next instance: the topology goes on
//	done        a HandoverResult. The record is the next instance's, with Start: the point of no return
//	settled     no Start, once all tasks have snapshots of their own
//
// Until it is done nothing has happened to the topology, and one write lets it go on as it was. A leader decides by the
// record and by heartbeats alone, so any other can go on from each step.

// Bounds of a handover.
const (
	mostAttempts = 5
	mostResults  = 20
	// aheadTimeout is how long nothing may progress while the topology works. A program may have to be fetched.
	aheadTimeout = time.Minute
	// probationFor is how long the next tasks stay on probation while no sink has work, and so no output waits.
	probationFor = 2 * time.Second
)

// doing tells a user what a step is for.
var doing = map[cluster.HandoverStep]string{
	cluster.Preparing: "preparing",
	cluster.Writing:   "writing the state",
	cluster.Loading:   "loading the state into the new workers",
	cluster.Draining:  "draining",
	cluster.Cutting:   "moving the last changes",
	cluster.Storing:   "storing the last changes",
	cluster.Starting:  "loading the savepoint",
	cluster.Resuming:  "replacing the program",
}

// An attempt is what a leader knows of one beyond the record.
type attempt struct {
	id       string
	asked    bool   // the caller was asked to prepare it
	prepared bool   // it has
	lack     string // or why it could not

	step     cluster.HandoverStep
	progress uint64
	since    time.Time // neither has changed
	begun    time.Time // when all tasks on probation had
}

// follow returns the knowledge of the record's attempt.
func (t *topology) follow(now time.Time) *attempt {
	a, h := &t.attempt, t.record.Handover
	if a.id != h.ID {
		*a = attempt{id: h.ID}
	}
	if a.step != h.Step {
		a.step, a.since = h.Step, now
	}
	return a
}

// advanceHandover takes the next step of one that is under way, if it is time.
func (c *Core) advanceHandover(now time.Time, t *topology) *Write {
	r, h := t.record, t.record.Handover
	switch {
	case onProbation(r):
		return c.advanceStart(now, t)
	case h == nil && r.Start != nil && t.haveSnapshots():
		if _, missing := c.taskStates(t); missing != "" { // a supervisor that lags would start a worker on probation, which needs the store
			return nil
		}
		next := t.change()
		next.Start = nil
		return t.write(next, news(now, "all tasks have snapshots of their own: savepoint %s is not needed any more", r.Start.ID))
	case h == nil:
		return nil
	case h.Step == cluster.Resuming:
		return t.advanceResuming(now)
	}
	if why, again := c.obstacle(now, t); why != "" {
		return c.giveUp(now, t, why, again)
	}
	a := t.follow(now)
	if progress := t.progress(); progress != a.progress {
		a.progress, a.since = progress, now
	}
	w, waits := c.nextStep(now, t)
	limit := t.quiesceTimeout()
	if h.Step == cluster.Writing || h.Step == cluster.Loading {
		limit = max(limit, aheadTimeout)
	}
	if w == nil && now.Sub(a.since) >= limit {
		return c.giveUp(now, t, fmt.Sprintf("no progress for %v while %s: %s", limit, h.Doing, waits), false)
	}
	return w
}

// nextStep returns the write of the next step, or what that waits for.
func (c *Core) nextStep(now time.Time, t *topology) (w *Write, waits string) {
	h := t.record.Handover
	switch h.Step {
	case cluster.Preparing:
		return c.beginAttempt(now, t)
	case cluster.Writing:
		if waits = t.exporting(func(x cluster.ExportStatus) bool { return x.Ahead }); waits != "" {
			return nil, waits
		}
		if h.Next != nil {
			return t.write(t.stepTo(now, cluster.Loading)), ""
		}
		return t.write(t.stepTo(now, cluster.Draining)), ""
	case cluster.Loading:
		if waits = t.next.loading(); waits != "" {
			return nil, waits
		}
		return t.write(t.stepTo(now, cluster.Draining)), ""
	case cluster.Draining:
		l, waits := look(c.taskStates(t))
		if waits != "" {
			return nil, waits
		}
		if l.Confirms(h.Look) {
			return t.write(t.stepTo(now, cluster.Cutting)), ""
		}
		next := t.stepTo(now, cluster.Draining)
		next.Handover.Look = l.Sum()
		return t.write(next), ""
	}
	if h.Next != nil {
		return c.succeed(now, t)
	}
	if waits = t.exporting(func(x cluster.ExportStatus) bool { return x.Stored }); waits == "" {
		return t.saved(now), ""
	}
	if h.Step == cluster.Cutting && t.exporting(func(x cluster.ExportStatus) bool { return x.Taken }) == "" {
		return t.write(t.stepTo(now, cluster.Storing)), ""
	}
	return nil, waits
}

// stepTo returns a copy of the record with a copy of its handover, at a step.
func (t *topology) stepTo(now time.Time, step cluster.HandoverStep) *cluster.Record {
	next, h := t.change(), *t.record.Handover
	h.Step, h.Doing, next.Handover = step, doing[step], &h
	if !h.Pauses() {
		h.Pause, h.Paused = paused(now, &h), time.Time{}
	} else if h.Paused.IsZero() {
		h.Paused = wall(now)
	}
	return next
}

// paused returns how long a topology has stood still for a handover until a moment.
func paused(until time.Time, h *cluster.Handover) time.Duration {
	if h.Paused.IsZero() {
		return h.Pause
	}
	return h.Pause + max(0, wall(until).Sub(h.Paused))
}

// newAttempt gives a handover, which is a copy, the names of its next attempt.
func (c *Core) newAttempt(name string, h *cluster.Handover) {
	as := c.NewInstance(name)
	h.Attempt++
	h.ID, h.Look, h.Step, h.Doing = string(as), 0, cluster.Preparing, doing[cluster.Preparing]
	if h.Next != nil {
		n := *h.Next
		n.Instance, n.Placement, n.Incarnation, h.Next = as, nil, 0, &n
	}
}

// beginAttempt has the tasks write once all of them run, and places the next instance.
func (c *Core) beginAttempt(now time.Time, t *topology) (w *Write, waits string) {
	all, waits := c.taskStates(t)
	switch {
	case waits != "":
		return nil, waits
	case !t.attempt.prepared:
		return nil, "NATS has yet to make the store"
	case !c.ready(now):
		return nil, "nimbus has just begun to lead"
	}
	next := t.stepTo(now, cluster.Writing)
	h := next.Handover
	for i := range all {
		if its := &all[i]; its.State == status.Starting || its.State == status.Restarting {
			return nil, fmt.Sprintf("task %s is %s: %s", its.Alias, its.State, cmp.Or(its.Error, "it has yet to begin"))
		}
	}
	if h.Next == nil {
		return t.write(next), ""
	}
	n := *h.Next
	if n.Placement, waits = c.placeSuccessor(now, t); waits != "" && h.Attempt == 1 {
		return c.giveUp(now, t, waits, false), ""
	} else if waits != "" { // the host that has broken the last attempt may come back
		return nil, waits
	}
	for i := range all {
		n.Incarnation = max(n.Incarnation, all[i].Incarnation)
	}
	h.Next = &n
	return t.write(next, cluster.Event{At: wall(now), Kind: cluster.Assigned, Text: "the next instance, " + h.ID + ", is " + describePlacement(n.Placement)}), ""
}

// giveUp lets a topology go on as it was, with another attempt if that may help.
func (c *Core) giveUp(now time.Time, t *topology, why string, again bool) *Write {
	next := t.stepTo(now, cluster.Preparing)
	h := next.Handover
	if again && h.Attempt < mostAttempts {
		c.newAttempt(next.Spec.Name, h)
		return t.write(next, news(now, "the %s is tried again: %s", h.Kind, shorten(why)))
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
	if h == nil {
		return
	}
	result := cluster.HandoverResult{
		Kind: h.Kind, Nonce: h.Nonce, ID: h.ID, At: wall(now), By: h.By, Failed: shorten(failed),
		Program: r.Artefact.SHA256, Detail: shorten(h.Detail), Pause: paused(now, h),
	}
	if h.Next != nil {
		result.Program = h.Next.Artefact.SHA256
	}
	r.Handover, r.Handovers = nil, appendLast(r.Handovers, result, mostResults)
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
	if h := r.Handover; h != nil && h.Step == cluster.Resuming && h.Next.Nonce == r.Nonce {
		return ""
	}
	return "the topology has completed meanwhile"
}

// saved ends a handover whose store is complete.
func (t *topology) saved(now time.Time) *Write {
	next, h := t.change(), t.record.Handover
	endHandover(now, next, "")
	if !h.Stop {
		return t.write(next, news(now, "savepoint %s is complete, after a pause of %v", h.ID, paused(now, h).Round(time.Millisecond)))
	}
	become(next, cluster.Inactive, wall(now))
	next.Stopped, next.Reason = true, "stopped at savepoint "+h.ID
	return t.write(next, news(now, "%s", next.Reason))
}

// succeed makes the record that of the next instance, once that has stood its probation.
func (c *Core) succeed(now time.Time, t *topology) (w *Write, waits string) {
	if waits = c.proving(now, t.next); waits != "" {
		return nil, cmp.Or(t.exporting(func(x cluster.ExportStatus) bool { return x.Stored }), waits)
	}
	r, h := t.record, *t.record.Handover
	next, begun := r.Successor(), t.next.attempt.begun
	h.Pause, h.Paused, h.Detail = paused(begun, &h), time.Time{}, t.next.changes()
	next.Start.Probation = false
	next.Handover, next.Handovers, next.Previous = &h, r.Handovers, previous(r)
	next.Earlier, next.LostTuples = appendLast(r.Earlier, r.Instance, mostEarlier), t.lostTuples()
	if next.Stopped {
		next.Reason = "stopped at a savepoint, and changed since: take another one to move it"
	}
	endHandover(now, next, "")
	text := fmt.Sprintf("%s to program %.12s after a pause of %v: %s", h.Kind, next.Artefact.SHA256, h.Pause.Round(time.Millisecond), h.Detail)
	if h.Kind == cluster.ForRescale {
		text = fmt.Sprintf("%s after a pause of %v: %s", h.Kind, h.Pause.Round(time.Millisecond), h.Detail)
	}
	return &Write{Name: r.Spec.Name, Record: next, Events: []cluster.Event{
		{At: wall(now), Kind: cluster.StatusChanged, Instance: r.Instance, Text: "goes on as " + string(next.Instance)},
		{At: wall(now), Kind: cluster.StatusChanged, Instance: next.Instance, Text: "goes on from " + string(r.Instance) + ": " + text},
	}}, ""
}

// proving returns what the end of an instance's probation waits for; "" if it is due.
func (c *Core) proving(now time.Time, t *topology) (waits string) {
	all, waits := c.taskStates(t)
	if waits != "" {
		return "of the new program, " + waits
	}
	eager := t.record.Status != cluster.Active // no input will come
	for i := range all {
		if its := &all[i]; !its.Probation || its.State == status.Restarting || its.State == status.Failed {
			return fmt.Sprintf("task %s of the new program has yet to begin", its.Alias)
		}
		eager = eager || all[i].Eager
	}
	if t.attempt.begun.IsZero() {
		t.attempt.begun = now
	}
	if !eager && now.Sub(t.attempt.begun) < probationFor {
		return "no sink has had work yet"
	}
	return ""
}

// advanceStart ends the probation of a topology that begins from a savepoint. It has no earlier program to go on with, so its
// tasks are restored, and fail, as any others.
func (c *Core) advanceStart(now time.Time, t *topology) *Write {
	if c.proving(now, t) != "" {
		return nil
	}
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
