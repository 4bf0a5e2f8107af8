package rules

// ProvesOutput reports whether the PostgreSQL and JetStream sinks store checksums, and the writers
// of held rows, with their output. Releases 0.1 and 0.2 did not, and cannot read them.
func (r Rules) ProvesOutput() bool { return !r.upTo(Sixth) }
