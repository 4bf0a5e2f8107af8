package filesink

import (
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

func TestMain(m *testing.M) {
	suite.Parallel(6)
	m.Run()
}

// Sink, Write and Bolt put the parts together as package files does.

func Sink[T any](path string, opts ...Option) stream.Sink[T] {
	o := OptionsOf(opts)
	return newWriter[T](func() *Writer[T] { return OfValues[T](path, o) })
}

func Write[T any](f format.Format[T], path string, opts ...Option) stream.Sink[T] {
	o := OptionsOf(opts)
	return newWriter[T](func() *Writer[T] { return InFormat(f, path, o) })
}

func Bolt(path string, opts ...Option) func() bolt.Bolt {
	newBolt := sink.Bolt(Sink[tuple.Tuple](path, opts...))
	return func() bolt.Bolt {
		b := newBolt()
		return &RowWriter{b.(bridge.Adapter).Writer().(*writer[tuple.Tuple]).out, b}
	}
}

// A RowWriter is the bolt of a task, with the insides of its output.
type RowWriter struct {
	*output
	bolt.Bolt
}

type newWriter[T any] func() *Writer[T]

func (f newWriter[T]) New() stream.Writer[T] {
	w := f()
	return &writer[T]{w.Methods(), w}
}

type writer[T any] struct {
	sink.Staging
	*Writer[T]
}
