package natssink

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/transport/natscheck"
)

const (
	// interval is the least time between two batches. A batch costs only a ping, and requesters wait.
	interval  = time.Millisecond
	warnEvery = time.Minute
)

// A link is the part of an output that uses the connection.
type link struct {
	conn       *nats.Conn
	replies    bool
	maxPayload int64 // as Claim has found it; 0 in a run without output
	warnedAt   time.Time
}

// Claim implements connect.Output. A subject has no position, and fences nobody.
func (l *link) Claim(context.Context) (string, error) {
	if !l.conn.IsConnected() {
		return "", l.failed(nats.ErrDisconnected)
	}
	l.maxPayload = l.conn.MaxPayload()
	return "", nil
}

// Commit implements connect.Output. It succeeds if the server has read all messages, and has refused none.
func (l *link) Commit(ctx context.Context, messages []*nats.Msg, _ string) error {
	reconnects := l.conn.Stats().Reconnects
	refusals := natscheck.WatchErrors(l.conn, refusesMessage)
	defer refusals.Close()
	for _, m := range messages {
		if m == nil {
			continue
		}
		// While it reconnects, the client would keep the message, and send it ahead of those that were lost.
		if !l.conn.IsConnected() {
			return l.failed(nats.ErrDisconnected)
		}
		if err := l.conn.PublishMsg(m); err != nil {
			return l.failed(err)
		}
	}
	if err := l.conn.FlushWithContext(ctx); err != nil { // the runtime has set a deadline
		return l.failed(err)
	}
	if err := natscheck.AwaitErrors(ctx, l.conn); err != nil { // before the checks below: a disconnect cuts it short
		return l.failed(err)
	}
	if !l.conn.IsConnected() || l.conn.Stats().Reconnects != reconnects {
		return l.failed(nats.ErrDisconnected)
	}
	refusal := refusals.Take()
	if refusal == nil {
		return nil
	}
	if l.replies {
		l.warn(ctx, refusal)
		return nil
	}
	return l.failed(natscheck.Denial(refusal))
}

func refusesMessage(err error) bool {
	return errors.Is(err, nats.ErrPermissionViolation) && strings.Contains(err.Error(), "Violation for Publish")
}

// warn tells of a refused answer.
func (l *link) warn(ctx context.Context, err error) {
	if time.Since(l.warnedAt) < warnEvery {
		return
	}
	l.warnedAt = time.Now()
	guest.Of(ctx).Warn("natssink: the server has refused an answer: unless it was repeated or late, "+
		"give the user allow_responses, or the permission to publish to reply subjects", "error", err)
}

// failed returns an error of the connection as an outage, unless the connection will never work again.
func (l *link) failed(err error) error {
	if !l.conn.IsClosed() {
		return bolt.Outage(fmt.Errorf("natssink: publish: %w", err))
	}
	const closed = "natssink: the connection is closed: it must outlive the topology, and reconnect " +
		"(nats.MaxReconnects(-1))"
	if cause := l.conn.LastError(); cause != nil {
		return bolt.Permanent(fmt.Errorf("%s; its last error: %w", closed, cause))
	}
	return bolt.Permanent(errors.New(closed))
}
