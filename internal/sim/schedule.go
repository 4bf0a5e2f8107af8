package sim

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/transport/memchan"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// run runs the scenario: a faulty phase of random steps, then a quiet one in which the topology must come to its
// end, or catch up.
func (w *World) run() *Result {
	defer w.endSuspensions()
	w.faulty = true
	w.net.SetFaults(w.networkFaults())
	w.store.SetFault(w.storeFault)
	for _, s := range w.slots {
		s.restartAt = uint64(w.rand.IntN(20))
	}
	for range w.scenario.Steps {
		w.once()
		if w.result.over() || w.complete() {
			break
		}
	}
	if !w.result.over() {
		w.heal()
		w.settle()
	}
	if !w.result.over() {
		w.judge()
	}
	if !w.result.over() {
		w.judgeFiles()
	}
	if !w.result.over() {
		w.judgeReads()
	}
	w.result.finish(w)
	return w.result
}

// once is one step of the faulty phase.
func (w *World) once() {
	w.step++
	if w.step == w.crashAt {
		w.crash(w.victim())
	}
	if w.step == w.againAt {
		w.loseAgain()
	}
	if w.depth == 0 && (w.coordinate() || w.fault()) {
		return
	}
	w.follow()
	w.read()
	switch r := w.rand.IntN(100); {
	case r < 45:
		w.deliver()
	case r < 75:
		w.turn()
	case r < 87:
		if in := w.some((*instance).canWrite); in != nil {
			in.write()
		}
	case r < 93:
		if in := w.some(func(in *instance) bool { return !in.paused && in.awaits() }); in != nil {
			in.answer()
		}
	case r < 96:
		w.restart()
	default:
		w.now += 1 + uint64(w.rand.IntN(8))
	}
}

// deliver delivers a message, or a few.
func (w *World) deliver() {
	defer w.bundling.step()
	for range 1 + w.rand.IntN(3) {
		if w.faulty && w.has(Reorder) && w.chance(6) {
			if n := w.net.Pending(); n > 0 {
				w.net.Deliver(w.rand.IntN(n))
			}
			continue
		}
		if ready := w.net.Deliverable(); len(ready) > 0 {
			w.net.Deliver(ready[w.rand.IntN(len(ready))])
		}
	}
}

// some returns a random instance that satisfies a condition, or nil.
func (w *World) some(ok func(*instance) bool) *instance {
	n := len(w.alive)
	if n == 0 {
		return nil
	}
	for k, at := 0, w.rand.IntN(n); k < n; k++ {
		if in := w.alive[(at+k)%n]; ok(in) {
			return in
		}
	}
	return nil
}

func (w *World) turn() {
	in := w.some(func(in *instance) bool { return !in.paused })
	if in == nil || in.slow > w.now && !w.chance(15) {
		return
	}
	for range 1 + w.rand.IntN(3) {
		if in.dead || !in.turn() {
			return
		}
	}
}

func (w *World) restart() {
	for k, at := 0, w.rand.IntN(len(w.slots)); k < len(w.slots); k++ {
		if w.open(w.slots[(at+k)%len(w.slots)]) {
			return
		}
	}
}

// fault performs a fault, rarely, and reports whether it did.
func (w *World) fault() bool {
	if w.rand.IntN(1000) >= w.scenario.Settings.FaultRate || len(w.kinds) == 0 {
		return false
	}
	switch w.kinds[w.rand.IntN(len(w.kinds))] {
	case Crash:
		w.crash(w.victim())
	case Pair:
		if in := w.victim(); in != nil && len(in.task.In) > 0 {
			src := in.task.In[w.rand.IntN(len(in.task.In))].Source
			w.crash(in)
			w.crash(w.slots[src.Number].current)
		}
	case Zombie:
		w.undead()
	case Cut:
		w.cut()
	case Damage:
		w.damage()
	case Vanish:
		if w.chance(3) {
			w.vanish()
		}
	case Regress:
		if w.chance(2) {
			w.regress()
		}
	case Full:
		w.fullUntil = w.now + uint64(w.rand.IntN(100))
		w.event("full", msgid.Alias{}, 0, fmt.Sprintf("the log is full until %d", w.fullUntil))
	case Partition:
		w.partition()
	case Slow:
		if in := w.victim(); in != nil {
			in.slow = w.now + uint64(w.rand.IntN(100))
			w.event("slow", in.task.Alias, in.inc, "")
		}
	case Drain:
		w.beginDrain()
	case Change:
		w.beginChange()
	case Clock:
		w.skew = int64(w.rand.IntN(7200_000)) - 3600_000
		w.event("clock", msgid.Alias{}, 0, fmt.Sprintf("the wall clock is %d ms off", w.skew))
	default:
		return false
	}
	return true
}

// victim returns a random instance that is its task's current one, or nil.
func (w *World) victim() *instance {
	return w.some(func(in *instance) bool { return !in.zombie })
}

