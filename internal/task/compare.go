package task

import (
	"io"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/position"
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
		steps = append(steps, declare(op, rehearsal{state.NewStore(), bolt.Task{
			Topology: was.Topology, Job: was.Job, Alias: op.Tasks[0].Alias, Parallel: op.Parallel, Strategy: plan.Strategy, Rules: int(rules.Latest),
		}})...)
	}
	return savepoint.Compare(was, steps, choices)
}

// A declarer is an operator of package stream; see operator.Instance.
type declarer interface {
	Outline(tasks int) []savepoint.Declared
	Rehearse(bolt.Context) []savepoint.Declared
}

// declare returns the steps of an operator: rehearsed with ctx if it can be, and else or without ctx their outline. Like the
// building of a plan, it makes a bolt and closes it. A spout is neither opened nor closed.
func declare(op *topology.Operator, ctx bolt.Context) []savepoint.Declared {
	var made any
	switch {
	case op.System:
		return nil
	case op.Spout != nil:
		made = op.Spout.New()
	default:
		made = op.Bolt()
		if c, ok := made.(io.Closer); ok {
			defer func() {
				defer func() { _ = recover() }() // it may count on Prepare
				_ = c.Close()
			}()
		}
	}
	if typed, ok := made.(declarer); ok && ctx != nil {
		return typed.Rehearse(ctx)
	}
	return outline(op, made)
}

// outline returns the steps of an operator that is not prepared; see operator.Rows.
func outline(op *topology.Operator, made any) (all []savepoint.Declared) {
	for inner := made; inner != nil; {
		if typed, ok := inner.(declarer); ok {
			return typed.Outline(op.Parallel)
		}
		w, ok := inner.(position.Wrapper)
		if !ok {
			break
		}
		inner, _ = w.Unwrap(nil)
	}
	add := func(name string, _ bolt.Bolt) {
		all = append(all, savepoint.Declared{Step: savepoint.Step{Name: name, Tasks: op.Parallel, Semantics: op.Semantics}, Unseen: true})
	}
	if chain, ok := made.(interface{ Parts(func(string, bolt.Bolt)) }); ok {
		chain.Parts(add)
	} else {
		add(op.Name, nil)
	}
	if fused, ok := op.Spout.(bolt.Composition); ok {
		for _, name := range fused.Steps() {
			add(name, nil)
		}
	}
	if op.Spout != nil {
		all[0].Role = savepoint.Source
	} else if op.Tasks[0].Sink() {
		all[len(all)-1].Role = savepoint.Sink
	}
	return all
}

// declared returns the task's own steps, and the outline of all others.
func (c *Core) declared(own portable) ([]savepoint.Declared, error) {
	all, err := own.Declare()
	for _, op := range c.cfg.Plan.Operators {
		if op == c.cfg.Task.Operator {
			continue
		}
		for _, s := range declare(op, nil) {
			s.Ignored = true
			all = append(all, s)
		}
	}
	return all, err
}

// A rehearsal is the bolt.Context of steps that will not run.
type rehearsal struct {
	store *state.Store
	task  bolt.Task
}

func (r rehearsal) Task() bolt.Task     { return r.task }
func (r rehearsal) State() *state.Store { return r.store }
func (rehearsal) Now() time.Time        { return time.Now() }
func (rehearsal) Rand() uint64          { return systemRand() }
func (rehearsal) Restored() bool        { return true }
