package lifecycle

import (
	"slices"
	"strings"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
)

// Operators is a set of names: sorted, with commas between. As a text it compares, and records
// store it.
type Operators string

// Has reports whether an operator is in the set.
func (set Operators) Has(name string) bool {
	for member := range strings.SplitSeq(string(set), ",") {
		if member == name {
			return true
		}
	}
	return false
}

// Names returns the members.
func (set Operators) Names() []string {
	if set == "" {
		return nil
	}
	return strings.Split(string(set), ",")
}

// With returns the set with more operators.
func (set Operators) With(names ...string) Operators {
	all := append(set.Names(), names...)
	slices.Sort(all)
	return Operators(strings.Join(slices.Compact(all), ","))
}

// InTrouble reports whether no drain can pass through a task, for a reason of its own.
func InTrouble(t *status.Task) bool {
	p := t.Problem
	return t.State == status.Failed || p != nil && (p.Kind == health.Call || p.Kind == health.Outage || p.Kind == health.Restarts)
}

// behind reports whether a task has input to process, and does not wait for another.
func behind(t *status.Task) bool { return t.QuiescePositions == 0 && t.Queued > 0 && t.Blocked == "" }

// park parks the operators of the tasks that hold up a savepoint, and reports whether there are new
// ones. A log under earlier rules must stay as its release can read it.
func (s State) park(v *View, holdsUp func(*status.Task) bool) (Decision, bool) {
	if !v.Parks || s.attempt == 0 || s.outdated || s.phase == Cutting || s.phase == Storing {
		return Decision{}, false
	}
	names := slices.Clone(v.Suspects)
	for i := range v.Tasks {
		if t := &v.Tasks[i]; holdsUp(t) {
			names = append(names, t.Alias.Operator)
		}
	}
	before := s.parked
	s.parked, s.look = before.With(names...), 0
	return s.by(Park), s.parked != before
}
