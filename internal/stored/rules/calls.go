package rules

// UndoesFailedCalls reports whether a call that fails leaves no trace. Up to release 0.4 its changes of state stayed
// under an error policy, and so did the values that a step of a source's operator had emitted before it was skipped.
func (r Rules) UndoesFailedCalls() bool { return !r.upTo(Eighth) }

// CopiesForFusedSteps reports whether a fused step gets a deep copy of a value that another step also uses. Up to
// release 0.4 the two shared its slices, maps and pointers, and saw each other's changes.
func (r Rules) CopiesForFusedSteps() bool { return !r.upTo(Eighth) }
