package contract

import "time"

// A Holder is a spout or a bolt that wraps code of the user's.
type Holder interface {
	// Inner calls yield for each reader, writer, processor, spout or bolt that it holds. Step is "" for its own name.
	Inner(yield func(step string, part any))
}

// An EndTicker is composed of steps. Each that ticks must get its last Tick after the Finish of those before it.
type EndTicker interface {
	// TickAtEnd has the next call of Finish give these ticks, with that time.
	TickAtEnd(now time.Time)
}
