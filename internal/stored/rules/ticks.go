package rules

// TicksAtEnd reports whether a bolt, a writer or a Process that ticks gets a last tick when its input has ended, before
// it finishes. Up to release 0.4 it got none, and what it held for its next tick was lost.
func (r Rules) TicksAtEnd() bool { return !r.upTo(Eighth) }