func (w *World) crash(in *instance) {
	if in == nil || in.dead {
		return
	}
	w.result.Crashes++
	w.kill(in, "crash")
}

// undead makes a zombie, or resumes one.
func (w *World) undead() {
	if w.parts != nil && w.parts.rouse() {
		return
	}
	if z := w.some(func(in *instance) bool { return in.zombie && in.paused }); z != nil && w.chance(2) {
		w.event("back", z.task.Alias, z.inc, "it was paused")
		z.pause(false)
		return
	}
	in := w.victim()
	if in == nil || !w.strategy.Keeps(in.task.Operator) { // no successor fences it
		return
	}
	in.zombie = true
	w.result.Zombies++
	if w.chance(3) {
		w.event("zombie", in.task.Alias, in.inc, "taken for dead")
	} else {
		w.event("zombie", in.task.Alias, in.inc, "paused")
		in.pause(true)
	}
	s := w.slots[in.task.Number]
	s.current, s.restartAt = nil, w.now
	w.promoteAtOnce(s)
}

// cut is a power cut: all tasks, the messages on their way and the log's newest records are lost.
func (w *World) cut() {
	for len(w.alive) > 0 {
		w.bury(w.alive[0])
	}
	w.power++
	clear(w.recorded)
	n := w.store.Cut(w.cutSize())
	w.forgotten()
	w.event("cut", msgid.Alias{}, 0, fmt.Sprintf("the power fails, the log loses %d records", n))
	w.result.Cuts++
	w.countFrames()
	w.connect()
	for _, s := range w.slots {
		s.current, s.last = nil, 0
		s.restartAt = w.now + uint64(w.rand.IntN(10))
	}
}

// damage flips a bit of a random record.
func (w *World) damage() {
	t := w.plan.Tasks[w.rand.IntN(len(w.plan.Tasks))]
	entries := w.store.Entries(t.Alias)
	if len(entries) == 0 || w.damageFile(t) {
		return
	}
	e := entries[w.rand.IntN(len(entries))]
	if w.chance(2) { // the newest records are those that a restore needs
		e = entries[len(entries)-1-w.rand.IntN(min(len(entries), 4))]
	}
	w.memory[t.Number].damaged = true
	w.lose("damage", func() string {
		w.store.Corrupt(e.Pos, w.rand.IntN(len(e.Data)), 1<<w.rand.IntN(8))
		return fmt.Sprintf("the record at %d:", e.Pos)
	})
}

func (w *World) partition() {
	ch := w.plan.Channels[w.rand.IntN(len(w.plan.Channels))]
	a, b := ch.Source.Alias, ch.Target.Alias
	if w.chance(3) { // all heal at once, in any order
		w.net.HealAll()
		w.event("heal", msgid.Alias{}, 0, "")
		return
	}
	mode := w.rand.IntN(3)
	if mode != 0 {
		w.net.Sever(a, b)
	}
	if mode != 1 {
		w.net.Sever(b, a)
	}
	w.event("partition", a, 0, fmt.Sprintf("from %v, mode %d", b, mode))
}

// heal ends all faults. Zombies resume.
func (w *World) heal() {
	w.faulty = false
	w.net.SetFaults(memchan.Faults{})
	w.net.HealAll()
	w.fullUntil = 0
	_ = w.store.Reopen(context.Background())
	for _, in := range w.alive {
		in.slow = 0
		in.pause(false)
	}
	for _, s := range w.slots {
		s.restartAt = min(s.restartAt, w.now)
	}
	w.event("quiet", msgid.Alias{}, 0, "all faults end")
	w.deploy.quietAt = w.now
}

// The quiet phase must end within these bounds. Delays of the protocol are at most a few seconds.
const (
	quietTime  = 120_000 // ms
	quietSteps = 400_000
)

// syncEvery is the interval at which the log is synced in the quiet phase, in ms. Otherwise only
// more entries sync it, and a source that waits for room writes few.
const syncEvery = 5000

// settle lets the topology come to its end: all possible steps happen, in random order, and then time passes until some
// task has work.
func (w *World) settle() {
	until, most := w.now+quietTime, w.step+quietSteps
	for !w.result.over() {
		w.step++
		if w.stir() {
			if w.step < most {
				continue
			}
			w.violate("I6", "no end: %d steps after the last fault, at %d ms\n%s", quietSteps, w.now, w.waiting())
			return
		}
		if w.complete() {
			return
		}
		next := w.wake()
		if next == 0 || next > until {
			w.violate("I6", "no progress: no step is left at %d ms (next %d)\n%s", w.now, next, w.waiting())
			return
		}
		if next/syncEvery > w.now/syncEvery {
			w.store.Sync()
		}
		w.now = max(w.now+1, next)
	}
}

