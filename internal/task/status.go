package task

import (
	"slices"
	"strings"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/timeline"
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
	t.StateStoredBytes, t.StateOnDisk = c.storedBytes, c.disk && c.HasKeyedState()
	if w, ok := c.Operator().(eventtime.Windower); ok {
		t.OpenWindows = w.OpenWindows()
	}
	t.Done, t.Total = c.Progress()
	t.Lag = c.lag()
	t.Steps, t.Marks = c.steps, c.measureMarks()
}

// measureState notes the size of keyed state. A map belongs to the step that its name begins with,
// or else to the operator.
func (c *Core) measureState() {
	c.stateKeys, c.stateBytes, c.steps = 0, c.store.Size(), nil
	c.store.Sizes(func(name string, entries, bytes int) {
		step, _, within := strings.Cut(name, ".")
		if !within {
			step = c.cfg.Task.Operator.Name
		}
		i := slices.IndexFunc(c.steps, func(s status.StepState) bool { return s.Step == step })
		if i < 0 {
			i, c.steps = len(c.steps), append(c.steps, status.StepState{Step: step})
		}
		if !strings.HasSuffix(name, timeline.Suffix) {
			c.stateKeys += entries
			c.steps[i].Keys += entries
		}
		c.steps[i].Bytes += bytes
	})
}

func (c *Core) measureFiles() {
	if c.files != nil {
		base, pieces := c.files.Size()
		c.storedBytes = base + pieces
	}
}

// HasKeyedState reports whether the operator has opened a map.
func (c *Core) HasKeyedState() bool { return c.store.Used() }

// Count sets the counts of a task's record to those of this incarnation alone. The caller adds
// those of earlier ones, with status.Task.AddCounts.
func (c *Core) Count(t *status.Task) {
	t.Counters, t.Snapshots = c.Status().Counters, c.durable
	t.ProcessConsumedMarks, t.ProcessEmittedMarks = c.marks.in, c.outputs.sealedMarks()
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
