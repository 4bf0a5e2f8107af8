package core

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
)

// Other numbers of tasks for a program of an earlier release, which cannot take part in a handover. The topology
// becomes another instance, in steps, each of them one write:
//
//	asked      Rescale: what it is to become; spouts and timers are shut
//	still      Rescale.Stands: where each task stood still, once all did
//	another    Instance, and From: what it was, once all have stood still there since they heard of the step before
//	settled    no From, once all tasks have snapshots of their own
//
// For package lifecycle it is a drain ToReplace. Until the third step
// nothing has happened, and the topology can go on as it was.

// maxRescaleTasks bounds the number of tasks whose positions a record holds.
const maxRescaleTasks = 10_000

// CheckRescale decides whether a topology's numbers of tasks may change. It returns the worker to ask for its Spec, and all
// numbers that differ from the program's. With a Record, there is nothing to do, or it is under way.
func (c *Core) CheckRescale(now time.Time, q *cluster.RebalanceRequest) (slot cluster.WorkerSlot, parallel map[string]int, r *cluster.Record, err error) {
	t, err := c.find(q.Name, q.Check())
	if err != nil {
		return slot, nil, nil, err
	}
	if t.record.Spec.Savepoint != 0 {
		return c.checkRescaleSteps(now, t, q)
	}
	r = t.record
	parallel = map[string]int{}
	maps.Copy(parallel, r.Parallel)
	maps.Copy(parallel, q.Parallel)
	numbers := r.Spec.Parallelism(q.Parallel)
	switch {
	case r.Rescale != nil && maps.Equal(r.Rescale.Parallel, parallel), maps.Equal(numbers, r.Spec.Parallelism(nil)):
		return slot, nil, r, nil
	case r.Rescale != nil:
		err = cluster.CodeConflict.Errorf("%s is coming to a standstill for other numbers of tasks already", q.Name)
	case q.Workers != 0:
		err = cluster.CodeBadRequest.Errorf("--workers and --parallel: ask for one after the other")
	case r.Status != cluster.Active && r.Status != cluster.Inactive:
		err = cluster.CodeConflict.Errorf("%s: its numbers of tasks cannot change", statusSince(r))
	case r.Spec.Strategy != "backtrack":
		err = cluster.CodeConflict.Errorf("topology %s runs with strategy %s: only with backtrack can numbers of tasks change", q.Name, r.Spec.Strategy)
	case t.unplaced() > 0 && r.Shortage != "":
		err = cluster.CodeConflict.Errorf("the numbers of tasks of %s cannot change before all of its tasks run: %s", q.Name, r.Shortage)
	case r.Drain != nil:
		err = cluster.CodeUnavailable.Errorf("%s is being drained for another program: try again in a moment", q.Name)
	case r.From != nil && r.Status == cluster.Inactive:
		err = cluster.CodeConflict.Errorf("the tasks of %s have yet to write snapshots after its last change, and an inactive topology may write none: activate it first", q.Name)
	case r.From != nil || !c.ready(now):
		err = cluster.CodeUnavailable.Errorf("the tasks of %s are yet to begin: try again in a moment", q.Name)
	default:
		err = c.checkRescale(t, q.Parallel)
	}
	if err != nil {
		return slot, nil, nil, err
	}
	return r.WorkerSlot(&r.Placement[0]), parallel, nil, nil
}

// checkRescale returns an error if one of the operators cannot have another number of tasks, or a task is in the way.
func (c *Core) checkRescale(t *topology, parallel map[string]int) error {
	spec := &t.record.Spec
	if n := len(spec.Tasks()); n > maxRescaleTasks {
		return cluster.CodeConflict.Errorf("topology %s has %d tasks: of more than %d the numbers cannot change", spec.Name, n, maxRescaleTasks)
	}
	for _, name := range slices.Sorted(maps.Keys(parallel)) {
		switch o := spec.Operator(name); {
		case o == nil:
			return cluster.CodeBadRequest.Errorf("topology %s has no operator %s", spec.Name, name)
		case o.Spout || o.System:
			return cluster.CodeConflict.Errorf("operator %s: only bolts can have another number of tasks", name)
		}
		for _, e := range spec.Edges {
			if e.To == name && e.Grouping == cluster.GroupingDirect {
				return cluster.CodeConflict.Errorf("operator %s is sent to by Direct: %s names its tasks by number", name, e.From)
			}
		}
	}
	all, missing := c.taskStates(t)
	if missing != "" {
		return cluster.CodeUnavailable.Errorf("%s: try again in a moment", missing)
	}
	if text := rescaleObstacle(spec, all, parallel); text != "" {
		return cluster.CodeConflict.Errorf("%s", text)
	}
	return nil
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

// rescaleObstacle returns why the numbers of tasks cannot change, with the operator, or "".
func rescaleObstacle(spec *cluster.Spec, all []status.Task, parallel map[string]int) string {
	for i := range all {
		its := &all[i]
		n, named := parallel[its.Alias.Operator]
		changes := named && spec.Operator(its.Alias.Operator).Parallel != n
		switch {
		case its.State == status.Finishing || its.State == status.Complete:
			return fmt.Sprintf("task %s has come to its end: a topology that ends cannot change any more", its.Alias)
		case its.KeepsState == status.Anchored:
			return fmt.Sprintf("operator %s has %s: its topology cannot go on under another", its.Alias.Operator, its.KeepsState)
		case changes && its.KeepsState != "":
			return fmt.Sprintf("operator %s keeps %s, which cannot be divided anew: only operators that keep nothing can have another number of tasks", its.Alias.Operator, its.KeepsState)
		}
	}
	return ""
}

// StartRescale decides that a topology comes to a standstill, to become an instance with a log and that Spec.
func (c *Core) StartRescale(now time.Time, q *cluster.RebalanceRequest, as cluster.Instance, spec *cluster.Spec) (*Write, *cluster.Record, error) {
	_, parallel, r, err := c.CheckRescale(now, q)
	if err != nil || r != nil {
		return nil, r, err
	}
	t := c.topologies[q.Name]
	if err := spec.Check(); err != nil {
		return nil, nil, cluster.CodeBadRequest.Errorf("%v", err)
	}
	if t.record.Spec.Savepoint != 0 {
		return c.rescaleSteps(now, t, q, parallel, spec)
	}
	if !t.record.Spec.SameProgram(spec) || !maps.Equal(spec.Parallelism(nil), t.record.Spec.Parallelism(q.Parallel)) || spec.Plan == t.record.Spec.Plan {
		return nil, nil, cluster.CodeConflict.Errorf("the program of %s is not the same with other numbers of tasks", q.Name)
	}
	next := t.change()
	next.Reason = ""
	next.Rescale = &cluster.Rescale{Instance: as, Spec: *spec, Parallel: parallel, Since: wall(now)}
	return t.write(next, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: "comes to a standstill for other numbers of tasks: " + parallelismChange(&t.record.Spec, spec)}), next, nil
}

