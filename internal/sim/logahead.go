package sim

import (
	"math/rand/v2"

	"github.com/askback/askback/internal/task"
)

// The values of Settings.LogAhead.
const (
	// Vanishing has all spouts log ahead. Input is gone once anything that follows from it has left its task.
	Vanishing = 1
	// Switching has each rollout of a program decide anew whether they do.
	Switching = 2
)

// declareAhead sets whether a spout logs ahead, for the incarnation that begins next.
func (w *World) declareAhead(cfg *task.Config) {
	t := cfg.Task
	if w.scenario.Seed%3 == 0 && w.parts != nil { // bolts that tick would use up the steps while a spout waits
		cfg.LogRoom = func() int64 { return 12 << 10 }
	}
	switch mode := w.scenario.Settings.LogAhead; {
	case t.Operator.Spout == nil || !w.strategy.Described().KeepsIDs():
	case mode == Vanishing:
		t.Operator.LogAhead = w.scenario.Bug != Unlogged
	case mode == Switching:
		d := &w.result.deploys
		t.Operator.LogAhead = rand.NewPCG(w.scenario.Seed, uint64(w.deploy.rollouts+d.drained)).Uint64()&1 == 0
	}
}

// Unlogged is the bug of a source whose input vanishes, and that does not log ahead.
const Unlogged Bug = "unlogged"

// readsAgain checks a spout that is about to read (I16). It has nothing to repeat, and has emitted
// all that a target has consumed. Only a log that has lost records can make it go back.
func (w *World) readsAgain(in *instance) {
	if w.scenario.Settings.LogAhead != Vanishing || in.zombie || w.damaged || w.result.Cuts > 0 || w.memory[in.task.Number].damaged {
		return
	}
	status := in.audit.Machine.Status()
	if status.Replaying {
		w.violate("I16", "%v repeats reads, and their input is gone", in.task.Alias)
	}
	for o, ch := range in.task.Out {
		if at := status.Outputs[o].Seq; at < w.delivered[ch.Number] {
			w.violate("I16", "%v reads on from %v#%d, and the input up to #%d is gone", in.task.Alias, ch.ID, at, w.delivered[ch.Number])
		}
	}
}
