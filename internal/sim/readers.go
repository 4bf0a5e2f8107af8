package sim

import (
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/strategy"
)

// Bugs of whoever reads the state of a task.
const (
	ShownEarly Bug = "shown_early" // V1: the reader does not wait for the log
	NeverShown Bug = "never_shown" // V1: the reader is not told that its entry is durable
)

// ReaderBugs lists them.
var ReaderBugs = []Bug{ShownEarly, NeverShown}

// WithReaders returns the scenario with readers of the tasks' state.
func (s Scenario) WithReaders() Scenario {
	s.Settings.ReadEvery = 1 + rand.New(rand.NewPCG(s.Seed, 163)).IntN([]int{3, 10, 40}[s.Seed%3])
	return s
}

// readers are all that read the state of a world. They ask a task's current incarnation, and take its
// answer even if that has become a zombie meanwhile.
type readers struct {
	rand   *rand.Rand // of their own, so that other worlds keep their schedules
	quiet  int        // reads since the faults have ended
	shown  *shown
	depths map[int64]int // by the hash of a chainer: how many records it is of
}

// reads counts those of a run.
type reads struct {
	answered, waited, refused int
	restored                  int // answers of a later incarnation than the one that had shown most
	draining, parked, moved   int // answers in a drain, of a parked task, of a later plan
}

// mostQuietReads lets a run come to its end: a read of an idle spout makes it take a snapshot.
const mostQuietReads = 200

func newReaders(seed uint64) readers {
	return readers{rand: rand.New(rand.NewPCG(seed, 167)), shown: newShown(), depths: map[int64]int{}}
}

// forget follows a step back that a user has asked for.
func (r *readers) forget() { r.shown = newShown() }

// forgetStep follows the start of a plan without that step.
func (r *readers) forgetStep(step string) {
	maps.DeleteFunc(r.shown.keys, func(at cell, _ *sight) bool { return at.step == step })
}

// readable returns the machines of an instance. Whatever watches them, the core can record reads.
func (w *World) readable(in *instance) recovery.Factory {
	return func(cfg recovery.Config, h recovery.History) (recovery.Machine, error) {
		var inner recovery.Machine
		m, err := w.witnessed(in, func(cfg recovery.Config, h recovery.History) (_ recovery.Machine, err error) {
			inner, err = w.machine(cfg, h)
			return inner, err
		})(cfg, h)
		if shower, shows := inner.(recovery.Shower); shows && err == nil {
			m = showing{m, shower, w.scenario.Bug == NeverShown}
		}
		return m, err
	}
}

// showing is a watched machine that is a recovery.Shower still.
type showing struct {
	recovery.Machine
	inner recovery.Shower
	mute  bool // see NeverShown
}

func (m showing) Showable(unexecuted uint64) bool { return m.inner.Showable(unexecuted) }

func (m showing) Gates() (shown, durable uint64) {
	shown, durable = m.inner.Gates()
	if m.mute {
		durable = 0
	}
	return shown, durable
}

// read begins a read now and then, and reports whether it has.
func (w *World) read() bool {
	r, every := &w.readers, w.scenario.Settings.ReadEvery
	if every == 0 || r.quiet >= mostQuietReads || r.rand.IntN(every) != 0 {
		return false
	}
	if !w.faulty {
		r.quiet++
	}
	in := w.slots[r.rand.IntN(len(w.slots))].current
	if in == nil || in.task.Operator.System || in.core.Suspended() {
		return false
	}
	in.do(func() { w.readOf(in) })
	return true
}

// readOf is one read, as an executor makes it.
func (w *World) readOf(in *instance) {
	n := &w.result.reads
	if in.core.Readable() != nil {
		n.refused++
		return
	}
	s, shown := w.sightOf(in), w.readers.shown
	w.judgeSight(s)
	w.event("read", in.task.Alias, in.inc, s.String())
	answer := func() {
		in.waiting--
		if w.scenario.Bug != ShownUnsynced {
			w.sync()
		}
		w.event("shows", in.task.Alias, in.inc, s.String())
		n.answered++
		shown.add(s, n)
	}
	in.waiting++
	if w.scenario.Bug == ShownEarly {
		in.core.Show(func() {})
		answer()
	} else if in.core.Show(answer) {
		answer()
	} else {
		n.waited++
	}
}

// upsetReaders may kill all tasks when some are parked, or a plan has taken over. Few schedules would
// do that by themselves, and only then does a savepoint have less state than readers have seen.
func (w *World) upsetReaders() {
	if w.scenario.Settings.ReadEvery == 0 || !w.has(Crash) || w.readers.rand.IntN(2) == 0 {
		return
	}
	for _, s := range w.slots {
		w.crash(s.current)
	}
}

// keepsReads reports whether the promise to readers holds. A log that loses records voids it.
func (w *World) keepsReads() bool {
	damaged := slices.ContainsFunc(w.memory, func(m memory) bool { return m.damaged })
	return w.strategy.Guarantee() == strategy.ExactlyOnce && !w.cutsExcuse() && !w.damaged && !damaged
}

// judgeReads checks that the history which has survived passes through all that was shown.
func (w *World) judgeReads() {
	if w.scenario.Settings.ReadEvery == 0 {
		return
	}
	for _, s := range w.slots {
		if s.task.Operator.System {
			continue
		}
		w.judgeSight(w.sightOf(s.current))
		// A changed program may emit fewer tuples than readers have seen.
		if err := s.current.core.Readable(); err != nil && w.keepsReads() && !w.deploy.filtered {
			w.violate("I6", "at the end: %v", err)
		}
	}
}
