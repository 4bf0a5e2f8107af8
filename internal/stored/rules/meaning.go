package rules

// DescribesState reports whether a snapshot tells what its state means, and how far event time had
// come before it ended. Releases 0.1 and 0.2 stored neither.
func (r Rules) DescribesState() bool { return !r.upTo(Sixth) }
