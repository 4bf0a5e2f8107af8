package sim

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"runtime/debug"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task"
)

// WithPortions returns the scenario with runs that wait for their targets after a frame or a few.
func (s Scenario) WithPortions() Scenario {
	s.Settings.Portion = spread(rand.New(rand.NewPCG(s.Seed, 149)), 1, 1000)
	return s
}

// Suspended counts what has befallen suspended runs.
type Suspended struct{ Held, Killed, Draining, Parking int }

// A suspension is a turn of an instance on a coroutine, so that the world goes on while a run waits.
type suspension struct {
	resume func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool
	busy   bool
}

// allowPortions gives a core its task.Config.Wait.
func (in *instance) allowPortions(cfg *task.Config) {
	if cfg.Portion = in.w.scenario.Settings.Portion; cfg.Portion == 0 {
		return
	}
	cfg.Wait = func() error {
		if in.core.Held() {
			in.w.result.Suspended.Held++
		}
		if r, ok := in.core.Operator().(recording); ok { // other operators run meanwhile
			k := r.recorded().k
			defer func(was *recorder) { k.running = was }(k.running)
			k.running = nil
		}
		if !in.suspension.yield(struct{}{}) {
			panic(errGone) // the call of a dead task has no further effect
		}
		return nil
	}
}

// turnCore is task.Core.Turn. It returns when a run is suspended, and resumes one that may go on.
func (in *instance) turnCore(now recovery.Tick) (busy bool) {
	s := &in.suspension
	switch {
	case in.w.scenario.Settings.Portion == 0:
		return in.core.Turn(now)
	case in.core.Suspended():
		if n, orders := &in.w.result.Suspended, in.host.orders; orders.Parked != "" {
			n.Parking++
		} else if orders.Quiesce != 0 {
			n.Draining++
		}
		if busy = in.core.Turn(now); in.core.Held() || in.core.Err() != nil {
			return busy
		}
	default:
		s.resume, s.stop = iter.Pull(func(yield func(struct{}) bool) {
			defer keepStack()
			s.yield = yield
			s.busy = in.core.Turn(now)
		})
	}
	if _, waits := s.resume(); waits {
		in.w.suspended[in] = true
		return true
	}
	delete(in.w.suspended, in)
	return s.busy
}

// keepStack adds to a panic that is not planned the stack of its coroutine.
func keepStack() {
	if v := recover(); v == errPanic || v == errPoison {
		panic(v)
	} else if v != nil {
		panic(fmt.Sprintf("%v\n%s", v, debug.Stack()))
	}
}

// endSuspensions ends the coroutines of runs that have never gone on.
func (w *World) endSuspensions() {
	for in := range w.suspended {
		func() {
			defer func() { _ = recover() }() // errGone
			in.suspension.stop()
		}()
	}
}
