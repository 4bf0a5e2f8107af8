package jetstream

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// Read returns a source of the values that f decodes from the data of messages, or from each line
// with Lines:
//
//	orders := stream.From(t, "orders", jetstream.Read(jetstream.Messages(nc, "ORDERS"), format.JSON[Order]()))
//
// A message that f cannot decode fails the topology with the name of the stream and its sequence
// number, unless the source declares Drop or DeadLetters[[]byte]. Delete markers, those of a KV bucket
// too, are no values and are passed over. Its positions are those of messages.
func Read[T any](messages *Source[stream.Reader[Message]], f format.Format[T]) stream.Source[T] {
	return &formattedSource[T]{formatted{messages, source.FormatOf(f)}}
}

type formattedSource[T any] struct{ formatted }

type formatted struct {
	messages *Source[stream.Reader[Message]]
	format   source.Format
}

var errFormat = errors.New("jetstream: the format is nil: give one such as format.JSON")

// Verify implements bolt.Verifier.
func (s *formatted) Verify(under bolt.Strategy) error {
	switch {
	case s.messages == nil:
		return errors.New("jetstream: Read was given no source: make one with Messages")
	case s.format.Of == nil:
		return errFormat
	}
	_, err := s.format.NewDecoder()
	return errors.Join(err, s.messages.Verify(under))
}

// Endless reports whether the source never ends; see stream.Source.
func (s *formatted) Endless() bool { return s.messages != nil && s.messages.Endless() }

// Rejects implements reading.Rejecter.
func (*formatted) Rejects() {}

// New implements stream.Source.
func (s *formattedSource[T]) New() stream.Reader[T] {
	r := newValueReader(&s.formatted)
	return &typedReader[T]{Methods: r, core: r}
}

// valueReader is a task's reader of decoded values, and typedReader its loop over them.
type valueReader struct {
	task
	source   *formatted
	decoder  source.Decoder
	running  func() (where string, raw []byte) // record; see reading.Blame
	verdicts *verdictLog                       // nil without a policy

	self            bolt.Task
	given, decoding context.Context // see forDecoder
}

type typedReader[T any] struct {
	source.Methods
	core  *valueReader
	value T // a field, so that it is not allocated for each message
}

func newValueReader(s *formatted) *valueReader {
	r := &valueReader{source: s}
	r.decodes = true
	if r.running = r.record; s.messages != nil {
		r.input = &s.messages.input
	}
	return r
}

// Open implements spout.Opener.
func (r *valueReader) Open(ctx bolt.Context) (err error) {
	if err = r.source.Verify(ctx.Task().Strategy); err == nil {
		r.decoder, err = r.source.format.NewDecoder()
	}
	if err != nil {
		return bolt.Permanent(err)
	}
	r.self = ctx.Task()
	return r.task.Open(ctx)
}

// forDecoder adds the task's units to the context of a call. Most calls have the same one.
func (r *valueReader) forDecoder(ctx context.Context) context.Context {
	if reflect.TypeOf(ctx).Kind() != reflect.Pointer || ctx != r.given { // other kinds may not be comparable
		r.given, r.decoding = ctx, source.WithUnits(ctx, r.self, &r.units)
	}
	return r.decoding
}

// Next emits what has come and belongs to this task.
func (t *typedReader[T]) Next(ctx context.Context, out func(T)) error {
	r, decoder := t.core, t.core.decoder.Of.(format.Decoder[T])
	blame := reading.StepsOf(ctx).Blame
	if r.host == nil {
		r.verdicts = openVerdicts(reading.TaskOf(ctx), blame)
	}
	r.begin(ctx)
	limit := sizes.GivenLimitOf(ctx)
	decoding := r.forDecoder(ctx)
	for r.scan() {
		if r.verdicts != nil {
			r.verdicts.begin(r.place())
		}
		t.value = *new(T)
		err := limit.Check(len(r.text))
		if err == nil {
			err = decoder.Decode(decoding, r.text, &t.value)
		}
		if err == nil {
			blame.Record = r.running
			out(t.value)
			// Other steps may have taken the value, so the message is passed even if the task is being stopped.
			err, blame.Record, blame.Fault = blame.Fault, nil, nil
		} else if ctx.Err() != nil {
			err = bolt.Outage(err)
		}
		if err != nil {
			if err := r.reject(ctx, err); err != nil {
				r.present = false // the position stays before it
				return err
			}
		}
		if r.verdicts != nil {
			r.verdicts.end(r.place())
		}
	}
	if r.verdicts != nil {
		r.verdicts.passTo(r.place())
		r.verdicts.record()
	}
	return r.why
}

// place returns that of the record which scan has found, or else of the next one.
func (r *valueReader) place() place { return place{r.next, r.offset} }

const decodeAgain = 100 * time.Millisecond // during an outage of the decoder

// record returns the place and the bytes of what scan has found.
func (r *valueReader) record() (where string, raw []byte) {
	where = fmt.Sprintf("stream %s, message %d", r.stream, r.next)
	if r.lines {
		where += fmt.Sprintf(", byte %d", r.offset)
	}
	return where, r.text
}

// reject applies the source's policy to what scan has found. It returns nil if the source goes on.
func (r *valueReader) reject(ctx context.Context, cause error) error {
	where, raw := r.record()
	named := fmt.Errorf("%s: %v", where, cause) // not wrapped: an io.EOF would end the source
	switch {
	case bolt.IsPermanent(cause):
		return bolt.Permanent(named)
	case bolt.IsOutage(cause):
		if r.wake != nil {
			r.host.Rest(decodeAgain, false)
		}
		return spout.Away(named)
	}
	return source.Reject(r.host, reading.StepsOf(ctx), "messages", where, raw, errors.New(cause.Error()))
}

// Write returns a sink that publishes each value to c.Subject, as f encodes it:
//
//	stream.To(orders, "out", jetstream.Write(c, format.JSON[Order]()))
//
// A value that f cannot encode follows the sink's error policy. In all else it is Sink, which can
// also set a subject, headers and an id for each value. Make a new one for each run.
func Write[T any](c SinkConfig, f format.Format[T]) stream.Sink[T] {
	return &formattedSink[T]{c, newRun(), f}
}

type formattedSink[T any] struct {
	config SinkConfig
	run    *run
	format format.Format[T]
}

// New returns the writer of one task.
func (s *formattedSink[T]) New() stream.Writer[T] {
	var encoder format.Encoder[T]
	var value T // here, so that it is not allocated for each message
	var data []byte
	p := newPublisher(s.config, s.run, true)
	switch {
	case s.format == nil:
		p.unfit = errFormat
	case p.Subject == "":
		p.unfit = errors.New("jetstream: SinkConfig.Subject is missing: Write publishes to it")
	default:
		encoder, p.unfit = s.format.NewEncoder()
		if _, whole := encoder.(format.Packer); whole {
			p.unfit = errors.New("jetstream: the format makes only whole files, as Parquet does, and no messages: give another, such as JSON or Avro")
		}
	}
	return &writer[T]{p, func(ctx context.Context, v T) (err error) {
		value = v
		data, err = encoder.Append(ctx, data[:0], &value)
		if value = *new(T); err != nil {
			return fmt.Errorf("jetstream: stream %s: encode tuple %v: %w", p.Stream, p.id, err)
		}
		return p.publish(ctx, p.id, Message{Data: data})
	}}
}
