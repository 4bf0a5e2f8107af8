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

// ReadIDsStayBehind reports whether a JetStream sink gives a message that was read from a stream an id of its own.
// Up to release 0.4 it kept the id that the message had, so a stream dropped a message that moved to another of its
// subjects, and all copies of one but the first. The lines of a message did not name its id in a header.
func (r Rules) ReadIDsStayBehind() bool { return !r.upTo(Eighth) }

// KnowsSchedules reports whether a JetStream source passes over schedules, and a sink obeys the schedule that was set on
// a message that had been read. Up to release 0.4 a schedule was emitted as any message, and the sink removed its headers.
func (r Rules) KnowsSchedules() bool { return !r.upTo(Eighth) }

// MarkersAreNoValues reports whether a JetStream source without headers passes over delete markers. Up to release 0.4
// it emitted or decoded their empty data.
func (r Rules) MarkersAreNoValues() bool { return !r.upTo(Eighth) }
