package lookup

import "fmt"

// Ahead returns for how many tuples of each input a task may have begun calls that it has not executed. They are more than
// those in flight, so that one slow call does not stop the others at once.
func Ahead(inFlight, inputs int) int { return max(inFlight, 16*inFlight/max(1, inputs)) }

const described = "lookup, %d in flight"

// Describe returns the Semantics of an operator with such calls, for the plan. They are no part of its version.
func (s *Settings) Describe() string { return fmt.Sprintf(described, s.InFlight) }

// Backlog returns how many items a source may be ahead of a task whose operator has these Semantics; 0 if the operator is
// no lookup. A window of bytes would hold minutes of calls for small values, and drains and barriers wait for all of them.
// The factor leaves room for a watermark after each tuple, and for the third that a task has not acknowledged yet.
func Backlog(semantics string, inputs int) int {
	var inFlight int
	if _, err := fmt.Sscanf(semantics, described, &inFlight); err != nil {
		return 0
	}
	return 3 * Ahead(inFlight, inputs)
}
