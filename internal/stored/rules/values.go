package rules

// KeepsValuesExact reports whether a value is the same after a channel, in dead letters and in the snapshot of
// Combine. Formats 1 and 2 had no place for the zone of a time or for the precision of a big.Float, and had one form
// for nil and empty bytes and for both lengths of a net.IP. See FlattensValuesForSinks for the exception in format 2.
func (r Rules) KeepsValuesExact() bool { return !r.upTo(Second) }

// MessageTimesInUTC reports whether the JetStream source gives the time of a message in UTC, so that it emits the same
// bytes on hosts in any zone. Formats 1 and 2 gave it in time.Local to the steps that were fused with the source.
func (r Rules) MessageTimesInUTC() bool { return !r.upTo(Second) }
