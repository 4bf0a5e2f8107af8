package jetstream

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/source/reading"
)

// A span is the part of a stream that is read, and what is known of that stream. It is part of each position.
type span struct {
	start, end uint64 // sequence numbers, both included; end matters only with Ends
	since      int64  // messages of an earlier time are left out

	// These tell the stream from another of the same name; see recognize.
	created int64
	witness stamp // the newest message that is known; none in a position of the first form

	// A hole is a sequence number without a message. Those that the stream had when the source began are no loss. They may be
	// millions, so only their number is kept: a hole stays one, and so more of them up to base prove a loss.
	counted bool // false in a position of the first form
	base    uint64
	holes   uint64 // from start to base

	// rolls means that start is the front of a stream whose limits remove messages all the time. It is not part of a position:
	// once there is one, start is binding.
	rolls bool
	// stray describes a filter that can select no message; "" if there is none. It is not part of a position either.
	stray string
}

// decide asks the stream where the reading begins and ends.
func (in *input) decide(ctx context.Context) (span, error) {
	leader := newStreamLeader(in.nc, in.domain, in.stream)
	info, err := leader.info(ctx)
	if err != nil {
		return span{}, err
	}
	if err := in.fit(info.Config); err != nil {
		return span{}, err
	}
	s := span{created: nanosOf(info.Created), start: max(info.State.FirstSeq, 1), since: nanosOf(in.since)}
	switch {
	case in.from > 0:
		s.start = in.from
	case !in.since.IsZero():
		if s.start, err = firstSince(ctx, leader, info, in.since); err != nil {
			return span{}, err
		}
	}
	if err := s.count(ctx, leader, info, s.start, info.State.LastSeq); err != nil {
		return span{}, err
	}
	if in.ends {
		s.end = s.base
	}
	s.rolls = in.from == 0 && !in.gaps && s.start == info.State.FirstSeq && rolls(info)
	if s.stray, err = in.strayFilter(ctx, leader, &info.Config); err != nil {
		return span{}, err
	}
	s.witness, err = leader.last(ctx, info.State)
	return s, err
}

// strayFilter describes the first filter that selects neither a subject of the stream nor a message that it has. The
// settings of a stream that copies others, or that renames subjects, do not tell which subjects it stores.
func (in *input) strayFilter(ctx context.Context, leader *streamLeader, c *jetstream.StreamConfig) (string, error) {
	if c.Mirror != nil || len(c.Sources) > 0 || c.SubjectTransform != nil {
		return "", nil
	}
	for _, filter := range in.subjects {
		if slices.ContainsFunc(c.Subjects, func(subject string) bool { return meets(filter, subject, true) }) {
			continue
		}
		m, err := leader.next(ctx, 1, []string{filter})
		if err != nil {
			return "", err
		}
		if m.seq == 0 {
			return fmt.Sprintf("filter %q can select none of the subjects %q of stream %s: correct Subjects, "+
				"or add the subject to the stream", filter, c.Subjects, in.stream), nil
		}
	}
	return "", nil
}

// rolls reports whether a stream has limits that remove its oldest messages, and has lost some.
func rolls(info *jetstream.StreamInfo) bool {
	return (info.Config.MaxAge > 0 || pushesOut(&info.Config)) && info.State.FirstSeq > max(info.Config.FirstSeq, 1)
}

// pushesOut reports whether new messages remove old ones when the stream is full.
func pushesOut(c *jetstream.StreamConfig) bool {
	return c.Discard == jetstream.DiscardOld && (c.MaxMsgs > 0 || c.MaxBytes > 0)
}

// fit refuses a stream that forgets messages by design, or from which Purge cannot remove any. One that only allows
// its publishers to remove some is fit: an unread message that goes is a MissingError.
func (in *input) fit(c jetstream.StreamConfig) error {
	switch {
	case c.Retention != jetstream.LimitsPolicy:
		return fmt.Errorf("%w: its retention is %s, so messages vanish when they have been read; want limits", ErrUnfit, c.Retention)
	case in.purges && (c.DenyPurge || c.Sealed):
		return fmt.Errorf("%w: it is sealed or has deny_purge, so nothing can be removed; leave out Purge", ErrUnfit)
	case in.gaps:
	case c.MaxMsgsPerSubject > 0 && !c.DiscardNewPerSubject:
		return fmt.Errorf("%w: max_msgs_per_subject is %d, so newer messages remove older ones; want no limit, or give the source AllowGaps", ErrUnfit, c.MaxMsgsPerSubject)
	}
	return nil
}

