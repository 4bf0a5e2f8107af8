package task

import (
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
)

// Muted reports, while the operator is prepared, whether its sinks must not be run.
func (x taskContext) Muted() bool { return x.c.cfg.ReadOnly && !x.c.cfg.Replay }

// mute puts a MutedBolt in the place of a sink of package topology. An operator of package stream mutes its steps itself.
func (c *Core) mute() error {
	t := c.cfg.Task
	if _, steps := c.bolt.(interface{ HasSink() bool }); steps || !(taskContext{c}).Muted() || !c.hasEffects() {
		return nil
	}
	if _, commits := c.bolt.(bolt.Committer); commits && t.Operator.Stream("") != nil && !t.Sink() {
		return bolt.Permanent(fmt.Errorf("operator %q has effects outside, and others read what it emits: it cannot run with --no-output", t.Operator.Name))
	}
	c.bolt = operator.MutedBolt{}
	return nil
}
