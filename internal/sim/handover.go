package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
)

// Bugs of whoever leads a handover.
const (
	CutEarly       Bug = "cut_early"       // a task ends its export as soon as it stands still, though others move
	NoProbation    Bug = "no_probation"    // the next plan writes output at once
	StartForgotten Bug = "start_forgotten" // the savepoint is deleted before all tasks have snapshots
	AgainUnasked   Bug = "again_unasked"   // sinks go on from any savepoint
)

// HandoverBugs lists them.
var HandoverBugs = []Bug{CutEarly, NoProbation, StartForgotten, AgainUnasked}

// MovingOf returns the scenario with changes of plan that a seed stands for.
func MovingOf(seed uint64) Scenario {
	r := rand.New(rand.NewPCG(seed, 67))
	s := Scenario{Seed: seed, Strategy: "backtrack", Shape: partitionedShapes[r.IntN(4)].Name, Form: []string{Fused, Isolated}[r.IntN(2)]}
	if seed%5 == 1 {
		s.Shape = "partition_order"
	}
	s = s.Chosen()
	s.Faults = s.Faults&^(forgets|Change) | Move
	s.Steps, s.Settings.SnapshotEvery = 2000+r.IntN(6000), min(s.Settings.SnapshotEvery, 100)
	s.Settings.Linger = min(s.Settings.Linger, 20)
	return s
}

// A handover moves the state of a world, while all other faults go on:
//
//	ahead      the tasks write to a savepoint while they work. If one of them dies, the handover is given up
//	cut        the topology is drained, and they write the rest
//	probation  another plan begins from it, or from an older one. The earlier plan may yet go on
//
// The oracle knows nothing of it: the sinks must hold what a sequential program makes of the input.
type handover struct {
	saved
	tasks   []*instance // that write
	exports []*task.Export

	before  *stage // that may go on; nil before the probation
	was     variant
	fails   bool // the next program does
	stale   bool // the sinks have passed its savepoint
	refused bool // a task has; see refusesStart
	begun   []bool
	unread  []*partition // that the earlier plan has not opened
}

// A saved is a savepoint, with what the oracle needs to know of it.
type saved struct {
	blocks *savepoint.Memory
	variant
	records int // that all sinks had committed
}

// A variant is how the steps of a program are called.
type variant struct {
	keeper string // the step that has the state of the results
	extra  bool   // there is a step "extra", with state that no result needs
}

// moves counts the handovers of a run.
type moves struct{ saved, moved, fallen, refused, broken int }

// beginHandover begins one now and then, and a few more when the faults have ended.
func (w *World) beginHandover() {
	if !w.has(Move) || w.parts == nil || !w.parts.exact() || w.has(forgets) || w.deploy.underWay() || w.from != nil || w.deploy.quietMoves == 3 {
		return
	}
	if w.faulty && !w.chance(150) || !w.faulty && !w.chance(5) || !w.every(func(*instance) bool { return true }) {
		return
	}
	if !w.faulty {
		w.deploy.quietMoves++
	}
	h := &handover{saved: saved{blocks: new(savepoint.Memory), variant: w.parts.variant}}
	w.deploy.handover = h
	w.event("handover", msgid.Alias{}, 0, "")
	for _, s := range w.slots {
		e, err := s.current.core.Export(fmt.Sprint(w.step), 200+w.rand.IntN(300), func(block []byte) {
			for range 1 + w.rand.IntN(8)/7 { // a lost answer stores it twice
				_ = h.blocks.Put(context.Background(), block)
			}
		})
		if err != nil {
			w.violate("I8", "%v cannot begin its export: %v", s.task.Alias, err)
			return
		}
		h.tasks, h.exports = append(h.tasks, s.current), append(h.exports, e)
	}
}

// advanceHandover takes the next step of a handover, and reports whether there was one.
func (w *World) advanceHandover() bool {
	h := w.deploy.handover
	still := func(in *instance) bool { _, is := in.core.Quiesced(); return is }
	switch i := w.rand.IntN(len(h.tasks)); {
	case h.before != nil:
		return w.advanceProbation(h)
	case slices.ContainsFunc(h.tasks, func(in *instance) bool { return in.dead || in.zombie }):
		w.result.deploys.broken++
		w.endExport(h)
		w.deploy.handover = nil
	case w.deploy.quiesce == 0 && (!w.faulty || w.chance(40)):
		w.deploy.quiesce = w.step
	case w.deploy.quiesce != 0 && w.every(still):
		w.cutState(h)
	case h.exports[i] == nil || !w.faulty || !w.chance(8):
		return false
	case w.scenario.Bug == CutEarly && still(h.tasks[i]):
		if h.exports[i].Rest() == nil {
			h.exports[i].Close()
			h.exports[i] = nil
		}
	default:
		if _, err := h.exports[i].Ahead(); err != nil {
			w.violate("I8", "%v cannot export ahead: %v", h.tasks[i].task.Alias, err)
		}
	}
	return true
}

// endExport lets the tasks go on.
func (w *World) endExport(h *handover) {
	for _, e := range h.exports {
		if e != nil {
			e.Close()
		}
	}
	w.deploy.quiesce = 0
}