// firstSince finds the first message of a time or later. A consumer that begins there knows it; there is no
// question for just that which older servers answer. A replica that is behind names an earlier one, which span.since mends.
func firstSince(ctx context.Context, leader *streamLeader, info *jetstream.StreamInfo, t time.Time) (uint64, error) {
	t = time.Unix(0, nanosOf(t)).UTC()
	config := consumerFor(info)
	config.DeliverPolicy, config.OptStartTime = jetstream.DeliverByStartTimePolicy, &t
	made, err := leader.makeConsumer(ctx, config)
	if err != nil {
		return 0, err
	}
	leader.removeConsumer(made.Name)
	return made.Delivered.Stream + 1, nil
}

// listedHoles is the most holes whose numbers are asked for. A test lowers it.
var listedHoles = 1 << 20

// canListHoles reports whether the numbers of a stream's holes may be asked for.
func (l *streamLeader) canListHoles(state *jetstream.StreamState) bool {
	return state.NumDeleted <= listedHoles && l.ListsHoles(*state)
}

// count notes how many holes the stream has between two sequence numbers, both included. Where that is not known it notes
// none, so that the first one is an error.
func (s *span) count(ctx context.Context, leader *streamLeader, info *jetstream.StreamInfo, from, to uint64) (err error) {
	state := info.State
	var holes int
	switch {
	case state.NumDeleted == 0 || from < state.FirstSeq || from > to:
	case from == state.FirstSeq && to == state.LastSeq:
		holes = state.NumDeleted
	case leader.canListHoles(&state):
		ctx, cancel := context.WithTimeout(ctx, openTimeout)
		defer cancel()
		if info, err = leader.describe(ctx, map[string]bool{"deleted_details": true}); err != nil {
			return err
		}
		holes = len(slices.DeleteFunc(info.State.Deleted, func(seq uint64) bool { return seq < from || seq > to }))
	}
	s.counted, s.base, s.holes = true, to, uint64(holes)
	return nil
}

// staleFor is how long a server that has lost the lead, or is slow to store, may report fewer messages than a replica delivered.
const staleFor = 30 * time.Second

// recognize returns ErrChanged unless the stream is the one of the span, and has all that was read of it before next.
//
// The time of its making is no proof either way. Servers before 2.15 change it when a stream is edited between two restarts,
// and it stays when a store loses its end and is written anew. So the witness decides while the stream holds it.
func (s *span) recognize(ctx context.Context, leader *streamLeader, info *jetstream.StreamInfo, next uint64) error {
	kept, err := leader.at(ctx, s.witness.seq)
	if err != nil {
		return err
	}
	known := s.witness.seq
	if next > s.start {
		known = max(known, next-1)
	}
	changed := func(format string, args ...any) error {
		return failure.WithRemedy(fmt.Errorf("%w: %s", ErrChanged, fmt.Sprintf(format, args...)), reading.Restore)
	}
	state, created := info.State, nanosOf(info.Created)
	switch {
	case created != s.created && kept.seq == 0 && !s.resembles(info, known), created != s.created && kept.seq != 0 && kept != s.witness:
		return changed("stream %s was made on %v, and the one that was read before on %v",
			leader.Name, info.Created, time.Unix(0, s.created).UTC())
	case kept.seq != 0 && kept != s.witness:
		return changed("message %d of stream %s is another than before: its store went back", kept.seq, leader.Name)
	case state.LastSeq < known:
		err := changed("stream %s ends with message %d, and had %d before: its store went back",
			leader.Name, state.LastSeq, known)
		if replicated(info) {
			return doubt{err, staleFor}
		}
		return err
	}
	if s.witness.seq < known || s.witness.seq == 0 {
		if kept, err = leader.last(ctx, state); err != nil {
			return err
		}
		s.witness = kept
	}
	s.created = created
	return nil
}

// resembles judges a stream that has another time of making, and no longer holds the witness. Its messages up to known
// existed before.
func (s *span) resembles(info *jetstream.StreamInfo, known uint64) bool {
	state := info.State
	// A stream that was made anew has no message from before its making, unless it is a mirror.
	older := state.Msgs > 0 && state.FirstTime.Before(info.Created) && info.Config.Mirror == nil
	switch {
	case state.LastSeq < known:
		return false
	case state.Msgs > 0 && state.FirstSeq <= s.witness.seq:
		return nanosOf(state.FirstTime) <= s.witness.time
	case state.Msgs > 0 && state.FirstSeq <= known:
		return older
	}
	// It holds nothing that is known, as is usual with Purge.
	return older || s.witness.time != 0 && s.witness == stamp{state.LastSeq, nanosOf(state.LastTime)} ||
		before215(info) && info.Config.FirstSeq <= known
}
