package clustersim

import (
	"context"

	"github.com/askback/askback/internal/cluster"
)

// The model of programs in trouble, and of their parking.

// The troubles of the receiver, given as a program's argument. They begin at its first tuple.
const (
	poisoned = "poison" // it fails for good
	exits    = "exit"   // it ends its process, while faults happen
)

// withTrouble often makes a program one that gets into trouble.
func (w *World) withTrouble(q *cluster.SubmitRequest) {
	if !w.scenario.Trouble {
		return
	}
	if q.Args = nil; !w.chance(8) {
		q.Args = some(w, [][]string{nil, {poisoned}, {poisoned}, {exits}})
	}
}

// meetsTrouble is called before a task processes something. It reports whether the task has ended.
func (wk *worker) meetsTrouble(m *member) bool {
	switch {
	case m.alias != receiver || wk.flight() == arrived:
		return false
	case wk.trouble == poisoned:
		m.failed = poisoned
		wk.over(m, false)
		return true
	case wk.trouble == exits && wk.w.faulty:
		wk.exit(exitError)
		return true
	}
	return false
}

// parks reports whether the worker knows an operator as parked.
func (wk *worker) parks(operator string) bool { return wk.core.Assignment().Parked.Has(operator) }

// inherit puts the tuple that a complete store holds on its way again, once for an instance.
func (wk *worker) inherit(s *store) bool {
	if l := wk.w.logs[wk.slot.Instance]; s.complete() && s.flight && l != nil && !l.imported {
		l.flight, l.imported, l.flushing = underWay, true, true
	}
	return s.complete()
}

// overtakes judges that a spout emits a new tuple.
func (o *oracle) overtakes(wk *worker, l *taskLog) {
	if l.flushing && o.exact(wk.slot.Instance) && !o.w.has(LostLog) {
		o.w.violate("I12", "%s reads input before the tuple of its savepoint is processed", wk.name)
	}
}

// inspect asks about the state of a topology.
func (u *user) inspect(name string) {
	u.do("inspect", name, func(t *term, ctx context.Context, answer reply) {
		answer(nil, t.loop.Inspect(ctx, name, ""))
	})
}
