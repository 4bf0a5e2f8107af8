package sim

import (
	"slices"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/tuple"
)

// DriftDeadlock is a bug of the alignment of inputs (MaxDrift): one that is ahead waits until the others have come, however long that takes, also for one that
// gets its tuples from the same task.
const DriftDeadlock Bug = "drift_deadlock"

// A stubborn aligns the inputs of a machine with bug DriftDeadlock.
type stubborn struct {
	drift int64
	at    []int64 // by input: its last watermark
}

func (w *World) stubborn(cfg recovery.Config, h recovery.History) (recovery.Machine, error) {
	m := &stubborn{drift: int64(w.scenario.maxDrift()), at: slices.Repeat([]int64{none}, len(cfg.Inputs))}
	if cfg.Held != nil {
		cfg.Held = m.held
	}
	inner, err := w.strategy.New(cfg, h)
	return onDeliver(inner, m.deliver), err
}

func (m *stubborn) held(in int) bool {
	least := slices.Min(m.at)
	return least != none && m.at[in] != ended && m.at[in] > least+m.drift
}

// deliver takes note of the watermarks in a frame.
func (m *stubborn) deliver(a *recovery.Action) {
	var c tuple.Cursor
	for c.Reset(a.Frame.Payload(), tuple.Origin{First: 1}); ; {
		switch item, err := c.Next(); {
		case err != nil || item == tuple.None:
			return
		case item == tuple.Watermark:
			m.at[a.Input] = max(m.at[a.Input], c.Watermark())
		case item == tuple.End:
			m.at[a.Input] = ended
		}
	}
}
