package rules

// IgnoresFutureTimestamps reports whether AssignTime compares timestamps with the clock, and logs those that are ahead
// of it. Up to release 0.4 such a timestamp moved the watermark.
func (r Rules) IgnoresFutureTimestamps() bool { return !r.upTo(Eighth) }

// TimersFollowValues reports whether a timer fires after the values of its time. Up to release 0.4 it fired as soon as
// the watermark had reached it. A program that chose the later order there says so by ReplayTimersLast.
func (r Rules) TimersFollowValues() bool { return !r.upTo(Eighth) }

// ReportsAllLateValues reports whether a value is late as soon as it may have missed something. Up to release 0.4 it
// went unreported into the hopping windows that were still open, began a session that overlapped a closed one, or
// passed a Deduplicate that had forgotten its original.
func (r Rules) ReportsAllLateValues() bool { return !r.upTo(Eighth) }
