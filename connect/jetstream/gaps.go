package jetstream

import (
	"context"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// This file accounts for the sequence numbers that a consumer does not deliver.
//
// Without filters each of them is a message that is gone. With filters it may also be a message of another subject, and
// the server does not say which. That is proved afterwards: the store from which the consumer reads still has every
// message from that number on. Where this proof cannot succeed, the reader is sent all subjects and selects by itself.
// It also is while it has a backlog: see damage.go.

// ample is how long a stream must keep messages for the proof. It comes seconds after them.
const ample = time.Minute

// Limits that no burst of other subjects exhausts within those seconds, however quiet the stream has been.
const (
	ampleMessages = 1_000_000
	ampleBytes    = 1 << 30
)

// filterable reports whether the server may apply the source's subjects.
func (r *reader) filterable(info *jetstream.StreamInfo) bool {
	c, state := info.Config, info.State
	switch {
	case len(r.subjects) == 0 || overlapping(r.subjects): // it refuses such filters
		return false
	case len(r.subjects) > 1 && before215(info): // a purge of one subject moves the consumer past messages of the others
		return false
	case r.gaps:
		return true
	case state.NumDeleted > 0 || r.purges, c.AllowMsgTTL || c.AllowRollup, c.MaxAge > 0 && c.MaxAge < 2*ample:
		return false
	case rolls(info) && r.next <= state.FirstSeq+state.Msgs/10: // the front would pass it before the proof
		return false
	case !pushesOut(&c):
		return true
	case c.MaxMsgs > 0 && c.MaxMsgs < ampleMessages || c.MaxBytes > 0 && c.MaxBytes < ampleBytes:
		return false
	}
	return state.Msgs > 0 && info.TimeStamp.Sub(state.FirstTime) >= ample
}

// overlapping reports whether two of the filters select the same subject.
func overlapping(filters []string) bool {
	for i, filter := range filters {
		if slices.ContainsFunc(filters[:i], func(other string) bool { return meets(filter, other, true) }) {
			return true
		}
	}
	return false
}

// jump moves on over sequence numbers that are not delivered, up to and including to.
func (c *consumer) jump(ctx context.Context, to uint64) error {
	if len(c.filters) == 0 {
		return c.lacks(ctx, to)
	}
	if c.onDisk && time.Since(c.current) >= ample {
		return errOther // it has fallen behind, and the next one begins with a backlog
	}
	c.suspect(c.seen + 1)
	c.seen = to
	return nil
}

// suspect leaves the sequence numbers from one on to explain.
func (c *consumer) suspect(from uint64) {
	if c.unexplained == 0 && !c.gaps {
		c.unexplained = from
	}
}

// lacks moves on over sequence numbers that have no message, up to and including to. That is a MissingError unless they are
// among the holes that the stream had at first, or were schedules.
func (c *consumer) lacks(ctx context.Context, to uint64) error {
	if err := c.overtaken(ctx, to); err != nil {
		return err
	}
	from, last := c.seen+1, to
	if c.ends {
		last = min(to, c.span.end)
	}
	if from <= last {
		var old uint64
		if from <= c.span.base {
			old = min(last, c.span.base) - from + 1
		}
		excused, err := c.wereSchedules(ctx, from, last, last-from+1-min(old, c.span.holes-c.holes))
		switch {
		case err != nil:
			return err
		case c.gaps, excused:
			c.holes = min(c.holes+old, c.span.holes)
		case c.holes+old > c.span.holes:
			return c.lost(ctx, from, last, c.holes > 0)
		case last > c.span.base && !c.sparse:
			return c.lost(ctx, from, last, false)
		default:
			c.holes += old
			if last > c.span.base {
				c.suspect(from + old)
			}
		}
	}
	c.seen = to
	return nil
}

// overtaken lets the reading begin behind a gap that the front of the stream has passed, if nothing has been handed over. The
// oldest message of a stream that rolls is about to go whenever a source begins, so no source could promise to read it.
// Messages that came after the source began are not given up.
func (c *consumer) overtaken(ctx context.Context, to uint64) error {
	if to = min(to, c.span.base); !c.unbound || to <= c.seen {
		return nil
	}
	info, err := c.leader.info(ctx)
	if err == nil && info.State.FirstSeq > to {
		c.seen, c.gathered, c.size = to, nil, 0
	}
	return err
}

// lost returns the MissingError, if the leader confirms it. If holes were passed before, the loss may be one of those.
func (c *consumer) lost(ctx context.Context, from, to uint64, earlier bool) error {
	m, err := c.leader.next(ctx, from, nil)
	switch {
	case err != nil:
		return err
	case m.seq != 0 && m.seq <= to:
		return errBehind
	case c.seen >= c.next: // what came before the loss is emitted
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	if earlier {
		from = c.span.start
	}
	return c.missing(ctx, from, to)
}

// explain proves that the sequence numbers that were left to it stand for messages of other subjects. Of a mirror with a filter it
// can only prove that they did not expire.
func (c *consumer) explain(ctx context.Context) error {
	if c.unexplained == 0 {
		return nil
	}
	info, err := c.leader.info(ctx)
	if err != nil {
		return err
	}
	first := info.State.FirstSeq
	switch filtered := len(c.filters) > 0; {
	case nanosOf(info.Created) != c.span.created:
		return errOther
	case filtered && (info.State.NumDeleted > 0 || first > c.unexplained || !onLeader(c.server, info)):
		return errOther // which begins at next again, and finds out what is gone
	case first > c.unexplained:
		return &MissingError{Stream: c.stream, From: c.unexplained, To: first - 1}
	}
	c.unexplained = 0
	return nil
}

// idle asks the leader what lies behind the last delivery, and moves on to the next message that the consumer is to deliver.
// Otherwise a loss at the stream's end would go unnoticed until more is written, and a position would stay behind with a quiet
// subject, long after the stream has rightly dropped the others' messages.
func (c *consumer) idle(ctx context.Context) error {
	info, err := c.leader.info(ctx)
	if err != nil {
		return err
	}
	c.reaches(info)
	if nanosOf(info.Created) != c.span.created {
		return errOther
	}
	to := info.State.LastSeq // before the question below: what comes in between is its answer
	var due stamp
	if to > c.seen {
		if due, err = c.leader.next(ctx, c.seen+1, c.filters); err != nil {
			return err
		}
		if due.seq != 0 {
			to = min(to, due.seq-1)
		}
	}
	if to > c.seen {
		if err := c.advance(ctx, info, to); err != nil {
			return err
		}
	}
	switch {
	case due.seq == 0:
		c.heard()
	case due.seq != c.awaited:
		c.awaited, c.awaitedAt = due.seq, time.Now()
	case time.Since(c.awaitedAt) >= unheard:
		return errBehind
	}
	if len(c.filters) == 0 && c.seen < c.next && time.Since(c.made) >= ample && c.filterable(info) {
		c.caughtUp = due.seq == 0
		return errOther
	}
	return nil
}

// advance is the jump of an idle consumer.
func (c *consumer) advance(ctx context.Context, info *jetstream.StreamInfo, to uint64) error {
	last, err := c.leader.last(ctx, info.State)
	if err != nil {
		return err
	}
	// A server that is closing its store finds no message. Then its consumers are gone too.
	ask, cancel := forQuestion(ctx)
	defer cancel()
	if _, err := c.leader.js.Consumer(ask, c.stream, c.name); err != nil {
		return err
	}
	if last.seq > c.span.witness.seq {
		c.span.witness = last
	}
	return c.jump(ctx, to)
}
