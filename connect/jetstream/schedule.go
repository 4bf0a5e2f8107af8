package jetstream

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
)

// This file tells the holes that schedules leave from lost messages.
//
// A schedule is a message that tells the server to publish its data later. When it is due for the last time, or is
// cancelled, the stream stores a message that ends it, and removes it. An ending does not name the sequence number of
// its schedule. So the reader counts: each hole needs an ending of its own behind it.

// The headers of schedules.
const (
	scheduleHeader     = "Nats-Schedule"      // when a schedule is due
	schedulerHeader    = "Nats-Scheduler"     // the subject of the schedule that has caused a message
	scheduleNextHeader = "Nats-Schedule-Next" // when that is due again, or "purge"
)

// wasScheduled reports whether the server has published a message for a schedule. It removes the id of such a one.
func wasScheduled(h nats.Header) bool {
	return h.Get(schedulerHeader) != "" && h.Get(nats.MsgIdHdr) == ""
}

// spareSchedule keeps the position before a schedule that Purge would remove, perhaps before it is due.
func (c *consumer) spareSchedule(m *nats.Msg, seq uint64) error {
	if !c.cancels || m.Header.Get(scheduleHeader) == "" || !c.selects(m.Subject) {
		return nil
	}
	if c.ends && seq > c.span.end {
		return nil
	}
	return fmt.Errorf("%w: message %d of stream %s is a schedule, which Purge would cancel: leave out Purge, "+
		"or give Subjects that select no schedules", ErrUnfit, seq, c.stream)
}

// endings are the messages ahead of a consumer that have ended a schedule.
type endings struct {
	possible bool     // the stream allows schedules, and holes need an explanation
	unused   []uint64 // the sequence numbers of those that have explained no hole, in order
	searched uint64   // all up to this sequence number have been found
}

// searchBatch is how many headers are asked for at once.
const searchBatch = 512

// wereSchedules reports whether so many of the holes from one sequence number to another can have been schedules.
func (c *consumer) wereSchedules(ctx context.Context, from, to, holes uint64) (bool, error) {
	e := &c.endings
	if !e.possible || holes == 0 {
		return false, nil
	}
	m, err := c.leader.next(ctx, from, nil)
	if err != nil {
		return false, err
	}
	if m.seq != 0 && m.seq <= to {
		return false, errBehind
	}
	after := max(to, c.span.base) // the schedules of earlier endings were holes when the source began
	passed, _ := slices.BinarySearch(e.unused, after+1)
	e.unused, e.searched = e.unused[passed:], max(e.searched, after)
	if err := c.findEndings(ctx, holes); err != nil || uint64(len(e.unused)) < holes {
		return false, err
	}
	e.unused = e.unused[holes:]
	return true, nil
}

// findEndings reads headers until so many endings are unused, or the stream ends.
func (c *consumer) findEndings(ctx context.Context, want uint64) error {
	e := &c.endings
	if uint64(len(e.unused)) >= want {
		return nil
	}
	info, err := c.leader.info(ctx)
	if err != nil || e.searched >= info.State.LastSeq {
		return err
	}
	made, err := c.leader.headersFrom(ctx, info, e.searched+1, ">")
	if err != nil {
		return err
	}
	defer c.leader.removeConsumer(made.Name)
	most := min(searchBatch, cmp.Or(made.Config.MaxRequestBatch, searchBatch))
	var received, sent uint64
	note := func(about *nats.MsgMetadata, h nats.Header) {
		received++
		sent, e.searched = about.Sequence.Consumer, about.Sequence.Stream
		if h.Get(scheduleNextHeader) == "purge" {
			e.unused = append(e.unused, e.searched)
		}
	}
	for uint64(len(e.unused)) < want {
		got, err := c.leader.fetch(ctx, made.Name, most, note)
		switch {
		case err != nil || got == 0:
			return err
		case received != sent:
			return errHole
		}
	}
	return nil
}
