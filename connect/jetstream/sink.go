package jetstream

import (
	"context"
	"io"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

// Bolt returns the factory of a sink that publishes tuples to a stream. The function makes the message of a tuple, and the
// same for the same tuple; its Data may be a view. If it reads the tuple wrongly, the tuple fails. See Encoded and Field for
// ready-made ones.
//
//	b.Bolt("out", jetstream.Bolt(jetstream.SinkConfig{Conn: nc, Stream: "WORDS", Subject: "words.counted"}, jetstream.Field("word"))).Shuffle("count")
//
// Make a new one for each run.
func Bolt(c SinkConfig, message func(t tuple.Tuple) Message) func() bolt.Bolt {
	run := newRun()
	return func() bolt.Bolt {
		return &rowWriter{writer[tuple.Tuple]{sink: sink{SinkConfig: c, run: run}, message: message}}
	}
}

// Encoded makes a message of a whole tuple, as msgpack. Its times are plain timestamps, without their zones.
func Encoded(t tuple.Tuple) Message { return Message{Data: wire.Plain(t.Encoded())} }

// Field returns a function that makes a message of a string or binary field.
func Field(name string) func(t tuple.Tuple) Message {
	return func(t tuple.Tuple) Message { return Message{Data: t.Field(name).Bytes()} }
}

// Sink returns a typed sink that publishes values to a stream. The function makes the message of a value, and the same for the
// same value; its Data may be a view.
//
//	stream.To(orders, "out", jetstream.Sink(c, func(o Order) jetstream.Message {
//		return jetstream.Message{Subject: "orders." + o.Country, Data: o.JSON, ID: o.Number}
//	}))
//
// A message that has an ID of its own is dropped by the stream if it took one with that ID within its duplicate window,
// whoever sent it. The sink knows its own messages by the value's message id, so it is an operator of its own.
//
// With several tasks, each subject goes to one of them. The tasks that send to the sink then call the function too, so it
// must change nothing.
//
// Make a new one for each run.
func Sink[T any](c SinkConfig, message func(v T) Message) stream.Sink[T] {
	return &typedSink[T]{SinkConfig: c, run: newRun(), message: message}
}

type typedSink[T any] struct {
	SinkConfig
	run     *run
	message func(v T) Message
}

// New returns the writer of one task.
func (s *typedSink[T]) New() stream.Writer[T] {
	return &writer[T]{sink: sink{SinkConfig: s.SinkConfig, run: s.run}, message: s.message}
}

// rowWriter is the bolt of one task.
type rowWriter struct{ writer[tuple.Tuple] }

// Identifies implements bolt.Identifier.
func (*rowWriter) Identifies() {}

// Execute publishes a tuple, and waits while too many messages are unacknowledged.
func (w *rowWriter) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	m := w.message(t)
	if err := t.Err(); err != nil {
		return err
	}
	return w.publish(ctx, t.ID(), m)
}

// writer is one task's part of a typed sink.
type writer[T any] struct {
	sink
	message func(v T) Message
	id      msgid.ID // of the value that comes next
}

// Prepare checks that the stream is there and fit.
func (w *writer[T]) Prepare(ctx bolt.Context) error { return w.prepare(ctx, w.message != nil) }

// Verify refuses settings that cannot work, and a strategy under which messages would be dropped.
func (w *writer[T]) Verify(s bolt.Strategy) error { return w.verify(s, w.message != nil) }

// Identify implements stream.Identifier.
func (w *writer[T]) Identify(id msgid.ID) { w.id = id }

// Write publishes a value, and waits while too much is without an acknowledgement.
func (w *writer[T]) Write(ctx context.Context, v T) error { return w.publish(ctx, w.id, w.message(v)) }

var (
	_ bolt.Snapshotter = (*writer[int])(nil)
	_ bolt.Finisher    = (*writer[int])(nil)
	_ bolt.Verifier    = (*writer[int])(nil)
	_ io.Closer        = (*writer[int])(nil)

	_ stream.Identifier = (*writer[int])(nil)
)
