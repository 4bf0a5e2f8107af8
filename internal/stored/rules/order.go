package rules

// ShufflesForwardEdges reports whether values are dealt out in turn wherever two steps are not
// fused. Releases 0.1 and 0.2 did so, and lost the order of keys and partitions there.
func (r Rules) ShufflesForwardEdges() bool { return r.upTo(Sixth) }
