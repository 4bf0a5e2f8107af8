package lifecycle

import (
	"fmt"
	"hash/fnv"

	"github.com/askback/askback/msgid"
)

// A Look holds where the tasks stand still, by alias: a hash of each one's channel positions, or
// Ended.
type Look map[string]uint64

// Ended stands for the positions of a task that is complete.
const Ended = 1

// Sum returns a hash of the Look; 0 if it is empty. Records store it, so it must not change.
func (l Look) Sum() (sum uint64) {
	for alias, at := range l {
		h := fnv.New64a()
		_, _ = fmt.Fprint(h, at, " ", alias, " ", at)
		sum += h.Sum64()
	}
	return sum
}

// Look returns where the tasks stand still, or why not all do. A task's own problem is the best
// reason.
func (r Reports) Look() (l Look, why string) {
	if r.Missing != "" {
		return nil, r.Missing
	}
	l = Look{}
	problem := false
	for i := range r.Tasks {
		switch t := &r.Tasks[i]; {
		case complete(t):
			l[t.Alias.String()] = Ended
		case t.QuiescePositions != 0:
			l[t.Alias.String()] = t.QuiescePositions
		case t.Problem.Hinders() && (!problem || t.Problem.WaitsFor == nil):
			why, problem = t.Problem.Text, true
		case why == "":
			why = fmt.Sprintf("task %s, which is %s and retains %d bytes, does not come to a standstill", t.Alias, t.State, t.Retained)
		}
	}
	if why == "" {
		why = r.misled()
	}
	return l, why
}

// misled names a task whose output a zombie of its parked target has acknowledged. The savepoint
// would lack what the target itself has not received.
func (r Reports) misled() string {
	var running map[msgid.Alias]msgid.Incarnation
	for i := range r.Tasks {
		for operator, holders := range r.Tasks[i].Holders {
			if running == nil {
				running = make(map[msgid.Alias]msgid.Incarnation, len(r.Tasks))
				for k := range r.Tasks {
					running[r.Tasks[k].Alias] = r.Tasks[k].Incarnation
				}
			}
			for index, holder := range holders {
				if to := (msgid.Alias{Operator: operator, Index: index}); holder != 0 && holder != running[to] {
					return fmt.Sprintf("task %s has heard from incarnation %d of task %s, and not from %d", r.Tasks[i].Alias, holder, to, running[to])
				}
			}
		}
	}
	return ""
}
