package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/msgid"
)

// find returns a topology by its name, unless one of the other checks of the request has failed.
func (c *Core) find(name string, checks ...error) (*topology, error) {
	if err := cmp.Or(cmp.Or(checks...), cluster.CheckName("topology", name, cluster.MaxName)); err != nil {
		return nil, cluster.CodeBadRequest.Errorf("%v", err)
	}
	if t := c.topologies[name]; t != nil {
		return t, nil
	}
	if s := c.pending[name]; s != nil {
		return nil, cluster.CodeUnavailable.Errorf("topology %s is being submitted", name)
	}
	return nil, cluster.CodeNotFound.Errorf("no topology is called %s", name)
}

// findTask is find for a request about one of the topology's tasks.
func (c *Core) findTask(name string, task msgid.Alias) (*topology, error) {
	t, err := c.find(name)
	if err != nil {
		return nil, err
	}
	if o := t.record.Spec.Operator(task.Operator); o == nil || task.Index < 0 || task.Index >= o.Parallel {
		return nil, cluster.CodeNotFound.Errorf("topology %s has no task %.80s", t.record.Instance.Name(), task)
	}
	return t, nil
}

// Kill decides about the end of a topology. Without a Write, the record is as requested already, or was at its end.
func (c *Core) Kill(now time.Time, q *cluster.KillRequest) (*Write, *cluster.Record, error) {
	if err := q.Check(); err != nil {
		return nil, nil, cluster.CodeBadRequest.Errorf("%v", err)
	}
	t, err := c.find(q.Name)
	if err != nil {
		if r := c.killed(q.Name); r != nil { // asked again, because the answer was lost
			again := *r
			again.Status, again.Reason, again.Placement = cluster.Killing, "it was killed already", nil
			return nil, &again, nil
		}
		return nil, nil, err
	}
	at := wall(now)
	next := t.change()
	next.KillAt = at.Add(q.Wait)
	if t.record.Status == cluster.Killing && !next.KillAt.Before(t.record.KillAt) {
		return nil, t.record, nil // the earlier one counts
	}
	if q.Wait == 0 || len(t.record.Placement) == 0 { // no worker runs that could come to its end
		w, was := t.remove(now), next.Status
		if next = t.killing(now, next); was == cluster.Completed {
			next.Reason = "it was complete, and is removed from the list"
		}
		return w, next, nil
	}
	next = t.killing(now, next)
	return t.write(next, cluster.Event{At: at, Kind: cluster.StatusChanged, Text: "to be killed in " + q.Wait.String()}), next, nil
}

// killing turns a record into one that ends.
func (t *topology) killing(now time.Time, next *cluster.Record) *cluster.Record {
	next.Status, next.Since, next.Reason = cluster.Killing, wall(now), ""
	next.Drain = withoutNext(next.Drain)
	endHandover(now, next, "the topology was killed")
	return next
}

// remove returns the end of a record.
func (t *topology) remove(now time.Time) *Write {
	return t.write(nil, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: "killed"})
}

// killed returns the record of a topology that was killed a moment ago.
func (c *Core) killed(name string) (last *cluster.Record) {
	for i, e := range c.retired {
		if i.Name() == name && e.record != nil && (last == nil || e.record.Submitted.After(last.Submitted)) {
			last = e.record
		}
	}
	return last
}

// change returns a copy of the record to change. Values behind its pointers must be replaced, not changed.
func (t *topology) change() *cluster.Record {
	next := *t.record
	return &next
}

// write returns the Write of a record with events of its instance.
func (t *topology) write(next *cluster.Record, events ...cluster.Event) *Write {
	for i := range events {
		events[i].Instance = t.record.Instance
	}
	return &Write{Name: t.record.Spec.Name, Record: next, Events: events}
}

// Activate decides that the spouts of a topology emit, or that they do not. Without a Write they do so already. One that
// has failed may be tried again: if its task still cannot go on, it fails again.
func (c *Core) Activate(now time.Time, name string, active bool) (*Write, *cluster.Record, error) {
	t, err := c.find(name)
	if err != nil {
		return nil, nil, err
	}
	to, from := cluster.Inactive, []cluster.Status{cluster.Active}
	if active {
		to, from = cluster.Active, []cluster.Status{cluster.Inactive, cluster.Failed}
	}
	if t.record.Status == to {
		return nil, t.record, nil
	}
	if !slices.Contains(from, t.record.Status) {
		return nil, nil, cluster.CodeConflict.Errorf("%s: it cannot become %s", statusSince(t.record), to)
	}
	if t.record.Status == cluster.Inactive && t.record.Spec.Refusal != "" {
		return nil, nil, cluster.CodeConflict.Errorf("%s stays inactive: %s", name, refusalReason(t.record))
	}
	next := t.change()
	become(next, to, wall(now))
	changed := cluster.Event{At: next.Since, Kind: cluster.StatusChanged, Text: string(next.Status)}
	return t.write(next, changed), next, nil
}

// become makes a record active or inactive. If it had failed, its workers restore the tasks that have.
func become(r *cluster.Record, to cluster.Status, at time.Time) {
	if r.Status == cluster.Failed {
		r.Revivals++
	}
	r.Status, r.Since, r.Reason, r.Failure, r.Stopped = to, at, "", nil, false
	if r.Spec.Refusal != "" {
		r.Status, r.Reason = cluster.Inactive, refusalReason(r)
	}
	unpark(r)
}

// refusalReason says why a topology whose plan is refused reads no input.
func refusalReason(r *cluster.Record) string {
	return shorten(r.Spec.Refusal) + `; give the corrected program to "askback upgrade", and activate it`
}