// cutState completes the savepoint of a topology that stands still. The topology goes on, or another plan does.
func (w *World) cutState(h *handover) {
	var err error
	for _, i := range w.rand.Perm(len(h.exports)) {
		if e := h.exports[i]; e != nil && err == nil {
			err = e.Rest()
		}
	}
	w.endExport(h)
	if err != nil {
		w.violate("I8", "a topology that stands still refuses a savepoint: %v", err)
		return
	}
	if slices.ContainsFunc(h.tasks, func(in *instance) bool { return in.task.Operator.Bolt != nil && in.core.Status().Finished }) {
		w.deploy.handover = nil // a step has emitted its final results, so its state cannot move
		return
	}
	h.records = w.parts.records()
	from := &h.saved
	if kept := w.deploy.kept; len(kept) > 0 && w.chance(3) {
		from = kept[w.rand.IntN(len(kept))]
		h.stale, h.fails = from.records != h.records, true // input that it needs may be released, so it never reads on for good
	}
	w.deploy.kept = append(w.deploy.kept, &h.saved)
	if !h.fails && w.chance(5) {
		w.result.deploys.saved++
		w.deploy.handover = nil
		return
	}
	h.fails = h.fails || w.chance(4)
	w.beginProbation(h, from)
}

// beginProbation draws another plan, and has it begin from a savepoint.
func (w *World) beginProbation(h *handover, from *saved) {
	k := w.parts
	var r savepoint.Reader
	if err := r.Read(context.Background(), from.blocks); err != nil {
		w.violate("I8", "the savepoint cannot be read: %v", err)
		return
	}
	start := &savepoint.Start{Blocks: from.blocks, Incarnation: r.Manifest.Incarnation}
	h.was, k.variant = k.variant, variant{keeper: []string{"b", "b2"}[w.rand.IntN(2)], extra: w.chance(3)}
	if from.extra && !k.extra {
		start.Choices.Drop = []string{"extra"}
	}
	if from.keeper != k.keeper && r.Manifest.Step(from.keeper) != nil {
		start.Choices.Rename = map[string]string{from.keeper: k.keeper}
	}
	if w.scenario.Bug == AgainUnasked {
		for name := range k.books {
			start.Choices.Again = append(start.Choices.Again, name)
		}
	}
	w.running = nil
	plan, err := k.program().Builder().BuildWith(w.strategy.Extension, w.strategy.Described())
	if err == nil {
		err = task.Compare(plan, &r.Manifest, start.Choices).Err()
	}
	if err != nil {
		w.violate("I8", "the next plan is refused: %v", err)
		return
	}
	next, before := w.stageOf(plan), w.stage
	next.name, next.from, next.above = fmt.Sprint("sim-", w.step), start, start.Incarnation
	h.before, h.begun, h.records = &before, make([]bool, len(plan.Tasks)), k.records()
	h.unread = slices.DeleteFunc(slices.Clone(k.partitions), func(p *partition) bool { return p.opened })
	w.deploy.quiesce = 0
	if from != &h.saved {
		w.deploy.quiesce = task.Hold
	}
	w.event("plan", msgid.Alias{}, 0, fmt.Sprintf("%s, %d tasks, stale %v, fails %v, %+v", next.name, len(plan.Tasks), h.stale, h.fails, start.Choices))
	w.enter(next)
}

// advanceProbation ends a probation when all tasks have begun, or at any time with the earlier plan.
func (w *World) advanceProbation(h *handover) bool {
	for i, s := range w.slots {
		h.begun[i] = h.begun[i] || s.current != nil
	}
	begun := !slices.Contains(h.begun, false)
	switch {
	case h.refused:
		w.result.deploys.refused++
	case h.stale && begun:
		w.violate("I13", "all tasks have begun from a savepoint that the sinks have passed")
	case w.faulty && !w.chance(60), !begun && (h.stale || !h.fails || !w.faulty):
		return false
	case h.fails:
		w.result.deploys.fallen++
	default:
		w.result.deploys.moved++
		w.event("moved", msgid.Alias{}, 0, "")
		w.deploy.handover = nil
		return true
	}
	w.event("back", msgid.Alias{}, 0, "the earlier plan goes on")
	w.enter(*h.before)
	for _, p := range h.unread { // no output has come of "the latest" that the probation chose
		p.opened = false
	}
	w.parts.variant, w.deploy.handover, w.deploy.quiesce = h.was, nil, 0
	return true
}

// refusesStart reports whether an error rightly ends a probation: a sink has passed the savepoint, or a
// source had not begun in all its tasks.
func (w *World) refusesStart(err error) bool {
	says := func(text string) bool { return strings.Contains(err.Error(), text) }
	older := w.deploy.quiesce == task.Hold
	if !w.onProbation() || !(older && says("--write-again") || says("only some of its tasks had listed")) {
		return false
	}
	w.deploy.handover.refused = true
	return true
}

// onProbation reports whether the earlier plan may yet go on.
func (w *World) onProbation() bool {
	h := w.deploy.handover
	return h != nil && h.before != nil
}

// handOver tells a task what it goes on from.
func (w *World) handOver(cfg *task.Config) {
	cfg.Instance, cfg.Job, cfg.Start = w.name, w.plan.Name, w.from
	if h := w.deploy.handover; w.onProbation() && w.scenario.Bug != NoProbation {
		cfg.Probation = func() bool { return w.deploy.handover == h }
	}
}

// records returns how many all sinks have committed.
func (k *partitioned) records() (n int) {
	for _, books := range k.books {
		for _, b := range books {
			n += len(b.records)
		}
	}
	return n
}
