package sim

import (
	"fmt"
	gomaps "maps"
	"slices"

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
// restored exactly where it stood, so the topology switches at one input, as a sequential program would. For the fault Change see trial.
type deploy struct {
	program    program   // that the log belongs to
	trial      *trial    // under way
	handover   *handover // likewise
	quietMoves int       // handovers begun after the faults had ended
	kept       []*saved  // savepoints from which no plan has gone on, or has already

	quiesce  uint64 // see task.Config
	begunAt  uint64 // ms
	quietAt  uint64 // when the faults ended
	rejected []edit // of programs that have diverged
	making   edit   // of the operator that is being made
	filtered bool   // some program that went on has a Filter, so roots cannot be counted
}

// deploys counts those of a run.
type deploys struct {
	drained, passed, rejected int
	moves
	longest uint64 // ms that a drain took after the faults had ended
}

// A standing is where a task stands after a drain.
type standing struct {
	inputs, outputs []recovery.Position
	work            uint64 // the length of a bolt's history, or the position of a spout
}

func standingOf(in *instance) *standing {
	st := in.core.Status()
	s := &standing{inputs: slices.Clone(st.Inputs), outputs: slices.Clone(st.Outputs), work: uint64(len(historyOf(in)))}
	if src := sourceOf(in); src != nil {
		s.work = src.next
	}
	return s
}

// deploys reports whether the program may change in this world.
func (w *World) deploys() bool { return w.has(Drain|Change) && !w.has(forgets) && w.remembers() }

func (d *deploy) underWay() bool { return d.quiesce != 0 || d.trial != nil || d.handover != nil }

func (w *World) beginDrain() {
	if w.deploys() && !w.deploy.underWay() {
		w.deploy.quiesce, w.deploy.begunAt = w.step, w.now
		w.event("drain", msgid.Alias{}, 0, "")
	}
}

// advanceDeploy takes the next step of a deploy, and reports whether there was one.
func (w *World) advanceDeploy() bool {
	w.settleStage()
	w.beginHandover()
	if w.deploy.handover != nil {
		return w.advanceHandover()
	}
	if w.deploy.trial != nil {
		return w.advanceTrial()
	}
	if w.deploy.quiesce == 0 || !w.every(func(in *instance) bool { _, is := in.core.Quiesced(); return is }) {
		return false
	}
	w.drained()
	return true
}

// every reports whether all tasks run, and satisfy a condition.
func (w *World) every(ok func(*instance) bool) bool {
	return !slices.ContainsFunc(w.slots, func(s *slot) bool { return s.current == nil || !ok(s.current) })
}

// drained checks a topology that stands still, stops it, and has a changed program go on.
func (w *World) drained() {
	d := &w.result.deploys
	if d.drained++; !w.faulty {
		d.longest = max(d.longest, w.now-max(w.deploy.begunAt, w.deploy.quietAt))
	}
	for _, ch := range w.plan.Channels {
		out := w.slots[ch.Source.Number].current.core.Status().Outputs[ch.Out]
		in := w.slots[ch.Target.Number].current.core.Status().Inputs[ch.In]
		if out.Seq != in.Seq && !ch.Target.Operator.System {
			w.violate("I2", "all stand still, and of %v #%d is emitted, #%d consumed", ch.ID, out.Seq, in.Seq)
		}
	}
	for _, s := range w.slots {
		w.judgeCommitted(s.current)
		if !s.task.Operator.System {
			s.drained = standingOf(s.current)
		}
	}
	w.deploy.quiesce = 0
	w.deploy.program = w.changed(w.deploy.program)
	w.start(w.deploy.program, false, true)
}

// judgeCommitted checks that the transactional sinks of a drained task have made all visible that they have closed.
func (w *World) judgeCommitted(in *instance) {
	var sinks []*staging
	switch o := in.core.Operator().(type) {
	case recording:
		for _, part := range o.recorded().parts {
			if wr, ok := part.(*writer); ok && wr.commits {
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
	got, want := standingOf(in), s.drained
	same := func(a, b recovery.Position) bool { return a.Seq == b.Seq }
	// A target under ack steps back in its source's numbers without a snapshot; see rule A6.
	inputs := w.strategy.Guarantee() != strategy.ExactlyOnce || slices.EqualFunc(got.inputs, want.inputs, same)
	if got.work != want.work || !inputs || !slices.EqualFunc(got.outputs, want.outputs, same) || in.core.Status().Replaying {
		w.violate("I1", "%v was drained at %v, and is restored at %v", in.task.Alias, *want, *got)
	}
	s.drained = nil
}

// changed returns a program in which the function of one operator, or those of a few, differ from those of another.
func (w *World) changed(from program) program {
	p := program{edits: map[string]edit{}}
	gomaps.Copy(p.edits, from.edits)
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
