package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// ErrUnsure occurs when a sink may have published a tuple before, cannot read that part of the stream
// back, and cannot count on the duplicate window either. See SinkConfig.RiskDuplicates.
var ErrUnsure = errors.New("jetstream: the message may have been published before")

// errRival occurs when messages have come and gone while the stream's only publisher was silent. They
// may be its successor's. The task's log knows whether there is one.
var errRival = errors.New("somebody else has published messages that cannot be read back: the task begins again, to make sure that it was not replaced")

// now returns the server's time.
func (s *publisher) now() instant { return instant(time.Now().UnixNano()) + s.ahead }

// remembers reports whether the stream will drop a message that is sent now, if it has taken the same
// one after some instant. The other half of its window is for the message's way.
func (s *publisher) remembers(since instant) bool { return s.now()-since < instant(s.window/2) }

// describe asks the stream's leader for its settings and its state.
func (s *publisher) describe(ctx context.Context) (*jetstream.StreamInfo, error) {
	if !s.Conn.IsConnected() && !s.Conn.IsClosed() {
		return nil, errAway
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	asked := time.Now()
	answer, err := s.leader.ask(ctx, struct{}{})
	if err != nil {
		return nil, err
	}
	info := &answer.StreamInfo
	s.domain = answer.Domain
	if info.TimeStamp.IsZero() {
		info.TimeStamp = asked
	}
	s.ahead, s.window, s.maxSize = instant(info.TimeStamp.UnixNano()-asked.UnixNano()), info.Config.Duplicates, int(info.Config.MaxMsgSize)
	s.blockLength, s.keepsLast = blockOf(&info.State), info.Config.MaxMsgsPerSubject > 0
	s.chain.allowed, s.chain.room = !replicated(info), int(s.Conn.MaxPayload())
	if s.maxSize > 0 {
		s.chain.room = min(s.chain.room, s.maxSize)
	}
	return info, s.checkSettings(&info.Config)
}

// memoryOf names the memory in which a stream keeps the ids of its duplicate window: the life of
// the server, or in a cluster the term of the leader.
func (s *publisher) memoryOf(info *jetstream.StreamInfo) string {
	if c := info.Cluster; c != nil && c.Name != "" {
		if c.LeaderSince == nil {
			return c.Leader
		}
		return fmt.Sprint(c.Leader, " ", c.LeaderSince.UnixNano())
	}
	return s.Conn.ConnectedServerId()
}

// admit reports whether a message is to be sent: its tuple is not in the stream. It reads the stream
// back if it must.
func (s *publisher) admit(ctx context.Context, m *outgoing) (send bool, err error) {
	if s.unproven {
		if err := s.comeFirst(ctx, m); err != nil {
			return false, err
		}
	}
	l := s.ledger
	due := func() bool {
		return l.stale || !s.remembers(l.Sure) || s.unmarked.lacks(m.id.Channel) ||
			(len(l.Unanswered) > 0 || l.doubted(m.id) != 0) && s.Conn.ConnectedServerId() != s.server
	}
	if !l.Stored.Contains(m.id) && due() {
		if err := s.settle(ctx, 0); err != nil { // acknowledgements may spare the reading
			return false, err
		}
		if due() {
			if err := s.patiently(ctx, func(ctx context.Context, info *jetstream.StreamInfo) error { return s.lookFor(ctx, info, m) }); err != nil {
				return false, s.failure(ctx, m, err)
			}
		}
	}
	if s.failed != nil {
		return false, s.failed
	}
	if l.Stored.Contains(m.id) || s.unmarked.has(m) {
		return false, nil
	}
	if err := s.vouch(m); err != nil {
		return false, s.failure(ctx, m, err)
	}
	return !s.wasDropped(ctx, m), nil
}

// vouch returns ErrUnsure if the stream might take a message for the second time.
func (s *publisher) vouch(m *outgoing) error {
	since := s.ledger.doubted(m.id)
	if since == 0 || s.remembers(since) || s.RiskDuplicates {
		return nil
	}
	why, remedy := "messages that may be this task's have been removed from the stream",
		"To prevent this, let the stream keep its messages (retention limits), or raise its duplicate_window to twice the longest outage"
	if s.denied {
		why, remedy = "the stream cannot be read back", "Or permit publishing to "+s.getSubject()+", and resume"
	}
	return fmt.Errorf("%w: %s, and its duplicate window (%v) may have forgotten them. "+
		"Resume with SinkConfig.RiskDuplicates, which may publish them again. %s", ErrUnsure, why, s.window, remedy)
}

// lookFor reads back what must be known before a message is sent.
func (s *publisher) lookFor(ctx context.Context, info *jetstream.StreamInfo, m *outgoing) error {
	if s.unmarked.lacks(m.id.Channel) {
		if err := s.findUnmarked(ctx, info, m); err != nil {
			return err
		}
	}
	// A task that was only idle, or paused, need not read what others have published meanwhile,
	// unless its successor is among them. That one has given the tuple the same subject.
	if l := s.ledger; l.Shared && !l.stale && len(l.Unanswered) == 0 && l.doubted(m.id) == 0 &&
		info.State.LastSeq > l.Seen && info.Config.SubjectTransform == nil && !s.denied && utf8.ValidString(m.Subject) { // a request is JSON
		err := s.forward(ctx, m.Subject, l.Seen, info.State.LastSeq, func(found []sighting, _ uint64, _ msgid.Ranges) {
			l.stale = s.note(found) > 0 || l.stale
		})
		if !s.denied && (err != nil || !l.stale) {
			return err
		}
	}
	return s.readBack(ctx, info)
}

// look reads the stream back.
func (s *publisher) look(ctx context.Context) error {
	info, err := s.describe(ctx)
	if err != nil {
		return err
	}
	return s.readBack(ctx, info)
}

// readBack reads from where the ledger ends to the stream's end. After an error it goes on where it was.
func (s *publisher) readBack(ctx context.Context, info *jetstream.StreamInfo) error {
	l, state, server := s.ledger, &info.State, s.Conn.ConnectedServerId()
	if !l.Placed {
		if err := s.place(ctx, info); err != nil {
			return err
		}
	}
	if l.Blind {
		l.Replays = earlier(l.Replays, l.Sure)
	}
	if l.stale {
		s.checkEnd(info, l.Last)
	}
	// The time of creation alone proves nothing: some servers give that of their last start.
	if state.LastSeq < l.Seen || instantOf(info.Created) > l.Sure && state.FirstSeq <= l.Seen && state.FirstTime.After(info.Created) {
		l.Start, l.Seen, l.known = 0, 0, nil // it was made anew, or has gone back
		l.Sure = max(l.Sure, instantOf(info.Created))
		if !l.Blind {
			l.Seen = state.FirstSeq - min(state.FirstSeq, 1)
		}
	}
	if err := s.reread(ctx); err != nil {
		return err
	}
	// After a short failure the window does, and is much faster.
	lossy, memory := l.lossy(state), s.memoryOf(info)
	if !l.stale && s.remembers(l.Sure) && (l.Server == memory || !lossy) {
		l.Server, s.server = memory, server
		return nil
	}
	// What lies above the end that another task has found is no older than that, and may be that task's.
	if end := s.run.firstEnd(info); end.seq == l.Seen {
		l.Sure = max(l.Sure, end.at)
	}
	silent, hidden := !l.Shared && !l.stale && !s.remembers(max(l.Sure, s.adopted)), false
	err := s.forward(ctx, ">", l.Seen, state.LastSeq, func(found []sighting, last uint64, holes msgid.Ranges) {
		l.Shared = s.note(found) < len(found) || l.Shared
		hidden = l.read(last, holes, false) || hidden
		lossy = lossy || !holes.Empty()
	})
	if err != nil {
		return err
	}
	hidden = l.read(state.LastSeq, between(l.Seen, state.LastSeq), true) || hidden // nothing, if reading is permitted
	l.readAll(instantOf(info.TimeStamp), memory, lossy)
	if s.server = server; silent && hidden && !s.RiskDuplicates {
		l.Shared = true
		return errRival
	}
	return nil
}

// unlessDenied returns an error of reading, but only notes that it is not permitted. From then on
// the stream looks empty, and a sink that must read it back has failed.
func (s *publisher) unlessDenied(err error) error {
	if s.denied = errors.Is(err, errDenied); !s.denied {
		return err
	}
	if s.mustReadBack() {
		s.failIfUnfit(s.unreadable())
	}
	return nil
}

// reread reads what an earlier incarnation was not permitted to.
func (s *publisher) reread(ctx context.Context) error {
	l := s.ledger
	d := l.Doubt
	if d == nil || !d.Denied {
		return nil
	}
	for _, r := range slices.Clone(d.Holes) {
		err := s.forward(ctx, ">", uint64(r.First-1), uint64(r.Last), func(found []sighting, _ uint64, _ msgid.Ranges) {
			s.note(found)
			for _, m := range found {
				l.explain(msgid.Range{First: msgid.Seq(m.seq), Last: msgid.Seq(m.seq)})
			}
		})
		if err != nil {
			return err
		}
	}
	d.Denied = s.denied
	return nil
}

// note enters the task's own messages in the ledger, and returns how many they are.
func (s *publisher) note(found []sighting) (own int) {
	s.compare(found)
	for _, m := range found {
		if s.precedes(m) {
			s.failed = s.Replaced("stream " + s.Stream)
		}
		if mark, ok := markOf(m.header); ok && mark.signature == s.signature {
			if id, err := msgid.ParseID(mark.id); err == nil {
				s.ledger.found(id)
				own++
			}
		}
	}
	return own
}

// skipsNothing is the setting with which a sink goes on whose tuples are not those in the stream.
const skipsNothing = "AtLeastOnce"

// compare has the checksums of the task's own messages compared with those of its tuples.
func (s *publisher) compare(found []sighting) {
	var sums sink.Sums
	for _, m := range found {
		mark, ok := markOf(m.header)
		id, err := msgid.ParseID(mark.id)
		if !ok || err != nil || !mark.summed || mark.signature != s.signature {
			continue
		}
		k := gather.Check{Last: id, Sum: mark.sum}
		if s.failed == nil && s.recent.Contradicts(k) {
			s.failed = s.Diverged(id, skipsNothing)
		}
		sums.Note(k)
		s.ledger.Sums.Note(k)
	}
	s.failed = cmp.Or(s.failed, s.Expect(sums, skipsNothing))
}

// clockSlack is how far the clocks of two workers may differ.
const clockSlack = instant(time.Minute)

// place finds where the run began, for a task that was restarted before its first snapshot. Going
// back from the end, the first of these tells: a message of its own, one of an earlier run, one that
// is older than the run.
func (s *publisher) place(ctx context.Context, info *jetstream.StreamInfo) (err error) {
	l := s.ledger
	if s.unmarked != nil { // findUnmarked does the search
		l.Placed, l.Seen, l.Sure = true, info.State.LastSeq, instantOf(info.TimeStamp)
		return nil
	}
	began := max(instantOf(stored.RunBegan(l.Run))+s.ahead, longAgo)
	if began > s.now()+clockSlack {
		began = longAgo
	}
	var start sighting
	if instantOf(info.State.LastTime) < began-clockSlack && !info.State.LastTime.IsZero() {
		start.seq = info.State.LastSeq
	} else if start, err = s.backward(ctx, &info.State, func(m sighting) bool {
		mark, _ := markOf(m.header)
		id, made := s.tupleOf(m.header)
		return m.at < began-clockSlack || mark.signature == s.signature || made && id.Channel.Target == s.task.Alias
	}); err != nil {
		return err
	}
	if mark, _ := markOf(start.header); mark.signature == s.signature {
		start = sighting{seq: mark.start}
	}
	l.Placed, l.Start, l.Seen, l.Sure = true, start.seq, start.seq, max(began, start.at)
	return nil
}

// tupleOf returns the tuple that a message's Nats-Msg-Id names, if a sink of this topology has made that.
func (s *publisher) tupleOf(h nats.Header) (id msgid.ID, ok bool) {
	topology, rest, _ := strings.Cut(h.Get(jetstream.MsgIDHeader), "/")
	text, _, ok := strings.Cut(rest, "/")
	if !ok || topology != s.task.Topology {
		return id, false
	}
	id, err := msgid.ParseID(text)
	return id, err == nil
}

// unmarked are the messages that release 0.1 has published after its last snapshot. They have no
// mark, and the snapshot does not say where they begin. Nil: there are none.
type unmarked struct {
	searched map[msgid.Channel]bool
	ids      map[uint64]bool // hashes of their Nats-Msg-Id
	ends     *msgid.Set      // see findEnds
}

// lacks reports whether a channel's messages are yet to be searched for.
func (u *unmarked) lacks(c msgid.Channel) bool { return u != nil && !u.searched[c] }

func (u *unmarked) has(m *outgoing) bool { return u != nil && u.ids[hashOfID(m.Header)] }

func hashOfID(h nats.Header) uint64 { return tuple.Hash([]byte(h.Get(jetstream.MsgIDHeader))) }

// findUnmarked searches for the messages of a channel, given that of its first tuple after the
// snapshot. They follow that of an earlier tuple; where that cannot be told, they begin with this one.
func (s *publisher) findUnmarked(ctx context.Context, info *jetstream.StreamInfo, first *outgoing) error {
	channel, last := first.id.Channel, info.State.LastSeq
	numbered := !first.given && first.id.Seq > 1
	var holes msgid.Ranges
	anchor, err := s.backward(ctx, &info.State, func(m sighting) bool {
		if id, made := s.tupleOf(m.header); numbered {
			return made && id.Channel == channel && id.Seq < first.id.Seq
		}
		return hashOfID(m.header) == hashOfID(first.Header)
	})
	if err != nil {
		return err
	}
	err = s.forward(ctx, ">", anchor.seq-min(anchor.seq, 1), last, func(found []sighting, _ uint64, missing msgid.Ranges) {
		holes = holes.Union(missing)
		s.compare(found)
		for _, m := range found {
			if mark, _ := markOf(m.header); mark.summed && mark.signature != s.signature {
				continue // from before a run with AtLeastOnce, whose snapshot may be empty too: its id is void
			}
			if id, made := s.tupleOf(m.header); made && id.Channel == channel && numbered {
				s.ledger.found(id)
			} else if anchor.seq != 0 && !numbered {
				s.unmarked.ids[hashOfID(m.header)] = true
			}
		}
	})
	if err != nil {
		return err
	}
	if s.denied {
		holes = between(0, last)
	}
	s.ledger.doubt(holes, max(anchor.at, longAgo), false, &channel)
	s.unmarked.searched[channel] = true
	return nil
}

// endSlack is how long before a task's last message those of its other channels are looked for at least.
const endSlack = instant(10 * time.Second)

// findEnds searches for the last message of each channel. The drain of an upgrade must reach these, since values take
// other channels afterwards. It goes back until it has them all, or is among messages that the task has consumed.
func (s *publisher) findEnds(ctx context.Context, info *jetstream.StreamInfo) error {
	consumed, last := gather.Consumed(ctx), map[msgid.Channel]sighting{}
	var newest instant
	_, err := s.backward(ctx, &info.State, func(m sighting) bool {
		id, made := s.tupleOf(m.header)
		upTo, own := consumed[id.Channel]
		if _, marked := markOf(m.header); !made || !own || marked {
			return false
		}
		if newest = max(newest, m.at); m.seq > last[id.Channel].seq {
			last[id.Channel] = m
		}
		return len(last) == len(consumed) || id.Seq <= upTo && m.at < newest-endSlack
	})
	if err != nil {
		return err
	}
	s.unmarked.ends = new(msgid.Set)
	for _, m := range last {
		id, _ := s.tupleOf(m.header)
		s.unmarked.ends.AddID(id)
	}
	return nil
}
