package task

import (
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/topology"
)

// portable returns what exports and imports the operator's state.
func (c *Core) portable() (portable, error) {
	if c.moves == nil {
		c.moves = portableOf(c.cfg.Task, c.Operator(), taskContext{c})
	}
	return c.moves, nil
}

// portableOf returns what exports and imports the state of a task's bolt or spout, which is prepared with ctx.
func portableOf(t *topology.Task, made any, ctx bolt.Context) portable {
	op := t.Operator
	if p, ok := made.(portable); ok {
		return p
	}
	if op.System {
		return operator.Stateless(ctx)
	}
	rows := operator.Rows{Name: op.Name, Made: made, Sink: t.Sink() && op.Spout == nil, Semantics: op.Semantics}
	if fused, ok := op.Spout.(bolt.Composition); ok {
		rows.Fused = fused.Steps()
	}
	return rows.Instance(ctx)
}

// noteCourse adds to a task's steps what the core knows of them. An error policy is that of the first step.
func (c *Core) noteCourse(steps []savepoint.Step) {
	for i := range steps {
		steps[i].Finished = c.spout == nil && c.machine.Status().Finished && c.moves.Finishes(steps[i].Name)
	}
	if len(steps) > 0 {
		steps[0].Dead, steps[0].Dropped = c.lost.Dead, c.lost.Dropped
	}
}

// inherit takes over what noteCourse has noted of a step. Held is how many entries it had, beside its
// settings and its time.
func (c *Core) inherit(was *savepoint.Step, name string, held int) error {
	if was.Finished && was.Role == "" && held > 0 {
		return fmt.Errorf("step %q has emitted its final results, since its input had ended, and would emit them again: give its state up with --drop-state %s", name, was.Name)
	}
	if c.cfg.Task.Alias.Index == 0 && c.cfg.Lost == (Lost{}) { // else an earlier incarnation has
		c.lost.Dead, c.lost.Dropped = c.lost.Dead+was.Dead, c.lost.Dropped+was.Dropped
	}
	return nil
}
