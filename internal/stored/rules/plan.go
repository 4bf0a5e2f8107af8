package rules

// HashesPrintedPlan reports whether a plan has the version of release 0.1. That hashed the fields of
// all values, the intervals of ticks and the words of the printed plan, and left out the strategy.
func (r Rules) HashesPrintedPlan() bool { return r == First }
