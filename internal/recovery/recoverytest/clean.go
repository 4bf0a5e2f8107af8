package recoverytest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/askback/askback/internal/recovery"
)

// clean: when all tasks report at one moment that they are clean, they can crash at that moment, and nothing is replayed, resent or
// consumed again. Tasks that have nothing left to do become clean.
func (s suite) clean(t *testing.T) {
	if s.AtLeastOnce || s.AtMostOnce || s.Base != nil {
		t.Skip("the simulator checks the drains of the other strategies")
	}
	early := 0 // how often all were clean before the world had settled
	for seed := range uint64(600) {
		w := s.worldOf(t, recovery.Config{RetryEvery: 50}, "a>b", "c>b", "b>d")
		w.task("b").op.Timers = true
		w.greet()
		w.Emit("a", 2)
		r := rand.New(rand.NewPCG(seed, 0))
		for range 400 {
			w.stir(r)
			if w.clean() {
				early++
				break
			}
		}
		if !w.clean() {
			for _, x := range w.tasks {
				x.unstick()
			}
			w.Settle()
			w.rest()
			if !w.clean() {
				t.Fatalf("seed %d: nothing is left to do, and a task is not clean:\n%s", seed, w)
			}
		}
		for _, l := range w.links {
			sent, got := l.source.live.machine.Status().Outputs[l.out], l.target.live.machine.Status().Inputs[l.in]
			if sent != got {
				t.Fatalf("seed %d: all are clean, and %s has emitted %v, consumed %v", seed, l.data.name, sent, got)
			}
			l.data.flight, l.signals.flight = nil, nil // a duplicate, at most
		}
		var consumed [][]string
		for _, x := range w.tasks {
			consumed = append(consumed, slices.Clone(x.live.state.seen))
			x.crash()
		}
		w.Start()
		w.rest()
		for k, x := range w.tasks {
			c, again := x.live.machine.Status().Counters, x.live.machine.Status().Recovery.Reprocessed
			if c.Replayed+c.Resent+c.Emitted+again > 0 || !slices.Equal(x.live.state.seen, consumed[k]) {
				t.Fatalf("seed %d: %s was clean, and after a crash of all: %+v, %d reprocessed, consumed %v, before %v",
					seed, x.alias, c, again, x.live.state.seen, consumed[k])
			}
		}
	}
	w := s.world(t, "a>b")
	w.greet()
	w.Emit("a", 1)
	w.End("a")
	w.Settle()
	w.rest()
	if !w.Status("a").Clean || !w.Status("b").Clean {
		t.Error("a task that is done is not clean: a drain would wait for it")
	}
	if early < 20 {
		t.Errorf("all tasks were clean in only %d worlds that had not settled", early)
	}
}

// clean reports whether all tasks report that they are, while no spout emits.
func (w *World) clean() bool {
	return !slices.ContainsFunc(w.tasks, func(t *task) bool { return t.live.idle() && !t.stuck || !t.live.machine.Status().Clean })
}

// rest lets messages arrive, and snapshots that need no frame to be retained be taken, without a spout that is stuck.
func (w *World) rest() {
	for range 10 {
		w.Deliver()
		w.write()
		w.Tick(50)
	}
}

// stir does one thing at random: messages arrive or are lost, a write is done, time passes, a task rests or crashes.
func (w *World) stir(r *rand.Rand) {
	x, l := w.tasks[r.IntN(len(w.tasks))], w.links[r.IntN(len(w.links))]
	switch n := r.IntN(200); {
	case n == 0:
		w.Emit("c", 1+r.IntN(3))
	case n == 1:
		l.data.flight = nil
	case n == 2 && len(x.log) > 0: // else it cannot be restored until it has stored a snapshot again
		x.stuck = r.IntN(2) == 0
		x.crash()
		x.restart()
	case n == 3:
		x.loseLog()
	case n == 4:
		x.stuck = true
	case n == 5 && len(x.in) > 0:
		x.timer()
	case n < 20:
		x.unstick()
	case n < 70:
		w.Deliver(l.data.name)
	case n < 120:
		w.Deliver(l.signals.name)
	case n < 145:
		x.live.appended(true)
	case n < 170:
		x.live.uploaded()
	default:
		w.Tick(recovery.Tick(1 + r.IntN(60)))
	}
}
