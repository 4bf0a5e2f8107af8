package rules

// StreamsShareAChannel reports whether all streams from one task to another travel on one channel, in order. Up to
// release 0.4 each had its own, and they overtook each other.
func (r Rules) StreamsShareAChannel() bool { return !r.upTo(Eighth) }
