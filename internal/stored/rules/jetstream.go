package rules

// LinesHaveIDs reports whether each line of a JetStream message has an id of its own. Release 0.1
// gave every line the id and the header Nats-Msg-Id of its message, so a sink kept one of them.
func (r Rules) LinesHaveIDs() bool { return r != First }

// SinceDropsEarlier reports whether a JetStream source with Since leaves out all messages of an
// earlier time. Release 0.1 only chose where to begin, so with a time in the future it emitted
// whatever came after it had opened.
func (r Rules) SinceDropsEarlier() bool { return r != First }

// HeadersLoseOrders reports whether a message that is passed on from a JetStream source to a sink
// loses the headers that were meant for the stream from which it comes. Release 0.1 kept them, so
// the next stream checked Nats-Expected-Last-Sequence, or obeyed Nats-Rollup, once more.
func (r Rules) HeadersLoseOrders() bool { return r != First }
