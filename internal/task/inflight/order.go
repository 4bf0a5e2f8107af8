package inflight

import (
	"slices"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
)

// checkOrder refuses to rescale the steps between two flights: the tuples of a key in the earlier
// one could take other tasks, and overtake those in the later one.
func (r *routing) checkOrder() {
	for _, a := range r.routes {
		r.checkRemoved(a, a)
		for _, b := range r.routes {
			emits := a.tuples > 0 || slices.ContainsFunc(a.Flights, func(f savepoint.Flight) bool { return f.Behind != nil })
			if !emits || b.tuples == 0 || a.To == b.To || !slices.Contains(r.after(a.To), b.To) {
				continue
			}
			between := slices.DeleteFunc(r.after(a.From), func(s string) bool { return !slices.Contains(r.after(s), b.To) })
			several := slices.ContainsFunc(between, func(s string) bool { return r.tasks[s] > 1 })
			if several {
				r.checkRemoved(a, b)
			}
			r.checkAfter(a, b)
			for _, old := range r.was.Steps {
				if s := r.now(old.Name); several && slices.Contains(between, s) && old.Tasks != r.tasks[s] {
					r.refuseOrder(s, a.To, b.To, rescaleLater)
				}
			}
		}
	}
}

func (r *routing) refuseOrder(step, earlier, later, remedy string) {
	r.note(step, savepoint.Refused, "tuples are in flight to both %q and %q, and would lose their order: %s", earlier, later, remedy)
}

// checkAfter refuses to spread a step after two flights by the last key. The tuples of the later one
// carry that key only if a step needed it, so those of the earlier one could take other tasks.
func (r *routing) checkAfter(a, b *Route) {
	after := r.after(b.To)
	for _, l := range r.links {
		if l.Edge == nil || l.Edge.Routing() != meaning.ByLastKey || r.tasks[l.To] == 1 || !slices.Contains(after, l.From) {
			continue
		}
		remedy := rescaleLater
		if old := r.was.Step(r.choices.Was(l.To)); old == nil {
			remedy = "give the step one task for this start, and rescale when the job runs"
		} else if old.Tasks == r.tasks[l.To] {
			continue
		}
		r.refuseOrder(l.To, a.To, b.To, remedy)
	}
}

// checkRemoved refuses to remove a step between two flights, if it alone tells which task has the
// tuples that were ahead.
func (r *routing) checkRemoved(a, b *Route) {
	for _, f := range a.Flights {
		for _, g := range b.Flights {
			for _, s := range []string{f.To, g.From} {
				if f.Tuples > 0 && g.Tuples > 0 && f.To != g.To && r.tasks[r.now(s)] == 0 && !r.keepsPaths(a, b, &f, &g) {
					r.refuseOrder(s, f.To, g.To, "keep the step and the numbers of tasks for this start, and remove it when the job runs; "+
						"or go on from the restore point (--restore, askback restore), which repeats output")
				}
			}
		}
	}
}

// keepsPaths reports whether the tuples of a flight follow those of a later one through the same
// tasks, although steps between them are gone.
func (r *routing) keepsPaths(a, b *Route, f, g *savepoint.Flight) bool {
	if !slices.Contains(f.Branch, g.To) {
		return a == b && slices.Contains(g.Branch, f.To) // that pair has its own turn
	}
	for _, s := range r.after(a.To) {
		if a != b && r.added(s) && slices.Contains(r.after(s), b.From) && !r.passive(s) {
			return false
		}
	}
	// The tuples of the later flight carry a last key only if its link needed one.
	keyless := b.Edge != nil && b.Edge.Routing() == meaning.ByLastKey && r.tasks[b.To] > 1
	if a.Unsure || b.Unsure || f.Pinned || g.Pinned || keyless {
		return false
	}
	if a == b && a.Sender.Parallel == 1 {
		return true
	}
	gone := slices.DeleteFunc(lacking(f.Branch, g.Branch), func(s string) bool { return r.tasks[r.now(s)] > 0 })
	return len(lacking(gone, f.Passive)) == 0 && a.Sender.Parallel == r.was.Step(f.From).Tasks
}
