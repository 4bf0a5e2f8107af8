package rules

// TicksAtEnd reports whether a bolt or a writer that ticks gets a last Tick when its input has ended, before Finish. Up
// to release 0.4 it got none, and what it held for its next tick was lost.
func (r Rules) TicksAtEnd() bool { return !r.upTo(Eighth) }
