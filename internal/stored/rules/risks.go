package rules

// RefusesRisks reports whether a step or a connector fails where its result could be wrong. Up to release 0.4 most of
// them only warned. The log of such a job must still be replayed and drained, so that its state can be saved.
func (r Rules) RefusesRisks() bool { return !r.upTo(Eighth) }
