package jetstream

import (
	"cmp"
	"log/slog"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/connector/gather"
)

// NewKey implements stream.KeyedSink: the key of a value is its subject.
func (s *typedSink[T]) NewKey() func(dst []byte, v T) []byte {
	if s.message == nil {
		return nil
	}
	return gather.SteadyKey(func(dst []byte, v T) []byte { return append(dst, cmp.Or(s.message(v).Subject, s.Subject)...) })
}

// NewKey implements stream.KeyedSink: all values have one subject.
func (s *formattedSink[T]) NewKey() func(dst []byte, v T) []byte {
	return func(dst []byte, _ T) []byte { return append(dst, s.Subject...) }
}

// mayStay returns how many of the newest pending messages may still be in flight when m is sent.
//
// A stream may refuse or miss a message and take the next one. Unlike Kafka it has no sequence for
// each publisher, so only waiting keeps the order. Where a message replaces those before it, the
// sink always waits: the older value would stay for good.
func (s *sink) mayStay(m *outgoing) int {
	if s.Ordered || s.keepsLast || m.Header[jetstream.MsgRollup] != nil {
		for i := len(s.pending) - 1; i >= 0; i-- {
			if s.pending[i].Subject == m.Subject {
				return len(s.pending) - 1 - i
			}
		}
	}
	return len(s.pending)
}

// warnOvertaken logs, once, that the stream has taken m while earlier messages are to be sent again.
func (s *sink) warnOvertaken(m *outgoing, earlier []outgoing) {
	if !s.warned && slices.ContainsFunc(earlier, func(e outgoing) bool { return e.Subject == m.Subject }) {
		s.warned = true
		slog.Warn("jetstream: a message was acknowledged before an earlier one of its subject, so they may be stored out of order: set SinkConfig.Ordered to prevent that",
			"stream", s.Stream, "subject", m.Subject)
	}
}