// Rebalance decides how a topology is placed afresh.
func (c *Core) Rebalance(now time.Time, q *cluster.RebalanceRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, q.Check())
	if err != nil {
		return nil, nil, err
	}
	if t.record.Status == cluster.Completed || t.record.Status == cluster.Killing {
		return nil, nil, cluster.CodeConflict.Errorf("%s: it cannot be placed afresh", statusSince(t.record))
	}
	if err := checkNotWaiting(t.record); err != nil {
		return nil, nil, err
	}
	t = t.withoutPoint()
	if h := t.record.Handover; h != nil && h.Step != cluster.Resuming && h.Step != lifecycle.Starting {
		return nil, nil, busy(t.record)
	}
	if !c.ready(now) {
		return nil, nil, cluster.CodeUnavailable.Errorf("nimbus has just begun to lead, and waits for its supervisors' heartbeats")
	}
	next := t.change()
	next.Workers = cmp.Or(q.Workers, next.Workers)
	w, lack := c.rebalanced(now, next, c.losses(now))
	if lack != "" {
		return nil, nil, cluster.CodeConflict.Errorf("%s", lack)
	}
	w = c.startMove(now, t, w, cluster.MoveRebalance)
	return w, w.Record, nil
}

// rebalanced returns the write that places a topology afresh at once, or what is lacking.
func (c *Core) rebalanced(now time.Time, r *cluster.Record, lost losses) (w *Write, lack string) {
	next, name := *r, r.Spec.Name
	next.Rebalance = true
	asked := c.with(&next)
	assignment := asked.schedule(lost, name)
	for _, s := range assignment.Shortages {
		if s.Topology == name && s.Refused {
			return nil, c.withDrained(s.Reason)
		}
	}
	w = asked.apply(now, asked.topologies[name], &assignment, lost) // a Write, since next needs its result
	text := fmt.Sprintf("rebalanced to %d of %s", len(working(w.Record.Placement)), numeral.Plural(r.Workers, "worker"))
	w.Events = append([]cluster.Event{{At: wall(now), Kind: cluster.Assigned, Instance: r.Instance, Text: text}}, w.Events...)
	return w, ""
}

// with returns a Core in which a topology's record is another one.
func (c *Core) with(r *cluster.Record) *Core {
	what := *c
	what.topologies = maps.Clone(c.topologies)
	t := *c.topologies[r.Spec.Name]
	t.record = r
	what.topologies[r.Spec.Name] = &t
	return &what
}

// levelFor is how long another level of logs lasts by default.
const levelFor = 10 * time.Minute

// Level decides how much the workers of a topology log for a while.
func (c *Core) Level(now time.Time, q *cluster.LevelRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, q.Check())
	if err != nil {
		return nil, nil, err
	}
	next := t.change()
	next.Level = cluster.Level{Name: q.Level, Until: wall(now).Add(cmp.Or(q.For, levelFor))}
	return t.write(next), next, nil
}

// TaskLog decides the room of a topology's log. The log has it already.
func (c *Core) TaskLog(now time.Time, q *cluster.TaskLogRequest) (*Write, *cluster.Record, error) {
	t, err := c.find(q.Name, q.Check())
	if err != nil {
		return nil, nil, err
	}
	if !t.record.Status.Running() {
		return nil, nil, cluster.CodeConflict.Errorf("%s: it has no log", statusSince(t.record))
	}
	if h := t.record.Handover; h != nil && h.Next != nil && h.Step != cluster.Resuming { // the next log has its room already
		return nil, nil, busy(t.record)
	}
	next := t.change()
	next.TaskLogSize = q.Size
	text := fmt.Sprintf("the task log has room for %d bytes", q.Size)
	return t.write(next, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: text}), next, nil
}

// WorkerSlot returns where a task runs.
func (c *Core) WorkerOf(name string, task msgid.Alias) (cluster.WorkerSlot, *cluster.Record, error) {
	t, err := c.findTask(name, task)
	if err != nil {
		return cluster.WorkerSlot{}, nil, err
	}
	for i := range t.record.Placement {
		if p := &t.record.Placement[i]; slices.Contains(p.Tasks, task) {
			return t.record.WorkerSlot(p), t.record, nil
		}
	}
	if t.record.Shortage == "" || !t.record.Status.Running() {
		return cluster.WorkerSlot{}, nil, cluster.CodeConflict.Errorf("%s: task %s does not run", statusSince(t.record), task)
	}
	return cluster.WorkerSlot{}, nil, cluster.CodeConflict.Errorf("task %s runs nowhere: %s", task, t.record.Shortage)
}

// LogOf returns the record of the topology whose log has the history of a task.
func (c *Core) LogOf(name string, task msgid.Alias) (*cluster.Record, error) {
	t, err := c.findTask(name, task)
	if err != nil {
		return nil, err
	}
	if t.record.From != nil || t.record.Start != nil {
		return nil, cluster.CodeUnavailable.Errorf("topology %s has become another instance a moment ago, and some tasks have no snapshots of their own yet: try again in some seconds", name)
	}
	return t.record, nil
}

// TasksOf returns the tasks that a worker is to run or follow, for requests of its permissions.
func (c *Core) TasksOf(s cluster.WorkerSlot) ([]msgid.Alias, *cluster.Record, error) {
	if err := s.Check(); err != nil {
		return nil, nil, cluster.CodeBadRequest.Errorf("%v", err)
	}
	t := c.instance(s.Instance)
	if t == nil {
		return nil, nil, cluster.CodeNotFound.Errorf("there is no %s: it was killed", s.Instance)
	}
	for i := range t.record.Placement {
		if p := &t.record.Placement[i]; t.record.WorkerSlot(p) == s {
			return p.Held(), t.record, nil
		}
	}
	return nil, nil, cluster.CodeConflict.Errorf("nothing of %s is placed in slot %d of supervisor %s", s.Instance, s.Number, s.Supervisor)
}
