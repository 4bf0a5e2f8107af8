package natssink

import (
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
)

// A Publisher is a sink that publishes one message for each value. Sink and Reply make one, its chained methods set
// it up, and it is not to be changed once a topology runs.
type Publisher[T any] struct {
	conn      *nats.Conn
	format    format.Format[T]
	subject   string
	subjectOf func(T) string      // may be nil
	headers   func(T) nats.Header // may be nil
	replies   bool
}

// Sink returns a sink that publishes each value to a subject, at least once. One task publishes all values of a
// subject, in their order.
//
// A value that f cannot encode, that exceeds the server's max_payload, or whose subject or headers are invalid, goes
// to the sink's error policy. A lost connection or a missing permission is an outage.
func Sink[T any](nc *nats.Conn, f format.Format[T], subject string) *Publisher[T] {
	return &Publisher[T]{conn: nc, format: f, subject: subject}
}

// Reply returns a sink that answers requests. To returns the reply subject of the request that a value answers,
// which is journal.Message.Reply.
//
// A requester chooses that subject, and must not be able to stop the job by it. So unlike Sink, Reply passes over a
// value whose subject is empty or invalid, and only warns if the server refuses a subject. A server does that to a
// repeated answer if the user's permission is allow_responses.
//
// Declare Drop on a source that decodes requests, or one bad request fails the job.
func Reply[T any](nc *nats.Conn, f format.Format[T], to func(T) string) *Publisher[T] {
	return &Publisher[T]{conn: nc, format: f, subjectOf: to, replies: true}
}

// Subject chooses the subject of each message. The empty name stands for the subject given to Sink, which may be
// empty if no value needs it. Several goroutines call the function at once, and its result must follow from the
// value alone.
func (p *Publisher[T]) Subject(of func(T) string) *Publisher[T] {
	p.subjectOf = of
	return p
}

// Headers gives each message headers. They are copied, so the function may reuse what it returns.
func (p *Publisher[T]) Headers(of func(T) nats.Header) *Publisher[T] {
	p.headers = of
	return p
}

// New implements stream.Sink.
func (p *Publisher[T]) New() stream.Writer[T] {
	return connect.NewSink(p.open, connect.SinkOptions{AtLeastOnce: true, Interval: interval}).New()
}

// NewKey implements stream.KeyedSink. The key is the subject. Answers need no order, and have none.
func (p *Publisher[T]) NewKey() func(dst []byte, v T) []byte {
	if p.replies {
		return nil
	}
	return func(dst []byte, v T) []byte { return append(dst, p.subjectFor(v)...) }
}

// DisplayName names what the sink writes, for the web UI.
func (p *Publisher[T]) DisplayName() string {
	switch {
	case p.replies:
		return "replies"
	case p.subjectOf != nil:
		return "subjects"
	}
	return "subject " + p.subject
}

func (p *Publisher[T]) subjectFor(v T) string {
	if p.subjectOf == nil {
		return p.subject
	}
	if subject := p.subjectOf(v); subject != "" {
		return subject
	}
	return p.subject
}

func (p *Publisher[T]) open(bolt.Task) (connect.Output[T, *nats.Msg], error) {
	if err := p.check(); err != nil {
		return nil, fmt.Errorf("natssink: %w", err)
	}
	encoder, err := p.format.NewEncoder()
	if err != nil {
		return nil, err
	}
	if _, whole := encoder.(format.Packer); whole {
		return nil, errors.New("natssink: the format makes only whole files, as Parquet does, and no messages: " +
			"give another, such as JSON or Avro")
	}
	return &output[T]{of: p, encoder: encoder, link: link{conn: p.conn, replies: p.replies}}, nil
}

func (p *Publisher[T]) check() error {
	switch {
	case p.conn == nil:
		return errors.New("there is no connection: give one of nats.Connect")
	case p.format == nil:
		return errors.New("the format is nil: give one such as format.JSON")
	case p.replies && p.subjectOf == nil:
		return errors.New("the function of Reply is nil")
	case p.subject == "" && p.subjectOf != nil, validSubject(p.subject):
		return nil
	}
	return fmt.Errorf("subject %.80q: %s", p.subject, wantSubject)
}
