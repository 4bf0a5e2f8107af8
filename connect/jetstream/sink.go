package jetstream

import (
	"context"
	"errors"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

// Bolt returns the factory of a sink that publishes tuples to a stream. The function makes the message of a tuple, and the
// same for the same tuple; its Data may be a view. If it reads the tuple wrongly, the tuple fails. See Encoded and Field for
// ready-made ones.
//
//	b.Bolt("out", jetstream.Bolt(jetstream.SinkConfig{Conn: nc, Stream: "WORDS", Subject: "words.counted"}, jetstream.Field("word"))).Shuffle("count")
//
// With several tasks behind Shuffle, each subject goes to one of them. The tasks that send to the sink then call the
// function too, so it must change nothing.
//
// Make a new one for each run.
func Bolt(c SinkConfig, message func(t tuple.Tuple) Message) func() bolt.Bolt {
	return sink.Bolt(Sink(c, message))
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
	return &typedSink[T]{c, newRun(), message}
}

type typedSink[T any] struct {
	config  SinkConfig
	run     *run
	message func(v T) Message
}

// New returns the writer of one task.
func (s *typedSink[T]) New() stream.Writer[T] {
	p := newPublisher(s.config, s.run, s.message != nil)
	if edit, ok := any(s.message).(func(Message) Message); ok {
		passOn := func(ctx context.Context, m Message) error { return p.passOn(ctx, &m, edit(m)) }
		return &writer[T]{p, any(passOn).(func(context.Context, T) error)}
	}
	return &writer[T]{p, func(ctx context.Context, v T) error {
		m := s.message(v)
		if t, ok := any(&v).(*tuple.Tuple); ok && t.Err() != nil { // the function has read it wrongly
			return t.Err()
		}
		return p.publish(ctx, p.id, m)
	}}
}

// newPublisher is told whether there is a function that makes messages.
func newPublisher(c SinkConfig, r *run, made bool) *publisher {
	p := &publisher{SinkConfig: c, run: r}
	if !made {
		p.unfit = errMessage
	}
	return p
}

var errMessage = errors.New("jetstream: the function that makes messages is nil: give one")

// A writer is the typed shell of a publisher; see sink.Methods.
type writer[T any] struct {
	sink.Sending
	write func(context.Context, T) error
}

// Write publishes a value, and waits while too much is without an acknowledgement.
func (w *writer[T]) Write(ctx context.Context, v T) error { return w.write(ctx, v) }
