package core

import (
	"cmp"
	"slices"
	"strings"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
)

// countLost notes the counts of a heartbeat. A task that is being restored reports less for a moment, so the highest ones
// count.
func (t *topology) countLost(b *cluster.Heartbeat) {
	for i := range b.Tasks {
		its := &b.Tasks[i]
		if now := its.Lost; !cluster.LostBy(now).None() {
			now.Raise(t.lost[its.Alias])
			t.lost[its.Alias] = now
		}
	}
}

// Lost returns the counts of a topology's operators that have lost or late tuples, and the error of the task that has failed, if
// one has. Both are nil if there is no such topology.
func (c *Core) Lost(name string) ([]cluster.LostTuples, *status.Failure) {
	t := c.topologies[name]
	if t == nil {
		return nil, nil
	}
	return t.lostTuples(), t.record.Failure
}

// lostTuples returns the counts of all operators that have lost or late tuples, in the order of the plan.
func (t *topology) lostTuples() (all []cluster.LostTuples) {
	if t.record.Status == cluster.Completed {
		return t.record.LostTuples
	}
	for _, o := range t.record.Spec.Operators {
		sum := cluster.LostOf(t.record.LostTuples, o.Name) // which its present tasks do not include
		for alias, l := range t.lost {
			if alias.Operator == o.Name {
				sum.Add(cluster.LostBy(l))
			}
		}
		if !sum.None() {
			all = append(all, sum)
		}
	}
	for _, l := range t.record.LostTuples {
		if t.record.Spec.Operator(l.Operator) == nil { // of an earlier plan
			all = append(all, l)
		}
	}
	return all
}

// lostBeforeMove returns the counts that the tasks of the next instance will not include. The savepoint has the counts
// of each operator, and the tasks of the step that takes its place begin with them.
func (t *topology) lostBeforeMove(to *cluster.Successor) (all []cluster.LostTuples) {
	// A step that is no operator any more may be fused into one. Only the workers can tell.
	changes := strings.Split(t.next.changes(), ", ")
	for _, l := range t.lostTuples() {
		heir := cmp.Or(to.Choices.Rename[l.Operator], l.Operator)
		removed := to.Spec.Operator(heir) == nil && slices.Contains(changes, "removed "+l.Operator)
		if !removed && to.Choices.Was(heir) == l.Operator {
			l = cluster.LostOf(t.record.LostTuples, l.Operator)
		}
		if !l.None() {
			all = append(all, l)
		}
	}
	return all
}
