package jetstream

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// This file keeps a damaged disk of the server from hiding messages.
//
// A server passes over a message whose checksum is wrong, and none of its figures changes: the stream has no hole, and
// reports no loss. To a consumer with filters that is a message of another subject. Its count of pending messages is no
// proof either, since the server makes that partly by reading. So a backlog is read without filters, where each
// sequence number is accounted for, and the server selects only among messages that it has just stored.

// mayHideDamage reports whether filters on the server could hide a damaged message that the source must not miss.
func (r *reader) mayHideDamage(info *jetstream.StreamInfo) bool {
	return !r.gaps && info.Config.Storage == jetstream.FileStorage
}

// keepUp notes how far a consumer is behind. One that has read its backlog makes way for one with filters.
func (c *consumer) keepUp(ctx context.Context) error {
	if c.seen < c.goal {
		return nil
	}
	c.current = c.goalAt
	c.goal, c.goalAt = c.newest.Load(), c.looked
	if !c.backlog || c.ended() || time.Since(c.current) >= ample/2 {
		return nil
	}
	if c.seen >= c.next {
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	c.caughtUp = time.Since(c.current) < ample/2 // the task may have taken its time
	return errOther
}

// missing returns the MissingError for messages that the leader does not find. If it has removed none of them, they
// are damaged on its disk. Then another replica may have them, and the next consumers are drawn by lot.
func (c *consumer) missing(ctx context.Context, from, to uint64) error {
	missing := &MissingError{Stream: c.stream, From: from, To: to}
	info, err := c.leader.info(ctx)
	if err == nil && replicated(info) && info.State.NumDeleted == 0 && info.State.FirstSeq <= from {
		return doubt{missing, 2 * awayAfter}
	}
	switch {
	case err != nil:
	case info.Config.AllowMsgSchedules:
		return fmt.Errorf("the stream allows schedules, and one that was replaced or removed by hand looks like a "+
			"lost message: %w", missing)
	case info.Config.AllowRollup:
		return fmt.Errorf("the stream allows rollups, which remove earlier messages: %w", missing)
	}
	return missing
}

// checkHoles returns a MissingError if the holes that the stream had when the source began are the work of a damaged
// disk. Other such holes are messages that somebody has deleted, and no loss.
func (r *reader) checkHoles(ctx context.Context, info *jetstream.StreamInfo) error {
	if r.gaps || !r.rules.RefusesRisks() || r.passed == r.span.holes || !r.leader.canListHoles(&info.State) {
		return nil
	}
	loss, err := r.leader.Lost(ctx)
	passed := len(loss.Msgs) > 0 && slices.Max(loss.Msgs) < r.next
	if err != nil || loss.Bytes == 0 || passed {
		return err
	}
	return fmt.Errorf("the server has dropped %d bytes that it could not read from its disk: %w",
		loss.Bytes, &MissingError{Stream: r.stream, From: r.next, To: r.span.base})
}
