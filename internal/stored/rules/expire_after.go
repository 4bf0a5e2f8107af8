package rules

// ExpiresKeysByWatermark reports whether ExpireAfter counts from the step's time at the last write of a key. Formats 1
// and 2 added each value as it came, and stored the watermark or the tick before it. So a key could expire right after
// a value, and a value after a long silence joined the result before it.
func (r Rules) ExpiresKeysByWatermark() bool { return r.upTo(Second) }
