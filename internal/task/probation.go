package task

import (
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
)

// A probation is the time in which the earlier program may yet go on. A spout releases no input in it,
// and an operator with effects outside is not run. The others work, so that a fault in them shows.
type probation struct {
	on    bool
	eager bool // the operator has work that waits for the end
}

func (c *Core) beginProbation() { c.probation.on = c.cfg.Probation != nil && c.cfg.Probation() }

// onProbation reports whether Config.Probation still holds.
func (c *Core) onProbation() bool {
	if c.probation.on && !c.cfg.Probation() {
		c.probation = probation{}
	}
	return c.probation.on
}

// withheld reports whether the operator's next run must wait for the end of the probation.
func (c *Core) withheld() bool {
	if !c.onProbation() || !c.hasEffects() {
		return false
	}
	c.probation.eager = c.work.Kind != recovery.Poll
	return c.probation.eager
}

// hasEffects reports whether a run of the operator may change the world outside.
func (c *Core) hasEffects() bool {
	if op, ok := c.Operator().(interface{ HasSink() bool }); ok {
		return op.HasSink()
	}
	_, commits := c.bolt.(bolt.Committer)
	return commits || c.bolt != nil && c.cfg.Task.Sink() && !c.cfg.Task.Operator.System
}

// Probation reports whether the task is on probation, and whether it is Eager: it has work that waits for the end of that.
func (c *Core) Probation() (on, eager bool) { return c.onProbation(), c.probation.eager }
