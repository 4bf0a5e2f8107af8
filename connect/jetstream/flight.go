package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
)

// publish publishes the message of a tuple, and waits while too much is without an acknowledgement.
func (s *publisher) publish(ctx context.Context, id msgid.ID, msg Message) error {
	if s.left { // a job may have begun from the savepoint
		s.left, s.ledger.stale = false, true
	}
	if err := s.Own(ctx); err != nil {
		return err
	}
	s.begin(false)
	if !s.AtLeastOnce {
		s.ledger.taken.Advance(id.Channel, id.Seq)
	}
	if msg.hasReadID() && rules.Rules(s.task.Rules).ReadIDsStayBehind() {
		msg.ID = ""
	}
	m, err := s.compose(id, msg) // first, so that a bad tuple is one on a replay too
	if err != nil {
		return fmt.Errorf("jetstream: stream %s: tuple %v: %w", s.Stream, id, err)
	}
	if s.Fate(id) == gather.Written {
		return nil
	}
	s.noteRollup(&m)
	linked, err := s.awaitTurn(ctx, &m)
	if err != nil {
		return err
	}
	if !s.AtLeastOnce {
		start := s.ledger.Start
		if send, err := s.admit(ctx, &m); !send {
			return err
		}
		if s.ledger.Start != start {
			s.label(&m, msg.ID)
		}
	}
	s.noteRepeat(&m)
	m.link(linked, s.pending)
	if s.send(&m); faultOfMessage(m.err) {
		return s.rejected(&m, m.err) // nothing was sent
	}
	s.pending = append(s.pending, m)
	if m.alone {
		return s.settle(ctx, 0)
	}
	return s.settle(ctx, s.InFlight-1)
}

// once leaves the tries to the sink, which keeps the order.
var once = jetstream.WithRetryAttempts(0)

// send publishes a message. A connection that is away would keep it, for however long.
func (s *publisher) send(m *outgoing) {
	m.ack, m.fail, m.acked, m.left, m.sent = nil, nil, nil, false, s.now()
	if s.Conn.IsReconnecting() {
		m.err = errAway
		return
	}
	future, err := s.js.PublishMsgAsync(m.Msg, once)
	if m.err = err; err == nil {
		m.ack, m.fail, m.left = future.Ok(), future.Err(), true
	}
}

// settle takes acknowledgements, in order, and waits until at most so many messages are without, and none is held.
// A failure, or silence, has all that is pending sent again, after a pause. It returns an outage when Timeout has
// passed, and ctx's error when that has ended.
func (s *publisher) settle(ctx context.Context, most int) error {
	s.heard = time.Now()
	pauses := newPauses()
	for len(s.pending) > 0 {
		s.release()
		m := &s.pending[0]
		ack, err := s.answer(ctx, m, len(s.pending) > most || s.held > 0)
		if ack != nil {
			if err = s.acknowledged(m, ack); err == nil {
				s.pending[0] = outgoing{}
				s.pending = s.pending[1:]
				pauses.Reset()
				continue
			}
			m.err = err
		}
		switch {
		case err == nil:
			return nil
		case m.broken():
			err = s.mend(ctx)
		case faultOfMessage(err) && m.alone:
			err = s.rejected(m, err)
			s.pending = s.pending[:0]
			return err
		case faultOfMessage(err):
			// It is too late for the tuple to fail by itself. The next incarnation sends it alone.
			s.run.headersRefused.Store(true)
			return bolt.Outage(s.rejected(m, err))
		}
		for err != nil { // while it is, something is pending
			if hopeless(err) || time.Since(s.heard) > s.Timeout || pauses.Wait(ctx) != nil {
				return s.failure(ctx, &s.pending[0], err)
			}
			err = s.resend(ctx)
		}
	}
	return nil
}