// parallelismChange describes which numbers of tasks differ.
func parallelismChange(from, to *cluster.Spec) string {
	var all []string
	for i, o := range from.Operators {
		if n := to.Operators[i].Parallel; n != o.Parallel {
			all = append(all, fmt.Sprintf("%s %d to %d", o.Name, o.Parallel, n))
		}
	}
	return strings.Join(all, ", ")
}

// settleRescale gives up the log of the earlier instance when no task needs it.
func (t *topology) settleRescale(now time.Time) *Write {
	r := t.record
	if r.From != nil && t.haveSnapshots() {
		next := t.change()
		next.From = nil
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: "all tasks have snapshots of their own: the log of " + string(r.From.Instance) + " is not needed any more"})
	}
	return nil
}

// performRescale is perform for a topology with a Rescale.
func (c *Core) performRescale(now time.Time, t *topology, d lifecycle.Decision) *Write {
	next, rescale := t.change(), *t.record.Rescale
	switch d.Do {
	case lifecycle.Switch: // it needs no Hold: the next instance has channels of its own
		return t.completeRescale(now)
	case lifecycle.GiveUp:
		next.Rescale, next.Reason = nil, shorten("the numbers of tasks are as before: "+d.Why)
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.Refused, Text: next.Reason})
	}
	rescale.QuiescePositions, _ = c.reports(t).Look()
	next.Rescale = &rescale
	return t.write(next)
}

// completeRescale makes a topology that stands still the one that it is to be.
func (t *topology) completeRescale(now time.Time) *Write {
	r := t.record
	next := t.change()
	from := &cluster.Origin{Instance: r.Instance, Plan: r.Spec.Plan, Written: r.Written, Parallel: r.Parallel, QuiescePositions: map[string]uint64{}}
	for _, o := range r.Spec.Operators {
		if r.Rescale.Spec.Operator(o.Name).Parallel != o.Parallel {
			continue
		}
		for i := range o.Parallel {
			alias := fmt.Sprintf("%s.%d", o.Name, i)
			from.QuiescePositions[alias] = r.Rescale.QuiescePositions[alias]
		}
	}
	next.Instance, next.Spec, next.Parallel = r.Rescale.Instance, r.Rescale.Spec, r.Rescale.Parallel
	next.Written = newest(&next.Spec)
	next.From, next.Rescale, next.Placement, next.Shortage, next.LostTuples = from, nil, nil, "", t.lostBeforeRescale(&r.Rescale.Spec)
	next.Earlier = appendLast(r.Earlier, r.Instance, mostEarlier)
	text := parallelismChange(&r.Spec, &next.Spec)
	return &Write{Name: r.Spec.Name, Record: next, Events: []cluster.Event{
		{At: wall(now), Kind: cluster.StatusChanged, Instance: r.Instance, Text: "goes on as " + string(next.Instance) + ": " + text},
		{At: wall(now), Kind: cluster.StatusChanged, Instance: next.Instance, Text: "goes on from " + string(r.Instance) + ": " + text},
	}}
}

// mostEarlier bounds the earlier instances that a record names.
const mostEarlier = 10

// haveSnapshots reports whether all tasks have snapshots of their own.
func (t *topology) haveSnapshots() bool {
	n := 0
	for p, w := range t.placed {
		for _, its := range w.tasks() {
			if its.HasSnapshot && slices.Contains(p.Tasks, its.Alias) {
				n++
			}
		}
	}
	return n == len(t.record.Spec.Tasks())
}

// retireInstances begins to wait for the silence of instances that a record no longer speaks of.
func (c *Core) retireInstances(was, is *cluster.Record) {
	old := []cluster.Instance{was.Instance}
	if was.From != nil {
		old = append(old, was.From.Instance)
	}
	if was.Rescale != nil {
		old = append(old, was.Rescale.Instance)
	}
	if i := nextInstance(was); i != "" {
		old = append(old, i)
	}
	for _, i := range old {
		switch {
		case is != nil && usesLog(is, i):
		case i == was.Instance:
			c.retireLog(was)
		case c.retired[i] == nil:
			c.retired[i] = &retiredLog{last: c.clock.now}
		}
	}
	if is != nil && is.Rescale != nil {
		delete(c.retired, is.Rescale.Instance) // it may have been found before it was written down
	}
}

// usesLog reports whether a record needs the log of an instance.
func usesLog(r *cluster.Record, i cluster.Instance) bool {
	return r.Instance == i || r.From != nil && r.From.Instance == i || r.Rescale != nil && r.Rescale.Instance == i || nextInstance(r) == i
}
