package jetstream

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/transport/jsapi"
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
	return missing
}

// warnOfLoss tells, once, what the server has cut from its files. The source misses only the messages that it knows of:
// not those that were gone before it began, nor an end of the stream that it has never seen.
func (r *reader) warnOfLoss(ctx context.Context, info *jetstream.StreamInfo) {
	if r.checked || r.gaps || info.State.NumDeleted > listedHoles {
		return
	}
	loss, err := r.leader.Lost(ctx)
	r.checked = true // a warning is not worth waiting for again
	if err != nil || loss.Bytes == 0 || r.removedAnyway(loss, info) {
		return
	}
	cause := fmt.Errorf("the server of stream %s has dropped %d bytes that it could not read, "+
		"as after a power cut or damage to its disk: see its output", r.stream, loss.Bytes)
	r.warn("jetstream: the stream has lost messages", cause)
}

// removedAnyway reports whether the stream's limits or the source's purges explain a loss. A server that was killed
// reports the files as lost that it has removed in its last minutes.
func (r *reader) removedAnyway(loss jsapi.Loss, info *jetstream.StreamInfo) bool {
	if len(loss.Msgs) == 0 {
		return false
	}
	last := slices.Max(loss.Msgs)
	return rolls(info) && last < info.State.FirstSeq || r.purges && last < r.next
}
