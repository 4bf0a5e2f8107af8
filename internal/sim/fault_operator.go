package sim

import (
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// lulls is true now and then: a spout has no input just now, or, if event time may go on without it, for some time.
func (w *World) lulls(alias msgid.Alias) bool {
	switch after := w.scenario.idleAfter(); {
	case !w.faulty:
		return false
	case w.now < w.resting[alias]:
		return true
	case w.luck.IntN(20) > 0:
		return false
	case after > 0 && w.luck.IntN(3) == 0:
		w.resting[alias] = w.now + uint64(w.luck.IntN(40)*int(after/time.Millisecond))
	}
	return true
}

// poisons decides whether a step cannot process a tuple. A tuple that was processed once can be processed again.
func (w *World) poisons(step string, id msgid.ID, root string) bool {
	if w.incurable(step, root) {
		return true
	}
	if !w.has(Poison) || w.verdicts[id] {
		return false
	}
	if hashOf(root+step)%7 == 0 && w.faulty && w.luck.IntN(4) > 0 {
		return true
	}
	w.verdicts[id] = true
	return false
}

// incurable reports whether a step can never process a root.
func (w *World) incurable(step, root string) bool {
	return w.has(Poison) && hashOf(root+step)%13 == 0 && w.scenario.Bug != RetryUpstream
}

// poisoned returns the error of a call that fails for poison: in typed shapes another one for each call. It may panic if the
// tuple is incurable and the operator's policy includes panics.
func (w *World) poisoned(id msgid.ID, root string, op *topology.Operator) error {
	err := errPoison
	if w.typed() {
		w.calls++
		err = fmt.Errorf("%w, call %d", errPoison, w.calls)
	}
	if op.Panics && w.incurable(op.Name, root) && w.luck.IntN(2) == 0 {
		w.reasons[id] = append(w.reasons[id], "panic: "+errPoison.Error())
		w.panicked[[2]string{op.Name, root}] = true
		panic(errPoison)
	}
	w.reasons[id] = append(w.reasons[id], err.Error())
	return err
}

var errOutage = errors.New("sim: an outside system is not available")

// outage returns an error now and then: a step of a typed shape cannot reach an outside system.
func (w *World) outage() error {
	if w.faulty && w.has(Outage) && w.luck.IntN(150) == 0 {
		return bolt.Outage(errOutage)
	}
	return nil
}

// panics panics now and then.
func (w *World) panics() {
	if w.faulty && w.has(Panic) && w.luck.IntN(500) == 0 {
		panic(errPanic)
	}
}
