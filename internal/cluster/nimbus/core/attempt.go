package core

import (
	"cmp"
	"fmt"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
)

// What heartbeats tell of the attempt of a handover.

// viewAttempt adds it to a view.
func (c *Core) viewAttempt(now time.Time, t *topology, v *lifecycle.View) {
	v.Obstacle, v.Transient = c.obstacle(now, t)
	v.Progress, v.Parks, v.Suspects = t.progress(), t.parks(), t.suspects()
	v.Unwritten = t.exporting(func(x cluster.ExportStatus) bool { return x.Ahead })
	v.Uncut = t.exporting(func(x cluster.ExportStatus) bool { return x.Taken })
	v.Unstored = t.exporting(func(x cluster.ExportStatus) bool { return x.Stored })
	if t.next != nil {
		v.Next, v.Unloaded = c.reports(t.next), t.next.loading()
		if t.next.record.Start.Flush && t.next.changes() == "" {
			v.Next.Missing = cmp.Or(v.Next.Missing, "no worker has compared the tuples in flight yet")
		}
	}
	switch h := t.record.Handover; {
	case h.Step != lifecycle.Preparing || v.Obstacle != "" || v.Missing != "":
	case t.record.Lifecycle().Trial() != 0:
		v.Unprepared = "the program has yet to repeat what the log holds"
	case !t.attempt.prepared:
		v.Unprepared = "NATS has yet to make the store"
	case !c.ready(now):
		v.Unprepared = "nimbus has just begun to lead"
	case h.Next != nil:
		t.attempt.placement, v.Unprepared = c.placeSuccessor(now, t)
		if h.Attempt == 1 { // else the host that has broken the last attempt may come back
			v.Obstacle, v.Transient = v.Unprepared, false
		}
	}
}

// exports returns how a worker stands with a savepoint.
func (w *worker) exports(id string) cluster.ExportStatus {
	if w.heartbeat == nil || w.heartbeat.Export == nil || w.heartbeat.Export.ID != id {
		return cluster.ExportStatus{}
	}
	return *w.heartbeat.Export
}

// imports returns how a worker on probation stands with its Start.
func (w *worker) imports() cluster.ImportStatus {
	if w.heartbeat == nil || w.heartbeat.Import == nil {
		return cluster.ImportStatus{}
	}
	return *w.heartbeat.Import
}

// exporting names a worker that has not come so far; "" if all have.
func (t *topology) exporting(far func(cluster.ExportStatus) bool) string {
	for p, w := range t.placed {
		if !far(w.exports(t.record.Handover.ID)) {
			return w.withProblem(fmt.Sprintf("worker %s has yet to write its state", slot(p)))
		}
	}
	return ""
}

// loading names a worker of a next instance that has not read what was written ahead; "" if all have.
func (t *topology) loading() string {
	for p, w := range t.placed {
		switch {
		case w.heartbeat == nil && w.process != nil && w.process.Error != "":
			return fmt.Sprintf("the new worker %s has not started: %s", slot(p), w.process.Error)
		case w.heartbeat == nil:
			return fmt.Sprintf("the new worker %s has sent no heartbeat", slot(p))
		case !w.imports().Loaded:
			return w.withProblem(fmt.Sprintf("the new worker %s has yet to load the state", slot(p)))
		}
	}
	return ""
}

// withProblem adds the first problem of the worker's tasks to a text.
func (w *worker) withProblem(text string) string {
	for _, its := range w.tasks() {
		if p := its.Problem; p.Hinders() {
			return text + ": " + p.Text
		}
	}
	return text
}

// changes returns what becomes of the state, as the workers of an instance on probation have found.
func (t *topology) changes() (text string) {
	for _, w := range t.placed {
		text = cmp.Or(text, w.imports().Changes)
	}
	return text
}

// progress returns a number that changes while the step of a handover comes nearer to its end.
func (t *topology) progress() (n uint64) {
	h := t.record.Handover
	for _, w := range t.placed {
		n += w.exports(h.ID).Blocks
	}
	if t.next == nil {
		return n
	}
	for _, w := range t.next.placed {
		if i := w.imports(); !i.Loaded || h.Step == lifecycle.Cutting {
			n += i.Blocks
		}
	}
	return n
}

// obstacle returns why the attempt cannot succeed, "" if it may; and whether another one could. Only what was heard counts, and
// long silence: a new leader has heard nothing yet.
func (c *Core) obstacle(now time.Time, t *topology) (why string, again bool) {
	h := t.record.Handover
	if why = t.unparkable(); why != "" && t.record.Status == cluster.Failed {
		if h.Kind == cluster.ForRollback {
			why += "; ask again, and the earlier program goes on from the log if it has the same plan"
		}
		return why, false
	}
	if h.Step == lifecycle.Preparing {
		return t.attempt.lack, true
	}
	for p, w := range t.placed {
		if c.away(now, p, w) {
			return fmt.Sprintf("worker %s is silent", slot(p)), true
		}
		if x := w.exports(h.ID); x.Error != "" {
			return fmt.Sprintf("worker %s: %s", slot(p), x.Error), x.Broken
		}
		for _, its := range w.tasks() {
			if h.Next != nil && its.Incarnation > h.Next.Incarnation { // the next tasks must begin above it
				return fmt.Sprintf("task %s was restored", its.Alias), true
			}
		}
	}
	if t.next == nil {
		return "", false
	}
	return c.fault(now, t.next, h.Attempt)
}

// fault is obstacle for a next instance.
func (c *Core) fault(now time.Time, t *topology, attempt int) (why string, again bool) {
	for _, w := range t.placed {
		if refused := w.imports().Refused; refused != "" {
			return refused, false
		}
	}
	if why, _ = t.failureReason(); why != "" {
		return "the new program has failed: " + why, false
	}
	for p, w := range t.placed {
		if w.process != nil && w.process.Restarts > 0 {
			return fmt.Sprintf("the new worker %s has ended: %s", slot(p), w.process.Error), true
		}
		if _, lost := c.lost(now, p, w); lost || w.heartbeat != nil && c.away(now, p, w) {
			return fmt.Sprintf("the new worker %s is silent", slot(p)), true
		}
		for _, its := range w.tasks() {
			switch {
			case its.Error != "": // once may be an outage
				return "the new program has failed: " + taskFailure(&its), attempt == 1 && its.State != status.Failed
			case its.Restarts > 0:
				return fmt.Sprintf("task %s of the new program was restored", its.Alias), true
			}
		}
	}
	return "", false
}

// away reports whether a worker is lost, or has long been silent beside its supervisor.
func (c *Core) away(now time.Time, p *cluster.Placement, w *worker) bool {
	_, lost := c.lost(now, p, w)
	return lost || c.silence(w.placed, &w.signs) >= c.cfg.MostDetection
}
