package stream

import (
	"context"

	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/msgid"
)

// gatherer returns the writer of an operator that is one sink, if that gathers values. A sink with retries or a policy is
// always an operator of its own.
func (s snapshotting) gatherer() gather.Sink {
	g, _ := s.parts[0].writer.(gather.Sink)
	return g
}

// Gather implements gather.Sink.
func (s snapshotting) Gather() int {
	if g := s.gatherer(); g != nil {
		return g.Gather()
	}
	return 0
}

// Flush implements gather.Sink.
func (s snapshotting) Flush(ctx context.Context) (bool, error) { return s.gatherer().Flush(ctx) }

// Stored implements gather.Sink.
func (s snapshotting) Stored() { s.gatherer().Stored() }

// WrittenIDs implements gather.Eager.
func (s snapshotting) WrittenIDs(ctx context.Context) (msgid.Set, error) {
	return gather.WrittenIDs(ctx, s.ids)
}
