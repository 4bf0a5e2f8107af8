package task

import (
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// Proven returns the number of the trial in which the task has repeated all that the log holds of its work; 0: it has not, or is on none.
//
// A program that may be another than the one that wrote the log begins on trial. Whoever starts it makes Config.Trial return a number that no
// tasks of another program have, for every incarnation, and 0 once each task has been proven for that number. The reports need not be of one
// moment: a proof holds also if its task is killed. Until then the log stays as it is, so after a divergence the earlier program goes on.
func (c *Core) Proven() uint64 {
	if c.err != nil || c.trial == 0 || c.machine.Status().Unproven {
		return 0
	}
	return c.trial
}

// heedTrial tells the machine when the trial is over.
func (c *Core) heedTrial() {
	if c.cfg.Trial() == 0 {
		c.trial = 0
		c.handle(recovery.Event{Kind: recovery.Passed})
	}
}

// emitted implements recovery.Config.Emitted.
func (c *Core) emitted(out int) msgid.Seq { return c.outputs.channels[out].builder.Next() - 1 }
