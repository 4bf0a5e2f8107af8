package sim

import (
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// A stage is all of a world that belongs to one plan.
type stage struct {
	plan   *topology.Plan
	store  *store
	slots  []*slot  // by task number
	place  []int    // by task number: the worker that it runs in
	memory []memory // by task number: what the log has forgotten

	// For the oracle.
	delivered []msgid.Seq // by channel: up to where any incarnation of the target has consumed it
	losses    [][]loss    // by task number: the tuples that it gave up
	met       [][][]byte  // by channel: dead letters as they were consumed

	// Of a plan that has gone on from another.
	name  string            // task.Config.Instance
	from  *savepoint.Start  // until all tasks have snapshots
	above msgid.Incarnation // that of from
}

// stageOf returns the stage of a plan that has yet to begin.
func (w *World) stageOf(p *topology.Plan) stage {
	if w.scenario.Bug == StreamsApart {
		keepApart(p)
	}
	tasks, channels := len(p.Tasks), len(p.Channels)
	s := stage{
		plan: p, store: newStore(w.scenario.Settings.SyncLag, w.scenario.Bug), place: make([]int, tasks), memory: make([]memory, tasks),
		delivered: make([]msgid.Seq, channels), losses: make([][]loss, tasks), met: make([][][]byte, channels),
	}
	for _, t := range p.Tasks {
		s.slots = append(s.slots, &slot{task: t, host: &host{orders: new(lifecycle.Orders)}})
	}
	return s
}

// enter stops all tasks, and has those of another stage start.
func (w *World) enter(s stage) {
	for len(w.alive) > 0 {
		w.kill(w.alive[0], "stopped")
	}
	w.power++ // no incarnation that was paused comes back
	w.countFrames()
	w.stage, w.trace.plan = s, s.plan
	w.store.SetFault(w.storeFault)
	w.connect()
	w.resetCoordinator()
}