// answer returns the stream's answer to a message, and waits for it if it must. Without one it returns nil twice.
func (s *publisher) answer(ctx context.Context, m *outgoing, wait bool) (*jetstream.PubAck, error) {
	if m.err != nil {
		return nil, m.err
	}
	if m.acked != nil {
		return m.acked, nil
	}
	select {
	case ack := <-m.ack:
		return ack, nil
	case m.err = <-m.fail:
		return nil, m.err
	default:
	}
	if !wait {
		return nil, nil
	}
	timer := time.NewTimer(min(s.run.resendAfter, s.Timeout))
	defer timer.Stop()
	select {
	case ack := <-m.ack:
		return ack, nil
	case m.err = <-m.fail:
		return nil, m.err
	case <-timer.C:
		return nil, nats.ErrTimeout
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// acknowledged takes an acknowledgement, unless it shows that the sink must not go on.
func (s *publisher) acknowledged(m *outgoing, ack *jetstream.PubAck) error {
	switch {
	case s.Domain != "" && ack.Domain != s.domain:
		return fmt.Errorf("%w: a stream of the same name in domain %q takes the subject too: give each its own subjects", ErrUnfit, ack.Domain)
	case s.repeatsOriginal(m, ack):
		return errOwnDuplicate
	case s.AtLeastOnce:
	case s.repeatsCopy(m, ack):
		return errCopyDropped
	case ack.Duplicate && !m.given && ack.Sequence <= s.ledger.Start:
		return fmt.Errorf("%w: the stream has the same message of an earlier run of %s: wait until its duplicate window has passed, or choose another name",
			bolt.ErrOutputExists, s.task.Topology)
	default:
		s.watch.acknowledged(m, ack, s.ledger.Seen)
		s.ledger.acknowledged(m, ack, s.remembers(m.sent))
	}
	if !ack.Duplicate {
		s.noteTaken(ack.Sequence)
		s.chain.stored(m)
	}
	s.heard = time.Now()
	return nil
}

// harvest takes the answers that have come, stops waiting for the others, and holds all that is still pending.
func (s *publisher) harvest() (fatal error) {
	left := s.pending[:0]
	for _, m := range s.pending {
		ack, err := s.answer(context.Background(), &m, false)
		var api *jetstream.APIError
		switch refused := errors.As(err, &api) && api.ErrorCode != codeInProcess || errors.Is(err, jetstream.ErrNoStreamResponse); {
		case ack != nil:
			if m.err = s.acknowledged(&m, ack); m.err == nil {
				continue
			}
			fatal = m.err
		case m.left && !refused:
			if !s.AtLeastOnce {
				s.ledger.unanswered(&m)
			}
		case m.left && api != nil && api.ErrorCode == codeStoreFailed: // a full stream looks for a duplicate first
			s.ledger.absent(m.id)
		}
		if m.left = false; m.err == nil {
			m.err = nats.ErrTimeout
		}
		left = append(left, m)
	}
	clear(s.pending[len(left):])
	s.pending, s.held = left, len(left)
	return fatal
}

// mend follows a broken link. The stream works, so the answers to the other messages are worth waiting for.
func (s *publisher) mend(ctx context.Context) error {
	s.shorten()
	// The stream answers in order, so the last answer follows all others.
	last := &s.pending[len(s.pending)-s.held-1]
	last.acked, _ = s.answer(ctx, last, true)
	if err := s.harvest(); err != nil || s.AtLeastOnce || len(s.ledger.Unanswered) == 0 {
		return err
	}
	return s.resend(ctx)
}

// resend leaves pending what is not in the stream, for settle to send it again.
func (s *publisher) resend(ctx context.Context) error {
	if err := s.harvest(); err != nil || len(s.pending) == 0 {
		return err
	}
	if !s.AtLeastOnce {
		heard := s.heard // reading others' messages is no progress
		err := s.look(ctx)
		if s.heard = heard; err != nil {
			return err
		}
		if s.failed != nil {
			return s.failed
		}
		before := len(s.pending)
		s.pending = slices.DeleteFunc(s.pending, func(m outgoing) bool { return s.ledger.Stored.Contains(m.id) })
		if s.held = len(s.pending); s.held < before {
			s.heard = time.Now()
		}
	}
	return nil
}

// patiently calls f with the stream's present state, until that succeeds, there is no hope, or Timeout has passed without progress.
func (s *publisher) patiently(ctx context.Context, f func(context.Context, *jetstream.StreamInfo) error) error {
	s.heard = time.Now()
	for pauses := newPauses(); ; {
		info, err := s.describe(ctx)
		if err == nil {
			err = f(ctx, info)
		}
		if err == nil || hopeless(err) || time.Since(s.heard) > s.Timeout || pauses.Wait(ctx) != nil {
			return err
		}
	}
}

// hopeless reports whether this incarnation need not try again.
func hopeless(err error) bool {
	return bolt.IsPermanent(err) || errors.Is(err, bolt.ErrOutputExists) || errors.Is(err, ErrUnsure) || errors.Is(err, ErrUnfit) || errors.Is(err, errRival) ||
		errors.Is(err, nats.ErrConnectionClosed) || errors.Is(err, jetstream.ErrStreamNotFound)
}

// failure is the error for a message that the sink gives up, through no fault of its tuple.
func (s *publisher) failure(ctx context.Context, m *outgoing, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case s.failed != nil:
		return s.failed
	case errors.Is(err, nats.ErrConnectionClosed) && s.Conn.LastError() != nil:
		return bolt.Permanent(s.rejected(m, fmt.Errorf("%w (its last error: %v)", err, s.Conn.LastError())))
	case errors.Is(err, jetstream.ErrStreamNotFound), errors.Is(err, errRival): // the next incarnation finds out
		return bolt.Outage(fmt.Errorf("jetstream: stream %s: %w", s.Stream, err))
	case errors.Is(err, ErrUnsure):
		return bolt.Permanent(fmt.Errorf("stream %s: tuple %v: %w", s.Stream, m.id, err))
	case hopeless(err):
		return bolt.Permanent(s.rejected(m, err))
	}
	err = s.rejected(m, fmt.Errorf("given up after %v: %w", s.Timeout, s.forbidden(err, m.Subject)))
	return bolt.Outage(failure.Declare(err, "jetstream: stream "+s.Stream+" does not take"))
}

// forbidden adds to an error that the connection may not publish to a subject, if that is so.
func (s *publisher) forbidden(err error, subject string) error {
	if denies(s.Conn.LastError(), subject) {
		return fmt.Errorf("%w: the server has refused subject %s: permit the user to publish to it", err, subject)
	}
	return err
}

func (s *publisher) rejected(m *outgoing, err error) error {
	return &RejectedError{Stream: s.Stream, Subject: m.Subject, ID: fmt.Sprintf("tuple %v", m.id), Err: err}
}
