package rules

// StoresIndexes reports whether a step keeps its indexes of time in keyed state. Up to format 5 a
// restored task built them by a scan, and those releases refuse a snapshot with a map that they do
// not open.
func (r Rules) StoresIndexes() bool { return !r.upTo(Fifth) }
