package rules

// KeepsBadRows reports whether a row of a table that cannot be decoded or computed travels as an error.
// In release 0.3 it failed the job, and that release would take such an error for a row.
func (r Rules) KeepsBadRows() bool { return !r.upTo(Seventh) }

// EnrichWaits reports whether table.Enrich holds values until its table has caught up. Release 0.3
// waited only for the first round of a plan.
func (r Rules) EnrichWaits() bool { return !r.upTo(Seventh) }