// stir does one round of all steps that are possible now, and reports whether there was any.
func (w *World) stir() (any bool) {
	any = w.coordinate()
	any = w.read() || any
	for _, s := range w.slots {
		if w.open(s) {
			any = true
		}
	}
	for range 50 {
		ready := w.net.Deliverable()
		if len(ready) == 0 {
			break
		}
		any = w.net.Deliver(ready[w.rand.IntN(len(ready))]) || any
	}
	any = w.bundling.step() || any
	order := w.rand.Perm(len(w.alive))
	all := w.alive // bury makes another
	for _, i := range order {
		in := all[i]
		for n := 0; n < 8 && !in.dead && in.turn(); n++ {
			any = true
		}
		if in.canWrite() {
			in.write()
			any = true
		}
		if !in.dead && in.awaits() {
			in.answer()
			any = true
		}
	}
	return any || w.net.Pending() > 0
}

// wake returns the next time at which a task has work; 0: never.
func (w *World) wake() (at uint64) {
	at = w.bundling.wake()
	sooner := func(t uint64) { at = min(cmp.Or(at, t), t) }
	for _, in := range w.alive {
		if t := in.core.Wake(); t != 0 {
			sooner(in.began + uint64(t))
		}
	}
	if c := &w.coordinator; c.state.Busy() && c.wakeAt != 0 {
		sooner(c.wakeAt)
	}
	if w.coordinator.state.Trial() != 0 && w.deploy.quietAt+stuckAfter > w.now {
		sooner(w.deploy.quietAt + stuckAfter)
	}
	for _, s := range w.slots {
		if s.current == nil {
			sooner(max(1, s.restartAt))
		}
	}
	return at
}

// complete reports whether every task has come to its end, or, if spouts do not end, has caught up.
func (w *World) complete() bool {
	if w.underWay() {
		return false
	}
	for _, s := range w.slots {
		if s.current == nil || s.current.waiting > 0 {
			return false
		}
		if !w.shape.endless {
			if !s.current.core.Done() {
				return false
			}
			continue
		}
		up := w.quiet
		if w.strategy.Guarantee() == strategy.ExactlyOnce {
			up = w.caughtUp
		}
		if w.faulty || !up(s) {
			return false
		}
	}
	return true
}

// caughtUp reports whether an endless task has consumed all that its sources emitted, and all that it emitted
// itself is stable.
func (w *World) caughtUp(s *slot) bool {
	st := s.current.core.Status()
	if src := sourceOf(s.current); src != nil && src.next < w.highest[s.task.Alias] {
		return false
	}
	if st.Retained > 0 || st.Replaying || st.Tentative || s.current.core.Lingers() {
		return false
	}
	for i, ch := range s.task.In {
		from := w.slots[ch.Source.Number].current
		if from == nil || from.core.Status().Outputs[ch.Out].Seq != st.Inputs[i].Seq {
			return false
		}
	}
	return true
}

// quiet is caughtUp for strategies that may lose or double numbered tuples.
func (w *World) quiet(s *slot) bool {
	src := sourceOf(s.current)
	return w.net.Pending() == 0 && !s.current.core.Lingers() && s.current.core.Status().Retained == 0 && (src == nil || src.next >= w.highest[s.task.Alias])
}

// waiting describes why every task waits.
func (w *World) waiting() string {
	var b strings.Builder
	if c := &w.coordinator; c.state.Pauses() {
		fmt.Fprintf(&b, "  coordinator: %+v\n", new(lifecycle.Machine).Step(0, c.state, w.view()))
	}
	for _, s := range w.slots {
		in := s.current
		if in == nil {
			fmt.Fprintf(&b, "  %v: not started\n", s.task.Alias)
			continue
		}
		st := in.core.Status()
		fmt.Fprintf(&b, "  %v/%d: done %v finished %v replaying %v retained %d wake %d now %d", s.task.Alias, in.inc, in.core.Done(), st.Finished, st.Replaying, st.Retained, in.core.Wake(), w.now-in.began)
		if st.Blocked != recovery.NoOutput {
			fmt.Fprintf(&b, " blocked by %v", s.task.Out[st.Blocked].ID)
		}
		if st.Starved != recovery.NoInput {
			fmt.Fprintf(&b, " starved of %v", s.task.In[st.Starved].ID)
		}
		if in.writer != nil && in.writer.Busy() {
			b.WriteString(" writing")
		}
		if in.waiting > 0 {
			fmt.Fprintf(&b, " with %d readers", in.waiting)
		}
		b.WriteString("\n" + positions("in", s.task.In, st.Inputs) + positions("out", s.task.Out, st.Outputs))
	}
	return b.String()
}

func positions(what string, channels []*topology.Channel, at []recovery.Position) string {
	var b strings.Builder
	for i, p := range at {
		fmt.Fprintf(&b, "      %s %v#%d %08x\n", what, channels[i].ID, p.Seq, p.Sum)
	}
	return b.String()
}
