package task

import (
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/spout"
)

// Measure sets the figures of a task's record that describe the present moment. It calls the
// operator, so the incarnation must be running.
func (c *Core) Measure(t *status.Task) {
	st := c.Status()
	t.Retained, t.Queued, t.Blocked = st.Retained, st.Queued, ""
	if st.Blocked != recovery.NoOutput {
		t.Blocked = c.cfg.Task.Out[st.Blocked].ID.String()
	}
	t.Lost = status.Lost(c.Lost())
	t.KeepsState, t.StateKeys, t.StateBytes = c.KeepsState(), c.stateKeys, c.stateBytes
	if w, ok := c.Operator().(eventtime.Windower); ok {
		t.OpenWindows = w.OpenWindows()
	}
	t.Done, t.Total = c.Progress()
	t.Lag = c.lag()
}

// Count sets the counts of a task's record to those of this incarnation alone. The caller adds
// those of earlier ones, with status.Task.AddCounts.
func (c *Core) Count(t *status.Task) {
	t.Counters, t.Snapshots = c.Status().Counters, c.durable
}

// Progress returns the progress of a spout that reports one.
func (c *Core) Progress() (done, total int64) {
	if p, ok := c.Operator().(spout.Progresser); ok {
		return p.Progress()
	}
	return 0, 0
}

// lag returns how far a spout is behind its input, if that has no end and it knows; else nil.
func (c *Core) lag() *int64 {
	if l, ok := c.Operator().(spout.Lagger); ok {
		if behind, known := l.Lag(); known {
			return &behind
		}
	}
	return nil
}
