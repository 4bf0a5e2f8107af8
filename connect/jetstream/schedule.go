package jetstream

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// This file tells the holes that schedules leave from lost messages.
//
// A schedule is a message that tells the server to publish its data later. When it is due for the last time, or is
// cancelled, the stream stores a message that ends it, and removes it. An ending does not name the sequence number of
// its schedule. So the reader counts: each hole needs an ending of its own behind it. That ending
// may be of a schedule that the source has passed, so it excuses no hole that a limit of the stream can have made.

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
	possible bool    // the stream allows schedules, and holes need an explanation
	unused   []stamp // those that have explained no hole, in order
	searched uint64  // all up to this sequence number have been found
}

// after returns the unused endings that are later than a time.
func (e *endings) after(nanos int64) []stamp {
	first := sort.Search(len(e.unused), func(i int) bool { return e.unused[i].time > nanos })
	return e.unused[first:]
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
	info, err := c.leader.info(ctx)
	if err != nil {
		return false, err
	}
	if info.State.FirstSeq > from && pushesOut(&info.Config) && nearlyFull(info) {
		return false, nil
	}
	expired, err := c.mayHaveExpired(ctx, info, from)
	if err != nil || expired && info.Config.AllowMsgTTL { // there a schedule can outlive max_age
		return false, err
	}
	var since int64 // only later endings count
	if expired {
		// By then max_age has removed all that the source has passed, so no schedule of it can end later.
		since = nanosOf(time.Unix(0, c.span.witness.time).Add(info.Config.MaxAge))
	}
	after := max(to, c.span.base) // the schedules of earlier endings were holes when the source began
	passed := sort.Search(len(e.unused), func(i int) bool { return e.unused[i].seq > after })
	e.unused, e.searched = e.unused[passed:], max(e.searched, after)
	if err := c.findEndings(ctx, info, since, holes); err != nil || uint64(len(e.after(since))) < holes {
		return false, err
	}
	first := len(e.unused) - len(e.after(since))
	e.unused = slices.Delete(e.unused, first, first+int(holes))
	return true, nil
}

// nearlyFull reports whether a stream can have removed its oldest messages to make room. It stays a little below its
// limit when a schedule has ended.
func nearlyFull(info *jetstream.StreamInfo) bool {
	c, messages, bytes := &info.Config, int64(info.State.Msgs), int64(info.State.Bytes)
	return c.MaxMsgs > 0 && messages+1 >= c.MaxMsgs-c.MaxMsgs/10 || c.MaxBytes > 0 && bytes >= c.MaxBytes-c.MaxBytes/10
}

// mayHaveExpired reports whether max_age can have removed the message with a sequence number.
func (c *consumer) mayHaveExpired(ctx context.Context, info *jetstream.StreamInfo, seq uint64) (bool, error) {
	inOrder := !info.Config.AllowMsgTTL // else a message that never expires can stay at the front
	if info.Config.MaxAge == 0 || inOrder && info.State.FirstSeq <= seq {
		return false, nil
	}
	previous, err := c.leader.at(ctx, seq-1)
	earliest := max(previous.time, c.span.created) // the message is no older
	if c.span.witness.seq < seq {
		earliest = max(earliest, c.span.witness.time)
	}
	return !info.TimeStamp.Before(time.Unix(0, earliest).Add(info.Config.MaxAge)), err
}

// findEndings reads headers until so many endings after a time are unused, or the stream ends.
func (c *consumer) findEndings(ctx context.Context, info *jetstream.StreamInfo, since int64, want uint64) error {
	e := &c.endings
	if uint64(len(e.after(since))) >= want || e.searched >= info.State.LastSeq {
		return nil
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
			e.unused = append(e.unused, stamp{e.searched, nanosOf(about.Timestamp)})
		}
	}
	for uint64(len(e.after(since))) < want {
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
