package task

import (
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
)

// Compare returns what would become of some state if a plan began from it. It runs no task, and touches no source and no
// sink. It calls Open and Close of one processor of each Process, since these open its state.
//
// The Prepare of an operator of package topology may do anything, so it is not called: the tasks compare the tables
// of such an operator when they import them.
func Compare(plan *topology.Plan, was *savepoint.Manifest, choices savepoint.Choices) savepoint.Changes {
	var steps []savepoint.Declared
	for _, op := range plan.Operators {
		steps = append(steps, declare(op, rehearsalOf(plan, op, was))...)
	}
	choices = choices.Recalling(was, steps)
	_, flights := routesOf(plan, was, choices)
	return slices.Concat(savepoint.Compare(was, steps, choices), flights)
}

// MayWrite reports whether a plan has a step of that name for Choices.Again: a typed sink, or a bolt of
// package topology, of which any may write. It prepares nothing.
func MayWrite(plan *topology.Plan, step string) bool {
	return slices.ContainsFunc(plan.Operators, func(op *topology.Operator) bool {
		if op.System {
			return false
		}
		made := newOperator(op)
		defer made.discard()
		return slices.ContainsFunc(made.outline(op), func(s savepoint.Declared) bool {
			return s.Name == step && (s.Role == savepoint.Sink || s.Role != savepoint.Source && made.declarer == nil)
		})
	})
}

// IsCache reports whether all state of a plan is a cache: it keeps mirrors of tables that its sources can copy again.
// It prepares nothing.
func IsCache(plan *topology.Plan) bool {
	return !slices.ContainsFunc(plan.Operators, func(op *topology.Operator) bool {
		if op.System {
			return false
		}
		made := newOperator(op)
		defer made.discard()
		needed := func(s savepoint.Declared) bool { return !s.Recoverable() }
		return made.declarer == nil || slices.ContainsFunc(made.outline(op), needed)
	})
}

// declare returns the steps of an operator: rehearsed with ctx if it can be, and else or without ctx their outline. Like the
// building of a plan, it makes a bolt and closes it. A spout is neither opened nor closed.
func declare(op *topology.Operator, ctx bolt.Context) []savepoint.Declared {
	if op.System {
		return nil
	}
	made := newOperator(op)
	defer made.discard()
	if made.declarer != nil && ctx != nil {
		return made.declarer.Rehearse(ctx)
	}
	return made.outline(op)
}

// A rehearsal is the bolt.Context of steps that will not run.
type rehearsal struct {
	contract.NoTask
	store *state.Store
	task  bolt.Task
	plan  *topology.Plan
}

func rehearsalOf(plan *topology.Plan, op *topology.Operator, was *savepoint.Manifest) rehearsal {
	return rehearsal{contract.NoTask{}, state.NewStore(), bolt.Task{
		Topology: was.Topology, Job: was.Job, Alias: op.Tasks[0].Alias, Parallel: op.Parallel,
		Strategy: plan.Strategy, Rules: int(rules.Latest),
	}, plan}
}

func (r rehearsal) Parallel(operator string) int { return tasksOf(r.plan, operator) }

func (r rehearsal) Task() bolt.Task     { return r.task }
func (r rehearsal) State() *state.Store { return r.store }
func (rehearsal) Now() time.Time        { return time.Now() }
func (rehearsal) Rand() uint64          { return systemRand() }
func (rehearsal) Restored() bool        { return true }
