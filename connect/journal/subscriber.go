package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/tuple"
)

// A subscriber is the part of a receiver that keeps a subject subscribed, and tells of the times when it was not.
// The receiver's mu guards it.
type subscriber struct {
	*subscription
	of      *receiver
	group   string
	backlog *backlog
	denials *natscheck.ErrorWatch // of the subscription
	limits  *natscheck.ErrorWatch // of any subscription of the connection: the server does not say which

	sub        *nats.Subscription // nil while the server refuses it
	reconnects uint64             // of the connection, at heardAt
	heardAt    time.Time          // when a ping has last shown the subscription to work; zero: it never has
	renewed    bool               // sub was made since then

	toldLost uint64
	toldAt   time.Time
}

func newSubscriber(of *receiver, group string) *subscriber {
	s := &subscriber{subscription: of.subscription, of: of, group: group, backlog: newBacklog(of)}
	s.denials = natscheck.WatchErrors(s.conn, s.isDenial)
	s.limits = natscheck.WatchErrors(s.conn, isLimit)
	return s
}

// subscribe opens the journal and subscribes, unless that is done. It returns what keeps messages from the journal.
// The caller holds mu.
func (r *receiver) subscribe(ctx context.Context) error {
	if r.subscriber == nil {
		if err := r.open(ctx); err != nil {
			return err
		}
		group, err := r.queueGroup(ctx)
		if err != nil {
			return r.away(err)
		}
		r.subscriber = newSubscriber(r, group)
		r.stop = r.subscriber.close
	}
	s := r.subscriber
	unheard := s.keep(ctx)
	if err := s.checkLost(); err != nil {
		return bolt.Permanent(fmt.Errorf("journal: %s: %w", r.label(), err))
	}
	if s.conn.IsClosed() {
		return bolt.Permanent(fmt.Errorf("journal: %s: %w", r.label(), closedError(s.conn)))
	}
	if unheard != nil {
		return bolt.Outage(fmt.Errorf("journal: %s: its messages are not received: %w", r.label(), unheard))
	}
	if _, stalled := s.backlog.state(); stalled != nil {
		return bolt.Outage(fmt.Errorf("journal: %s: its messages wait in memory: %w", r.label(), stalled))
	}
	return nil
}

// queueGroup returns the group of all who write to this journal. The name of the stream would not do: two jobs of
// one name with a directory each would share the messages.
func (r *receiver) queueGroup(ctx context.Context) (string, error) {
	if r.subscription.queue != "" {
		return r.subscription.queue, nil
	}
	info, err := r.info(ctx)
	if err != nil {
		return "", err
	}
	journal := fmt.Append(nil, r.opt.Stream, info.Created.UnixNano())
	// A copy of a directory has the same journal by these marks. The server within a run has a new id at each start.
	if r.nc.Opts.InProcessServer != nil {
		journal = append(journal, r.nc.ConnectedServerId()...)
	}
	return fmt.Sprintf("askback-%016x", tuple.Hash(journal)), nil
}

func closedError(nc *nats.Conn) error {
	const closed = "the connection is closed: it must outlive the topology, and reconnect (nats.MaxReconnects(-1))"
	if cause := nc.LastError(); cause != nil {
		return fmt.Errorf("%s; its last error: %w", closed, cause)
	}
	return errors.New(closed)
}

// keep subscribes if need be, and returns why the subscription does not work.
func (s *subscriber) keep(ctx context.Context) error {
	if !s.conn.IsConnected() {
		return nats.ErrDisconnected
	}
	if s.sub == nil {
		if err := s.begin(); err != nil {
			return err
		}
	}
	if err := s.ping(ctx); err != nil {
		return err
	}
	if err := s.refusal(); err != nil { // also after a reconnect, or when the server has reloaded its permissions
		s.drop()
		return err
	}
	if s.heardAt.IsZero() {
		const text = "the source has subscribed to %s with the journal %s, and gets what is published from now on"
		s.of.notice(slog.LevelInfo, text, s.subject, s.of.opt.Stream)
	}
	s.tellGap()
	return nil
}

func (s *subscriber) begin() error {
	sub, err := s.conn.QueueSubscribe(s.subject, s.group, s.backlog.add)
	if err != nil {
		return err
	}
	s.sub, s.renewed = sub, true
	// The backlog never makes the client wait, and counts what it drops.
	return sub.SetPendingLimits(-1, -1)
}

// drop forgets a subscription that no server has.
func (s *subscriber) drop() {
	_ = s.sub.Unsubscribe() // it fails only if the connection is closed
	s.sub = nil
}

// ping returns when the server has answered, and its refusals have come. The client itself takes minutes to notice
// a connection that has fallen silent.
func (s *subscriber) ping(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if err := s.conn.FlushWithContext(ctx); err != nil {
		return fmt.Errorf("the server does not answer: %w", err)
	}
	return natscheck.AwaitErrors(ctx, s.conn)
}

