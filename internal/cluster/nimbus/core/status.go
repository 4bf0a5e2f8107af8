package core

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
)

// changeStatus returns the changes of status that follow from the time and from the workers' heartbeats.
func (c *Core) changeStatus(now time.Time) (writes []Write) {
	for _, name := range slices.Sorted(maps.Keys(c.topologies)) {
		t := c.topologies[name]
		if t.record.Waits() {
			continue
		}
		if t.record.Handover.Is(cluster.ForRestore) { // whatever its own tasks do
			if w := c.advanceRestore(now, t); w != nil {
				return append(writes, *w) // it may take slots
			}
			continue
		}
		var w *Write
		switch t.record.Status {
		case cluster.Killing:
			if !now.Before(t.killAt) {
				w = t.remove(now)
			}
		case cluster.Active, cluster.Inactive:
			if w = c.changeTaskStatus(now, t); w == nil {
				w = t.settleOrigin(now)
			}
			if w == nil {
				w = t.advanceResuming(now)
			}
			if w == nil {
				w = t.endInspection(now)
			}
			if w == nil {
				w = c.advance(now, t)
			}
		case cluster.Failed:
			if t.record.Handover.Saves() {
				w = c.advance(now, t)
			}
		}
		if w == nil {
			w = c.advanceMove(now, t)
		}
		if w == nil {
			w = t.reissue(now)
		}
		if w == nil {
			continue
		}
		writes = append(writes, *w)
		if t.next == nil && w.Record != nil && w.Record.Successor() != nil {
			break // it takes slots, which count as free until it is written
		}
	}
	return writes
}

func (c *Core) changeTaskStatus(now time.Time, t *topology) *Write {
	if reason, failure := t.failureReason(); reason != "" && !t.parks() {
		next := t.change()
		next.Status, next.Since, next.Reason, next.Failure = cluster.Failed, wall(now), reason, failure
		next.Drain = withoutNext(next.Drain)
		endHandover(now, next, failedDuring(next))
		next.Reason += wayOut(next)
		return t.write(next, cluster.Event{At: next.Since, Kind: cluster.StatusChanged, Text: "failed: " + reason})
	}
	if c.complete(t) {
		next := t.change()
		next.Status, next.Since, next.Reason = cluster.Completed, wall(now), t.summary(now)
		next.Placement, next.Shortage, next.LostTuples = nil, "", t.lostTuples()
		next.Totals, next.Drain, next.Start, next.Previous = t.totals(), nil, nil, nil
		next.Move, next.Point = "", nil
		endHandover(now, next, completedDuring(next))
		next.Parked = ""
		return t.write(next, cluster.Event{At: next.Since, Kind: cluster.StatusChanged, Text: "completed: " + next.Reason})
	}
	return nil
}

// maxReason bounds a reason, in bytes: an error may hold a stack.
const maxReason = 2000

// failureReason returns why a topology cannot go on, "" if it can; and the error of the task that has failed, if one has.
func (t *topology) failureReason() (reason string, failure *status.Failure) {
	if t.facts.Failure != "" {
		return shorten(t.facts.Failure), nil
	}
	for p, w := range t.placed {
		if w.startFailures >= maxStartFailures {
			return shorten("worker " + slot(p).String() + " cannot run: " + w.process.Error), nil
		}
		if refused := w.imports().Refused; refused != "" {
			return shorten(refused), nil
		}
		if w.heartbeat == nil || w.heartbeat.Revision < t.revision { // it may yet restart failed tasks
			continue
		}
		for _, now := range w.heartbeat.Tasks {
			if now.State == status.Failed && slices.Contains(p.Tasks, now.Alias) && !now.Fenced {
				return shorten(taskFailure(&now)), now.Failure
			}
		}
	}
	return "", nil
}

// clearStartFailures makes supervisors report anew which workers cannot run.
func (t *topology) clearStartFailures() {
	for _, w := range t.workers {
		w.startFailures = 0
	}
}

func taskFailure(now *status.Task) string {
	if strings.Contains(now.Error, now.Alias.String()) {
		return now.Error
	}
	return "task " + now.Alias.String() + ": " + now.Error
}

func shorten(reason string) string { return status.Shorten(reason, maxReason) }

// complete reports whether all tasks of a topology have come to their end, and nothing is left to do but to answer
// peers.
func (c *Core) complete(t *topology) bool {
	n := 0
	for p, w := range t.placed {
		if w.heartbeat == nil || w.heartbeat.Revision != t.revision || !c.responsive(w) {
			return false
		}
		for _, alias := range p.Tasks {
			if !slices.ContainsFunc(w.heartbeat.Tasks, func(its status.Task) bool {
				return its.Alias == alias && its.State == status.Complete
			}) {
				return false
			}
		}
		n += len(p.Tasks)
	}
	return n > 0 && !onProbation(t.record) && n == len(t.record.Spec.Tasks())
}

// totals counts the tuples of all operators, as the tasks that the topology has now report them.
func (t *topology) totals() (all []cluster.OperatorTotals) {
	for _, o := range t.record.Spec.Operators {
		sum := cluster.OperatorTotals{Operator: o.Name}
		sum.AllMarks = true
		for _, w := range t.placed {
			for _, its := range w.tasks() {
				if its.Alias.Operator == o.Name {
					sum.Consumed, sum.Emitted = sum.Consumed+its.Consumed, sum.Emitted+its.Emitted
					sum.AddMarks(its.Marks)
					if its.EventTime != nil {
						sum.Assigned = sum.Assigned.Sum(its.EventTime.Assigned)
					}
				}
			}
		}
		all = append(all, sum)
	}
	return all
}

// summary describes the work of a topology, in all its processes.
func (t *topology) summary(now time.Time) string {
	tasks := len(t.record.Spec.Tasks())
	var sum cluster.OperatorTotals
	for _, o := range t.totals() {
		sum.Consumed, sum.Emitted = sum.Consumed+o.Consumed, sum.Emitted+o.Emitted
	}
	lost, l := "", cluster.SumLost(t.lostTuples())
	if l.Dead+l.Dropped > 0 {
		lost = fmt.Sprintf("; %d tuples became dead letters, %d were dropped", l.Dead, l.Dropped)
	}
	if l.Late > 0 {
		lost += fmt.Sprintf("; %d came late, of which %d were dropped", l.Late, l.DroppedLate)
	}
	if l.Unmatched > 0 {
		lost += fmt.Sprintf("; %d found no row", l.Unmatched)
	}
	return fmt.Sprintf("all %d tasks complete after %v; they have consumed %d tuples and emitted %d%s",
		tasks, now.Sub(t.record.Submitted).Round(time.Millisecond), sum.Consumed, sum.Emitted, lost)
}

// reissue returns the same record once more if a worker gave up a task that is nevertheless its own: it has been
// elsewhere meanwhile, and its supervisor waits for another order.
func (t *topology) reissue(now time.Time) *Write {
	for _, w := range t.all {
		if w.process != nil && w.process.State == cluster.ProcessFailed && w.process.Fenced && now.Sub(w.since) > 4*cluster.HeartbeatEvery {
			w.since, w.process = now, nil
			return t.write(t.change())
		}
	}
	return nil
}
