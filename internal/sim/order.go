package sim

import (
	"context"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// judgeOrder checks that the log has the whole order in which each task consumed, from the oldest snapshot that can be used (I10): although no
// restore needs that, a debugger does.
func (w *World) judgeOrder() {
	if w.strategy.String() != strategy.Backtrack.String() || w.damaged {
		return
	}
	for _, s := range w.slots {
		t := s.task
		if t.Operator.Pessimism != topology.Optimistic || w.memory[t.Number].damaged {
			continue
		}
		ctx, log := context.Background(), w.logOf(t)
		from, err := checkpoint.Reach(ctx, log, t.Alias, false)
		if err != nil {
			w.violate("I10", "%v: %v", t.Alias, err)
			return
		}
		h, err := checkpoint.Peek(ctx, log, t.Alias, checkpoint.Options{Until: from})
		if err != nil {
			w.violate("I10", "%v from %d: %v", t.Alias, from, err)
			return
		}
		m, err := task.ReadMachine(task.Config{Plan: w.plan, Task: t, Strategy: backtrack.New}, h)
		if err != nil {
			w.violate("I10", "%v from %d: %v", t.Alias, from, err)
			return
		}
		recorded, whole := m.(recovery.Recorder).Recorded()
		if !whole {
			w.violate("I10", "%v: the log lacks some of what it did after snapshot %d", t.Alias, from)
		}
		for i, p := range s.current.core.Status().Inputs {
			if len(t.In) > 1 && recorded[i] != p.Seq {
				w.violate("I10", "%v has consumed %v up to #%d, and the log tells the order up to #%d", t.Alias, t.In[i].ID, p.Seq, recorded[i])
			}
		}
	}
}
