package connect

import (
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/stream"
)

// NewKeyedSink is NewSink for an output whose records have keys. The values of each key come to one
// task, in their order. Key appends the key of a value to dst, or nothing if it has none. Several
// goroutines call it at once, and its result must follow from the value alone.
func NewKeyedSink[T, R any](open func(task bolt.Task) (Output[T, R], error), key func(dst []byte, v T) []byte, o SinkOptions) stream.Sink[T] {
	return keyedSink[T]{NewSink(open, o), key}
}

type keyedSink[T any] struct {
	stream.Sink[T]
	key func([]byte, T) []byte
}

// NewKey implements stream.KeyedSink.
func (s keyedSink[T]) NewKey() func([]byte, T) []byte { return s.key }
