// Package jsapi asks JetStream about one stream, where the client library will not do. That reads
// no batches without a consumer, and prefers a direct get, which a replica that lags or a mirror
// may answer. Here the caller chooses:
//
//	Ask, Get  the stream's leader answers
//	Batch     any replica or mirror answers, with many messages at once
//	Poll      each replica answers, in all probability
//
// A refusal is a *jetstream.APIError or a *StatusError. Any error but these, ErrUnreadable and
// ErrMore is the connection's or the context's: no answer has come. Nothing is tried again.
package jsapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A Stream is the way to one stream.
type Stream struct {
	Conn   *nats.Conn
	Domain string // "": that of the connection's server
	Name   string
	// Request sends the questions of Ask and Get. Default: Conn.RequestMsgWithContext.
	Request func(context.Context, *nats.Msg) (*nats.Msg, error)
}

func prefix(domain string) string {
	if domain == "" {
		return jetstream.DefaultAPIPrefix
	}
	return "$JS." + domain + ".API."
}

// Client returns the library's client of a domain. The options must be valid.
func Client(nc *nats.Conn, domain string, options ...jetstream.JetStreamOpt) jetstream.JetStream {
	js, err := jetstream.NewWithAPIPrefix(nc, prefix(domain), options...)
	if err != nil {
		panic(err)
	}
	return js
}

// Subject returns that of a request, such as "$JS.hub.API.STREAM.PURGE.orders".
func (s Stream) Subject(verb string) string { return prefix(s.Domain) + verb + "." + s.Name }

// Ask sends a question as JSON, and decodes the answer.
func (s Stream) Ask(ctx context.Context, verb string, question, answer any) error {
	if s.Request == nil {
		s.Request = s.Conn.RequestMsgWithContext
	}
	body, _ := json.Marshal(question) // of numbers and texts
	reply, err := s.Request(ctx, &nats.Msg{Subject: s.Subject(verb), Data: body})
	if err != nil {
		return err
	}
	return Decode(reply, answer)
}

// ErrUnreadable occurs for an answer that is not JetStream's.
var ErrUnreadable = errors.New("unreadable answer")

// Decode reads the answer to a question or to a published message, or returns the refusal in it.
func Decode(reply *nats.Msg, answer any) error {
	if bytes.Contains(reply.Data, []byte(`"error"`)) { // else a long answer would be parsed twice
		var refusal struct{ Error *jetstream.APIError }
		if json.Unmarshal(reply.Data, &refusal) == nil && refusal.Error != nil {
			return refusal.Error
		}
	}
	if err := json.Unmarshal(reply.Data, answer); err != nil {
		return fmt.Errorf("%w: %w", ErrUnreadable, err)
	}
	return nil
}

// Closed reports whether an error is that of a connection which will never answer again.
func Closed(err error) bool {
	return errors.Is(err, nats.ErrConnectionClosed) || errors.Is(err, nats.ErrConnectionDraining) || errors.Is(err, nats.ErrInvalidConnection)
}

// A Query selects messages: that of Seq, the next on a subject from Seq on, or the last on one.
type Query struct {
	Seq      uint64 `json:"seq,omitempty"`
	NextFor  string `json:"next_by_subj,omitempty"`
	LastFor  string `json:"last_by_subj,omitempty"`
	Batch    int    `json:"batch,omitempty"`
	MaxBytes int    `json:"max_bytes,omitempty"`
	// Since stands in place of Seq: the first message that the server got then or later.
	Since time.Time `json:"start_time,omitzero"`
}

// A Message is one of a stream. Its Seq is 0 if there is no such message.
type Message struct {
	Stream  string // that has answered a direct get; it may be a mirror
	Subject string
	Seq     uint64
	Time    time.Time
	Header  nats.Header
	Data    []byte
}

// Get asks the leader for one message. One whose headers are unreadable comes with the error.
func (s Stream) Get(ctx context.Context, q Query) (Message, error) {
	var answer struct {
		Message struct {
			Message
			Hdrs []byte
		}
	}
	m, err := &answer.Message, s.Ask(ctx, "STREAM.MSG.GET", q, &answer)
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return Message{}, nil
	}
	if err == nil && len(m.Hdrs) > 0 {
		if m.Header, err = nats.DecodeHeadersMsg(m.Hdrs); err != nil {
			err = fmt.Errorf("%w: %w", ErrUnreadable, err)
		}
	}
	return m.Message, err
}

// A StatusError is the refusal of a direct get.
type StatusError struct{ Status, Description string }

func (e *StatusError) Error() string { return "status " + e.Status + " " + e.Description }

// Direct reads one answer to a direct get.
func Direct(reply *nats.Msg) (Message, error) {
	h := reply.Header
	switch status := h.Get("Status"); status {
	case "":
	case "204", "404": // a batch ends; there is no such message
		return Message{}, nil
	case "503":
		return Message{}, nats.ErrNoResponders
	default:
		return Message{}, &StatusError{status, h.Get("Description")}
	}
	seq, _ := strconv.ParseUint(h.Get(jetstream.SequenceHeader), 10, 64)
	at, err := time.Parse(time.RFC3339Nano, h.Get(jetstream.TimeStampHeaer))
	if seq == 0 || err != nil {
		return Message{}, ErrUnreadable
	}
	return Message{h.Get(jetstream.StreamHeader), h.Get(jetstream.SubjectHeader), seq, at, h, reply.Data}, nil
}

// ErrMore ends a batch after which there may be more: it is full, or a message was lost on its way.
var ErrMore = errors.New("the batch is incomplete")

// Batch yields the messages of a direct get in their order, with none left out. An error comes
// last. Patience, unless it is 0, limits the wait for each message.
func (s Stream) Batch(ctx context.Context, q Query, patience time.Duration) iter.Seq2[Message, error] {
	return func(yield func(Message, error) bool) {
		if err := s.batch(ctx, q, cmp.Or(patience, math.MaxInt64), yield); err != nil {
			yield(Message{}, err)
		}
	}
}

func (s Stream) batch(ctx context.Context, q Query, patience time.Duration, yield func(Message, error) bool) error {
	closed := s.Conn.StatusChanged(nats.CLOSED)
	defer s.Conn.RemoveStatusListener(closed)
	inbox := make(chan *nats.Msg, q.Batch+1) // and the mark at the end: never full
	sub, err := s.Conn.ChanSubscribe(s.Conn.NewInbox(), inbox)
	if err != nil {
		return err
	}
	defer func() { _ = sub.Unsubscribe() }()
	body, _ := json.Marshal(q)
	if err := s.Conn.PublishRequest(s.Subject("DIRECT.GET"), sub.Subject, body); err != nil {
		return err
	}
	for last, late := uint64(0), time.NewTimer(patience); ctx.Err() == nil; late.Reset(patience) {
		select {
		case <-ctx.Done():
		case <-late.C:
			return context.DeadlineExceeded
		case <-closed:
			return nats.ErrConnectionClosed
		case reply := <-inbox:
			m, err := Direct(reply)
			before, _ := strconv.ParseUint(reply.Header.Get(jetstream.LastSequenceHeader), 10, 64)
			switch status := reply.Header.Get("Status"); {
			case err != nil, status == "404":
				return err
			case m.Seq != 0 && m.Seq < max(q.Seq, last+1):
				return ErrUnreadable
			case before != last, status == "204" && reply.Header.Get("Nats-Num-Pending") != "0":
				return ErrMore
			case m.Seq == 0 || !yield(m, nil):
				return nil
			}
			last = m.Seq
		}
	}
	return ctx.Err()
}
