package task

import (
	"errors"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/topology"
)

// determinants are those of the running call of Execute: times, random numbers, which targets are local. A call that fails
// and is tried again gets the same: on replay it may succeed at once, and must then find the log as if it had never failed.
type determinants struct {
	drawn []determinant
	next  int      // of drawn
	local []uint64 // an answer to a router
}

type determinant struct {
	kind  recovery.Determinant
	value uint64
}

// again makes the next call draw the same.
func (d *determinants) again() { d.next = 0 }

// done drops them: the call has succeeded, or its tuple is given up.
func (d *determinants) done() { d.drawn, d.next = d.drawn[:0], 0 }

// recorded returns a determinant that the operator asks for. Those of a spout, and those between two runs, are
// not recorded. For Prepare see prepared.go.
func (l *loop) recorded(kind recovery.Determinant, fresh uint64) uint64 {
	if l.work.Kind == 0 || l.work.Kind == recovery.Poll {
		return fresh
	}
	return l.draw(kind, fresh)
}

// draw returns a determinant of the running call: the one that it drew when it was tried before, or the next one of
// the machine.
func (l *loop) draw(kind recovery.Determinant, fresh uint64) uint64 {
	d := &l.determinants
	if d.next < len(d.drawn) && d.drawn[d.next].kind == kind {
		d.next++
		return d.drawn[d.next-1].value
	}
	value := l.request(recovery.Event{Determinant: kind, Value: fresh})
	d.drawn = append(d.drawn[:d.next], determinant{kind, value})
	d.next++
	return value
}

// errUnanswered occurs when a machine does not answer a request for a determinant.
var errUnanswered = errors.New("the strategy did not answer a request for a determinant")

// request has the machine replace a determinant by the recorded one, or record the fresh one. The operator waits for
// the answer in the middle of its call, so this event does not go through the queue.
func (l *loop) request(fresh recovery.Event) (value uint64) {
	fresh.Kind = recovery.DeterminantRequested
	l.machine.Step(fresh, &l.answers)
	value, answered := fresh.Value, false
	for i := range l.answers.List {
		if a := &l.answers.List[i]; a.Kind == recovery.ReturnDeterminant {
			value, answered = a.Value, true
		} else {
			l.perform(a)
		}
	}
	l.answers.Reset()
	if !answered {
		l.fail(errUnanswered)
	}
	return value
}

// settle gives a router the targets that are local. A replay does not repeat the placement of tasks, and a restored task
// may have other neighbours; so the set of local targets is a determinant, and so is the number of picks that it holds for.
// No frame that follows from it is released before it is durable.
func (l *loop) settle(r *topology.Router) {
	outs := r.Outs()
	picks := l.settled(l.cfg.LocalFor)
	l.determinants.local = l.determinants.local[:0]
	for len(outs) > 0 {
		n, word := min(64, len(outs)), uint64(0)
		for i, ch := range outs[:n] {
			if l.cfg.Local(ch.Target.Alias) {
				word |= 1 << i
			}
		}
		l.determinants.local = append(l.determinants.local, l.settled(word))
		outs = outs[n:]
	}
	r.Prefer(l.determinants.local, picks)
}

// settled returns one number of the answer to a router. Only a call of Execute may be taken back and repeated: its
// determinants are remembered until it has succeeded.
func (l *loop) settled(fresh uint64) uint64 {
	if l.work.Kind == recovery.Deliver {
		return l.draw(recovery.DeterminantLocal, fresh)
	}
	return l.request(recovery.Event{Determinant: recovery.DeterminantLocal, Value: fresh})
}
