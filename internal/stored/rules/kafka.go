package rules

// KeepsNullKeys reports whether the Kafka sink writes no key where its Key passes on that of a record
// without one. Release 0.2 wrote the empty key, so a compacted topic took such a value, and no policy gave it up.
func (r Rules) KeepsNullKeys() bool { return !r.upTo(Sixth) }
