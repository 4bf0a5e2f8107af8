package natscluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
)

// A request without an answer is repeated: its receiver may be a leader that is paused or dead, and its successor has not
// received it. Or the answer takes long, so the pauses grow.
const (
	minReplyTimeout = 500 * time.Millisecond
	maxReplyTimeout = 4 * time.Second
)

// Request sends a request and returns its answer. Without an answer it sends again until ctx ends (then the error is
// cluster.ErrNoNimbus): a new leader may be on its way. So requests must be idempotent; the first answer counts. A refusal
// is a cluster.RequestError; one of CodeUnavailable is repeated too. If it gives up on a request that a nimbus may have
// received, the error is also cluster.ErrMayBeDone.
func Request[Answer any](ctx context.Context, nc *nats.Conn, subject string, question any) (answer Answer, err error) {
	return request[Answer](ctx, nc, nil, subject, question)
}

// UserHeader is the header of a request that holds the JWT of its user, for the name: the subject proves the key.
const UserHeader = "Askback-User"

// RuntimeHeader is the header of each request and answer that holds the cluster.Runtime of its sender.
const RuntimeHeader = "Askback-Runtime"

// RequestAs is Request for a user. It rejects the answer of a nimbus of another runtime.
func RequestAs[Answer any](ctx context.Context, nc *nats.Conn, u *User, subject string, question any) (Answer, error) {
	return request[Answer](ctx, nc, u, subject, question)
}

// OtherRuntime returns the refusal of a user's command if the runtimes of the command and of nimbus differ; else nil.
// One of them is the peer that has sent the header, the other is self.
func OtherRuntime(peer string, h nats.Header, self string) error {
	if why := cluster.Mismatch(peer, h.Get(RuntimeHeader), self); why != "" {
		return cluster.CodeConflict.Errorf("%s: use the same release of Askback for both", why)
	}
	return nil
}

// request implements Request, and RequestAs unless u is nil.
func request[Answer any](
	ctx context.Context, nc *nats.Conn, u *User, subject string, question any,
) (answer Answer, err error) {
	header := nats.Header{RuntimeHeader: {cluster.Runtime}}
	if u != nil && u.JWT() != "" {
		header.Set(UserHeader, u.JWT())
	}
	body, err := json.Marshal(question)
	if err != nil {
		return answer, fmt.Errorf("request %s: %w", subject, err)
	}
	inbox := nc.NewInbox()
	answers, err := nc.SubscribeSync(inbox)
	if err != nil {
		return answer, fmt.Errorf("request %s: %w", subject, err)
	}
	defer func() { _ = answers.Unsubscribe() }()
	var refused *cluster.RequestError // the last refusal, of a nimbus that may not answer any more: it has the reason
	open := 0                         // copies of which the outcome is not known
	timeout := minReplyTimeout
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, minReplyTimeout) {
		err = nc.PublishMsg(&nats.Msg{Subject: subject, Reply: inbox, Header: header, Data: body})
		if errors.Is(err, nats.ErrConnectionClosed) || errors.Is(err, nats.ErrMaxPayload) {
			return answer, fmt.Errorf("request %s: %w", subject, err)
		}
		next := time.Now().Add(pause)
		if err == nil {
			open++
			var reply *nats.Msg
			if reply, err = nextReply(ctx, nc, answers, timeout); errors.Is(err, context.DeadlineExceeded) {
				timeout = min(2*timeout, maxReplyTimeout)
			} else if errors.Is(err, nats.ErrNoResponders) {
				open--
			} else if err == nil {
				err = ReplyError(reply)
				if other := OtherRuntime("nimbus", reply.Header, "this command"); u != nil && other != nil {
					if err == nil { // that nimbus has not checked the request
						other = mayBeDone{other}
					}
					return answer, other
				}
				if err == nil {
					answer, err = ReadReply[Answer](reply)
					if err != nil {
						err = fmt.Errorf("request %s: %w", subject, err)
					}
					return answer, err
				}
				if errors.As(err, &refused) && refused.Code != cluster.CodeUnavailable {
					return answer, err
				}
				if *refused != *cluster.ErrOver {
					open = max(0, open-1) // several that cannot lead may refuse one copy
				}
			}
		}
		_ = retry.Sleep(ctx, time.Until(next))
		if ctx.Err() != nil {
			if err = fmt.Errorf("%w on %s: %w", cluster.ErrNoNimbus, subject, err); refused != nil {
				err = refused
			}
			if open > 0 {
				err = mayBeDone{err}
			}
			return answer, err
		}
	}
}

// nextReply is nextMessage, but it waits on while the request or its answer is still on a slow link,
// as a page of a savepoint may be. A second copy would only queue behind the first, as a ping does.
func nextReply(ctx context.Context, nc *nats.Conn, answers *nats.Subscription, patience time.Duration) (*nats.Msg, error) {
	reply, err := nextMessage(ctx, answers, patience)
	if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil || !nc.IsConnected() {
		return reply, err
	}
	ctx, cancel := context.WithTimeout(ctx, maxReplyTimeout)
	defer cancel()
	began := time.Now()
	if nc.FlushWithContext(ctx) != nil {
		return nil, err
	}
	return nextMessage(ctx, answers, min(time.Since(began), patience))
}

// A mayBeDone is an error that is cluster.ErrMayBeDone, too. Its text is the same: of a request that only reads there is no more to say.
type mayBeDone struct{ error }

func (e mayBeDone) Unwrap() []error { return []error{e.error, cluster.ErrMayBeDone} }

// Reply answers a request with a value, or refuses it if err is not nil: with CodeInternal, unless
// that is a cluster.RequestError. It sends nothing to a subject that is no ValidReply.
func Reply(nc *nats.Conn, to string, value any, err error) error {
	if !ValidReply(to) {
		return nil
	}
	m := nats.NewMsg(to)
	m.Header.Set(RuntimeHeader, cluster.Runtime)
	if err == nil {
		m.Data, err = json.Marshal(value)
	}
	if err == nil {
		err = Pack(m, nc.MaxPayload())
	}
	if err != nil {
		m.Data = nil
		refused := &cluster.RequestError{Code: cluster.CodeInternal, Text: err.Error()}
		_ = errors.As(err, &refused)
		m.Header.Set(micro.ErrorCodeHeader, string(refused.Code))
		m.Header.Set(micro.ErrorHeader, strings.NewReplacer("\r", " ", "\n", " ").Replace(refused.Text))
	}
	return nc.PublishMsg(m)
}

// ReadReply returns the value in an answer that is no error.
func ReadReply[Answer any](m *nats.Msg) (answer Answer, err error) {
	data, err := unpack(m)
	if err == nil {
		err = json.Unmarshal(data, &answer)
	}
	return answer, err
}

// ReplyError returns the *cluster.RequestError that an answer holds, or nil.
func ReplyError(m *nats.Msg) error {
	text := m.Header.Get(micro.ErrorHeader)
	if text == "" {
		return nil
	}
	return &cluster.RequestError{Code: cluster.ErrCode(m.Header.Get(micro.ErrorCodeHeader)), Text: text}
}
