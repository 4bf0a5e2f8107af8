package jetstream

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/transport/natscheck"
)

// A SinkConfig describes where messages go. It is validated when the topology is built, and when a task begins.
type SinkConfig struct {
	// Conn is the caller's connection: it outlives the topology, and reconnects (nats.MaxReconnects(-1)). Required.
	Conn *nats.Conn
	// Stream takes the messages. It must exist. Required.
	Stream string
	// Subject is that of each message that names none itself.
	Subject string
	// InFlight is how many messages may be without an acknowledgement. Default 512. With 1 all messages of a task
	// keep their order, whatever their subjects are.
	InFlight int
	// Timeout is how long the sink goes without any acknowledgement, trying again, until the task gives up and begins
	// again. The task does nothing else meanwhile. Default 10 s.
	Timeout time.Duration
	// Window is the shortest duplicate window that the stream may have. Half of the stream's window is the time that a
	// message may be on its way, and that a recovery may take where the stream cannot be read back. Default 2 min,
	// which is JetStream's default too.
	Window time.Duration
	// AtLeastOnce publishes one message at a time, with no id but its own. The strategies barrier,
	// acker and none need it. Under ack the sink adds no id in any case.
	AtLeastOnce bool
	// Domain is the JetStream domain of the stream. Default: that of the server to which Conn leads. For a stream
	// of another account it is the NAME under which that account's API is imported as $JS.NAME.API.>.
	Domain string
	// RiskDuplicates accepts a stream that the sink cannot read back: a work queue, one with interest retention, or
	// one for which the user lacks STREAM.MSG.GET. It also publishes where the sink would fail with ErrUnsure. Only the
	// duplicate window then keeps a message from being stored twice, and a second job may go unnoticed.
	RiskDuplicates bool
	// Unordered accepts that an outage reorders the messages of a subject. It is faster on a stream that is replicated
	// or has other busy publishers. It has no effect on a stream with max_msgs_per_subject, or from the first
	// Nats-Rollup on, since the wrong message would stay there for good.
	Unordered bool
}

// normalize applies the defaults and validates.
func (c *SinkConfig) normalize() error {
	c.InFlight = cmp.Or(c.InFlight, 512)
	if c.AtLeastOnce {
		c.InFlight = 1
	}
	c.Timeout = cmp.Or(c.Timeout, 10*time.Second)
	c.Window = cmp.Or(c.Window, 2*time.Minute)
	switch {
	case c.Conn == nil:
		return errors.New("jetstream: SinkConfig.Conn is missing: give it a connection of nats.Connect")
	case c.Stream == "" || strings.ContainsAny(c.Stream, " .*>/\\\t\r\n"):
		return fmt.Errorf("jetstream: SinkConfig.Stream: %.80q is not the name of a stream", c.Stream)
	case c.Domain != "" && !natscheck.ValidDomain(c.Domain):
		return fmt.Errorf("jetstream: SinkConfig.Domain: %.80q is not the name of a domain", c.Domain)
	case c.Subject != "" && checkSubject(c.Subject) != nil:
		return fmt.Errorf("jetstream: stream %s: SinkConfig.Subject: nothing can be published to %.80q: %w", c.Stream, c.Subject, checkSubject(c.Subject))
	case c.InFlight < 0 || c.Timeout < 0 || c.Window < 0:
		return fmt.Errorf("jetstream: stream %s: InFlight %d, Timeout %v, Window %v: none may be negative", c.Stream, c.InFlight, c.Timeout, c.Window)
	}
	return nil
}

// verify refuses settings that cannot work, and a strategy that needs AtLeastOnce.
func (c SinkConfig) verify(s bolt.Strategy) error {
	if err := c.normalize(); err != nil {
		return err
	}
	if !s.Snapshots && !c.AtLeastOnce {
		return fmt.Errorf("jetstream: stream %s: under strategy %q a restarted task begins again with the first message id, so the stream would drop its messages: "+
			"set SinkConfig.AtLeastOnce, or choose another strategy", c.Stream, s.Name)
	}
	if s.RollsBack && !c.AtLeastOnce {
		return fmt.Errorf("jetstream: stream %s: a message cannot be held back until a checkpoint, so after a failure under strategy %q one that was published may be there twice: "+
			"set SinkConfig.AtLeastOnce if that is right, or choose strategy backtrack", c.Stream, s.Name)
	}
	return nil
}

// fits refuses a stream that would refuse, double or never acknowledge messages.
func (c *SinkConfig) fits(has *jetstream.StreamConfig) error {
	switch {
	case has.Mirror != nil:
		return fmt.Errorf("%w: it is a mirror of stream %s, and takes no other messages: publish to that one", ErrUnfit, has.Mirror.Name)
	case has.Sealed:
		return fmt.Errorf("%w: it is sealed: publish to another stream", ErrUnfit)
	case has.NoAck:
		return fmt.Errorf("%w: it acknowledges nothing: unset no_ack", ErrUnfit)
	case has.AllowMsgCounter:
		return fmt.Errorf("%w: it holds counters (allow_msg_counter): publish to another stream", ErrUnfit)
	case has.Duplicates < c.Window && !c.AtLeastOnce:
		return fmt.Errorf("%w: its duplicate window is %v: raise it (duplicate_window) to %v, or lower SinkConfig.Window", ErrUnfit, has.Duplicates, c.Window)
	}
	return nil
}
