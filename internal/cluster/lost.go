package cluster

import (
	"slices"

	"github.com/askback/askback/internal/status"
)

// LostTuples counts the tuples that an operator could not process and whose loss its program declares, and those that came late.
type LostTuples struct {
	Operator    string `json:"operator"`
	Dead        uint64 `json:"dead"`                   // emitted as dead letters
	Dropped     uint64 `json:"dropped"`                // given up without a trace
	Late        uint64 `json:"late,omitempty"`         // came after their window was closed
	DroppedLate uint64 `json:"dropped_late,omitempty"` // of Late, those that no step reads: only they are lost
	Unmatched   uint64 `json:"unmatched,omitempty"`    // found no row of a table
}

// LostBy returns the counts of a task.
func LostBy(t status.Lost) LostTuples {
	return LostTuples{Dead: t.Dead, Dropped: t.Dropped, Late: t.Late, DroppedLate: t.DroppedLate, Unmatched: t.Unmatched}
}

// None reports whether there was no lost, late or unmatched tuple.
func (l LostTuples) None() bool {
	return l.Dead == 0 && l.Dropped == 0 && l.Late == 0 && l.Unmatched == 0
}

// Add adds the counts of other tasks.
func (l *LostTuples) Add(other LostTuples) {
	l.Dead += other.Dead
	l.Dropped += other.Dropped
	l.Late += other.Late
	l.DroppedLate += other.DroppedLate
	l.Unmatched += other.Unmatched
}

// SumLost adds up the counts of a topology's operators.
func SumLost(all []LostTuples) (sum LostTuples) {
	for _, l := range all {
		sum.Add(l)
	}
	return sum
}

// LostOf returns the counts of one operator.
func LostOf(all []LostTuples, operator string) LostTuples {
	if i := slices.IndexFunc(all, func(l LostTuples) bool { return l.Operator == operator }); i >= 0 {
		return all[i]
	}
	return LostTuples{Operator: operator}
}
