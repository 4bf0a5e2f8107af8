package stream

import "github.com/askback/askback/internal/codec"

// A held value is one that waits for partners. Formats 1 and 2 stored it as a tuple of Value and Met, so these keep their
// names and their order.
type held[T any] struct {
	_     codec.Sent
	Value T
	Met   bool // it has had a partner
}
