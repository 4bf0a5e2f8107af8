package jsapi

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/nats-io/nats.go"
)

// polls is how often Poll asks. A client cannot choose the replica that answers a direct get: the
// server draws it by lot. All of so many draws hit the same one of three once in 43 million times.
const polls = 16

// Poll asks the stream's replicas for one message, and returns those that they have found: one that is
// damaged on a server is whole on the others. Answers of mirrors are left out. It waits for the answers
// no longer than patience, since a server that hangs takes its share of the questions; it fails if none has come.
func (s Stream) Poll(ctx context.Context, q Query, patience time.Duration) ([]Message, error) {
	inbox := make(chan *nats.Msg, polls) // one answer for each question: never full
	sub, err := s.Conn.ChanSubscribe(s.Conn.NewInbox(), inbox)
	if err != nil {
		return nil, err
	}
	defer func() { _ = sub.Unsubscribe() }()
	body, _ := json.Marshal(q) // of numbers and texts
	for range polls {
		if err := s.Conn.PublishRequest(s.Subject("DIRECT.GET"), sub.Subject, body); err != nil {
			return nil, err
		}
	}
	var found []Message
	answered := false
	failure := context.DeadlineExceeded
	late := time.NewTimer(patience)
	defer late.Stop()
	for range polls {
		reply, err := next(ctx, inbox, late.C)
		if errors.Is(err, errLate) {
			break
		}
		if err != nil {
			return nil, err
		}
		late.Reset(patience)
		m, err := Direct(reply)
		if err != nil {
			failure = err
			continue
		}
		answered = true
		if m.Stream == s.Name {
			found = append(found, m)
		}
	}
	if !answered {
		return nil, failure
	}
	return found, nil
}

var errLate = errors.New("no further answer")

// next waits for an answer. One that has come counts, also if this process was too busy to take it in time.
func next(ctx context.Context, inbox <-chan *nats.Msg, late <-chan time.Time) (*nats.Msg, error) {
	select {
	case reply := <-inbox:
		return reply, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-late:
	}
	if len(inbox) > 0 {
		return <-inbox, nil
	}
	return nil, errLate
}
