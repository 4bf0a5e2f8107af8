package operator

import (
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/operator/timeline"
)

// Index returns the step's index of time. The first call comes before the step's Prepare returns.
func (h Host) Index() *timeline.Index {
	if h.step.index == nil {
		h.step.index = new(timeline.Index)
	}
	return h.step.index
}

// Few returns the number of entries below which a task may as well scan its state. It goes with the
// size from which the task takes its state for large, which tests lower.
func (h Host) Few() int {
	if large := contract.TaskOf(h.x.task).LargeState(); large > 0 {
		return large / 512
	}
	return 1 << 15
}

// prepare opens the state of a step, and its index.
func (x *Instance) prepare(s *step) error {
	if err := s.Prepare(stepContext{Context: x.task, step: s}); err != nil || s.index == nil {
		return err
	}
	return s.index.Open(x.task.State(), s.Name, Host{x, s}.Few())
}
