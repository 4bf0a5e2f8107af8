package lifecycle

import (
	"fmt"
	"hash/fnv"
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
	return l, why
}
