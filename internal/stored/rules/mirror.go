package rules

// MirrorsHeal reports whether the step before a mirror of PostgreSQL sends the whole table when the mirror asks
// for it, and when its input ends. Release 0.3 did not tick that step, and its mirror wrote zero values for the
// missing side of a join.
func (r Rules) MirrorsHeal() bool { return !r.upTo(Seventh) }
