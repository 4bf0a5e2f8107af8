package rules

// RoutesTuplesBySinkKey reports whether the tuples for a bolt that writes by key go to the task of their key, also
// behind a Shuffle, and keep their order through the bolts before it. Up to release 0.4 they were dealt out in turn, so
// a key could end on a stale value.
func (r Rules) RoutesTuplesBySinkKey() bool { return !r.upTo(Eighth) }
