package jetstream

import (
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/stored/rules"
)

// A stream keeps the headers on which it has acted. Another stream would act on them again, or refuse
// the message, so they do not travel from a source to a sink.

// withoutOrders removes what a publisher has told its stream. The source does that, since a sink
// could not tell these headers from those that its own user sets.
func withoutOrders(h nats.Header) nats.Header {
	for name := range h {
		if strings.HasPrefix(name, "Nats-Expected-") || name == "Nats-Rollup" || name == "Nats-TTL" {
			delete(h, name)
		}
	}
	if len(h) == 0 {
		return nil
	}
	return h
}

// tellsOrigin reports whether a header of a message that was read says how it came into its stream.
// Readers have a use for that, so it is the sink that leaves it out.
func tellsOrigin(name string, under rules.Rules) bool {
	switch name {
	case "Nats-Stream-Source", "Nats-Incr", "Nats-Counter-Sources", schedulerHeader, scheduleNextHeader, linesHeader:
		return true
	}
	return strings.HasPrefix(name, "Nats-Batch-") || strings.HasPrefix(name, scheduleHeader) && !under.KnowsSchedules()
}

// isMarker reports whether a message only says that its subject has no value any more. The server writes one when the
// last message of a subject expires, and a client of a KV bucket when it deletes or purges a key.
func isMarker(h nats.Header) bool {
	operation := h.Get("KV-Operation")
	return h.Get("Nats-Marker-Reason") != "" || operation == "DEL" || operation == "PURGE"
}
