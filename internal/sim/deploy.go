package sim

import (
	"fmt"
	"maps"
	"slices"

	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
)

// forgets are the faults that take the log back, perhaps to before a deploy. The later program is then the wrong one, so worlds with
// these have no deploys.
const forgets = Cut | destructive

// A deploy is the change of a world's program, while all other faults go on.
//
// With the fault Drain all tasks quiesce until they stand still, and are stopped. A changed program then goes on: each task must be
// restored exactly where it stood, so the topology switches at one input, as a sequential program would. For the fault Change see rollout.
type deploy struct {
	program program // that the log belongs to
	trouble
	rollouts   int       // how many have begun
	rollout    *rollout  // the last one
	handover   *handover // under way
	quietMoves int       // handovers begun after the faults had ended
	kept       []*saved  // savepoints from which no plan has gone on, or has already
	points     []*point

	begunAt  uint64 // ms
	quietAt  uint64 // when the faults ended
	rejected []edit // of programs that have diverged
	making   edit   // of the operator that is being made
	filtered bool   // some program that went on has a Filter, so roots cannot be counted
}

// deploys counts those of a run.
type deploys struct {
	drained, passed, rejected int
	decided, crashed          int // by the coordinator, and of it
	parked, down, flown       int // operators, and tuples that have moved in flight
	moves
	starts   starts
	restores restores
	longest  uint64 // ms that a drain took after the faults had ended
}

// A standing is where a task stands after a drain.
type standing struct {
	inputs, outputs []recovery.Position
	work            uint64 // the length of a bolt's history, or the position of a spout
}

func standingOf(in *instance) *standing {
	st := in.core.Status()
	s := &standing{inputs: slices.Clone(st.Inputs), outputs: slices.Clone(st.Outputs)}
	if o, ok := in.core.Operator().(journaling); ok {
		s.work = uint64(o.moments())
	}
	if src := sourceOf(in); src != nil {
		s.work = src.next
	}
	return s
}

// deploys reports whether the program may change in this world.
func (w *World) deploys() bool { return w.has(Drain|Change) && !w.has(forgets) && w.remembers() }

// beginDrain asks for one as a local run's user does, or a cluster's.
func (w *World) beginDrain() {
	if w.deploys() && !w.underWay() {
		w.deploy.begunAt = w.now
		w.event("drain", msgid.Alias{}, 0, "")
		s := w.coordinator.state.Drain([]lifecycle.Goal{lifecycle.ToStop, lifecycle.ToReplace}[w.rand.IntN(2)])
		record := s.Persisted() // as nimbus finds it when the log is of an earlier release
		record.Outdated = w.chance(8)
		w.request(lifecycle.Load(record))
	}
}

// drained has a changed program go on: in a new process, or else task by task.
func (w *World) drained(stopped bool) {
	d := &w.result.deploys
	if d.drained++; !w.faulty {
		d.longest = max(d.longest, w.now-max(w.deploy.begunAt, w.deploy.quietAt))
	}
	if w.judgeDrained(); stopped {
		w.startFromLog(func() { w.start(w.changed(w.deploy.program), false, true) })
		return
	}
	w.startFromLog(func() {
		w.roll(w.changed(w.deploy.program), false, false)
		w.adopt()
	})
}

// judgeStandstill checks the reports by which the coordinator has found the topology drained:
// nothing was in flight, and no task has moved since.
func (w *World) judgeStandstill() {
	reports := w.coordinator.reports
	for i, r := range reports {
		// After the last checkpoint, the inputs of barrier's coordinator are only what it has heard of the tasks.
		over := func() bool { return r.by.task.Operator.System && r.by.core.Status().Finished }
		if r.at == nil || r.by == w.slots[i].current && !over() && !w.sameStanding(standingOf(r.by), r.at) {
			w.violate("I2", "the topology counts as drained, and %v moves", w.slots[i].task.Alias)
			return
		}
	}
	for _, ch := range w.plan.Channels {
		out, in := reports[ch.Source.Number].at.outputs[ch.Out], reports[ch.Target.Number].at.inputs[ch.In]
		waits := in.Seq < out.Seq && w.coordinator.state.Parked().Has(ch.Target.Operator.Name)
		if out.Seq != in.Seq && !waits && !ch.Target.Operator.System {
			w.violate("I2", "all stand still, and of %v #%d is emitted, #%d consumed", ch.ID, out.Seq, in.Seq)
		}
	}
}

// judgeDrained checks a topology whose tasks are to be replaced, and notes where they must go on.
func (w *World) judgeDrained() {
	w.judgeStandstill()
	for i, r := range w.coordinator.reports {
		if w.judgeCommitted(r.by); !r.by.task.Operator.System {
			w.slots[i].drained = r.at
		}
	}
}

func (w *World) sameStanding(a, b *standing) bool {
	same := func(a, b recovery.Position) bool { return a.Seq == b.Seq }
	// A target under ack steps back in its source's numbers without a snapshot; see rule A6.
	inputs := w.strategy.Guarantee() != strategy.ExactlyOnce || slices.EqualFunc(a.inputs, b.inputs, same)
	return a.work == b.work && inputs && slices.EqualFunc(a.outputs, b.outputs, same)
}

// judgeCommitted checks that the transactional sinks of a drained task have made all visible that they have closed.
func (w *World) judgeCommitted(in *instance) {
	var sinks []*staging
	switch o := in.core.Operator().(type) {
	case recording:
		for _, wr := range partsOf[*writer](o.recorded().parts) {
			if wr.commits {
				sinks = append(sinks, &wr.staging)
			}
		}
	case committing:
		sinks = append(sinks, &o.staging)
	}
	for _, s := range sinks {
		if len(s.closed) > 0 && !s.committed || s.waiting() >= s.roll() {
			w.violate("I1", "%v is drained, and has not committed its effects", in.task.Alias)
		}
	}
}

// resumed checks that a task is restored where a drain has left it.
func (w *World) resumed(in *instance) {
	s := w.slots[in.task.Number]
	if s.drained == nil {
		return
	}
	if got, want := standingOf(in), s.drained; !w.sameStanding(got, want) || in.core.Status().Replaying {
		w.violate("I1", "%v was drained at %v, and is restored at %v", in.task.Alias, *want, *got)
	}
	if !w.outgoing(s) {
		s.drained = nil
	}
}

// changed returns a program in which the function of one operator, or those of a few, differ from those of another.
func (w *World) changed(from program) program {
	p := program{edits: map[string]edit{}}
	maps.Copy(p.edits, from.edits)
	for range min(1+w.rand.IntN(2), len(w.plan.Channels)) {
		ch := w.plan.Channels[w.rand.IntN(len(w.plan.Channels))]
		op, e := ch.Source.Operator, edit(w.step<<3|w.rand.Uint64N(8))
		if w.strategy.Guarantee() != strategy.ExactlyOnce {
			e &^= 1 // only the count of roots judges these strategies
		}
		p.edits[op.Name] = e
		w.event("edit", msgid.Alias{Operator: op.Name}, 0, fmt.Sprint(e))
	}
	return p
}
