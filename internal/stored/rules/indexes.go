package rules

// StoresIndexes reports whether a step keeps its indexes of time in keyed state. Up to format 5 a
// restored task built them by a scan, and those releases refuse a snapshot with a map that they do
// not open.
func (r Rules) StoresIndexes() bool { return !r.upTo(Fifth) }

// RemembersByPeriod reports whether Deduplicate on disk keeps most keys in a map for each period.
// Release 0.2 would not open these maps.
func (r Rules) RemembersByPeriod() bool { return !r.upTo(Sixth) }
