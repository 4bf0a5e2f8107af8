package rules

// StoresNoMeaning reports whether state is stored without its key functions, groupings and aggregations, as up to
// release 0.2. A changed program cannot be checked against such state.
func (r Rules) StoresNoMeaning() bool { return r.upTo(Sixth) }