// refusal returns the server's refusal of the subscription, if one has come since the last call.
func (s *subscriber) refusal() error {
	denial, limit := s.denials.Take(), s.limits.Take()
	if limit != nil && s.interrupted() { // only a subscription that was just made can be one too many
		return fmt.Errorf("%w: raise the server's max_subscriptions, and start the job again", limit)
	}
	return natscheck.Denial(denial)
}

// isDenial reports whether an error is about the subscription, and not about another one of its subject. When it
// reloads its permissions, a server may name no group.
func (s *subscriber) isDenial(err error) bool {
	_, rest, found := strings.Cut(err.Error(), "Subscription to "+strconv.Quote(s.subject))
	if group, named := strings.CutPrefix(rest, " using queue "); named {
		return strings.HasPrefix(group, strconv.Quote(s.group))
	}
	return found && rest != ""
}

func isLimit(err error) bool { return errors.Is(err, nats.ErrMaxSubscriptionsExceeded) }

// interrupted reports whether the subscription has ceased at some time since heardAt.
func (s *subscriber) interrupted() bool {
	return s.renewed || s.sub == nil || s.conn.Stats().Reconnects != s.reconnects || !s.conn.IsConnected()
}

// tellGap warns if the subscription was interrupted since the last call.
func (s *subscriber) tellGap() {
	now, reconnects := time.Now(), s.conn.Stats().Reconnects
	if s.interrupted() && !s.heardAt.IsZero() {
		const text = "the subscription to %s was interrupted between about %s and %s: " +
			"messages that were published then are lost, unless their publishers repeat them"
		s.of.notice(slog.LevelWarn, text, s.subject, s.heardAt.Format(time.RFC3339), now.Format(time.RFC3339))
	}
	s.heardAt, s.reconnects, s.renewed = now, reconnects, false
}

// checkLost returns an error once the backlog has dropped messages. Under AllowGaps it warns.
func (s *subscriber) checkLost() error {
	lost, stalled := s.backlog.state()
	if lost == 0 {
		return nil
	}
	if s.allowsGaps {
		if time.Since(s.toldAt) >= logEvery {
			s.tellLost()
		}
		return nil
	}
	if stalled == nil {
		stalled = errors.New("they came faster than it stores them")
	}
	return fmt.Errorf("%d messages are lost, because the journal could not take them: %w. "+
		"Raise MaxBytes or MaxPending in the source's Journal, or declare AllowGaps", lost, stalled)
}

func (s *subscriber) tellLost() {
	lost, _ := s.backlog.state()
	if lost == s.toldLost {
		return
	}
	s.toldLost, s.toldAt = lost, time.Now()
	const text = "%d messages of %s are lost so far, because the journal was full, away or too slow"
	s.of.notice(slog.LevelWarn, text, lost, s.subject)
}

// close unsubscribes, and stores the messages that have come.
func (s *subscriber) close() {
	defer s.denials.Close()
	defer s.limits.Close()
	if s.sub != nil && s.refusal() != nil {
		s.drop()
	}
	s.tellGap()
	timeout := s.of.opened.opt.Timeout
	if s.sub != nil && s.conn.IsConnected() {
		if err := drain(s.sub, timeout); err != nil {
			s.of.notice(slog.LevelWarn, "the last messages of %s may be lost: %v", s.subject, err)
		}
	} else if s.sub != nil {
		s.drop()
	}
	s.backlog.close(timeout)
	s.tellLost()
}

// assist is the listing of a task that does not read the journal. In a local run the task that reads it has
// subscribed for the process.
//
// Only that task knows the journal of a source that was renamed. So the others wait until it has written to theirs.
func (in *input) assist(ctx context.Context) error {
	if !in.task.Strategy.InCluster {
		return nil
	}
	r, err := in.attach(ctx, position{})
	if err != nil {
		return err
	}
	if r.stored.get() == 0 {
		info, err := r.info(ctx)
		if errors.Is(err, jetstream.ErrStreamNotFound) || err == nil && info.State.LastSeq == 0 {
			return nil
		}
		if err != nil {
			return r.away(err)
		}
	}
	return r.listen(ctx)
}

// othersEvery is how often the task that reads a journal looks for what other workers have written there.
const othersEvery = 20 * time.Millisecond

// awaitOthers is Wait for a journal that other workers write to.
func (r *reader) awaitOthers(ctx context.Context) error {
	soon, cancel := context.WithTimeout(ctx, othersEvery)
	defer cancel()
	if r.from.stored.reach(soon, r.at.Seq+1) == nil {
		return nil
	}
	_, err := r.from.info(ctx)
	return r.judge(r.from, err)
}
