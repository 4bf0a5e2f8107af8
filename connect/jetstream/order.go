package jetstream

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/connector/sink"
)

// This file keeps the messages of each subject in order.
//
// A stream may refuse or miss a message and take the next one. So a message either waits until the previous one of
// its subject is acknowledged, or is linked to the message before it: its header Nats-Expected-Last-Msg-Id has the
// stream take it only directly after that one. A message of another publisher breaks such a chain. The sink then sends
// the rest again, and makes its chains shorter.
//
// A replicated stream gets no links. Each replica checks that header by itself, and one that has just caught up does
// not know the last id, so the replicas could come to differ. Nats-Expected-Last-Sequence is no substitute: if another
// publisher takes the place of one message, the expectation of the next one holds.

// NewKey implements stream.KeyedSink: the key of a value is its subject.
func (s *typedSink[T]) NewKey() func(dst []byte, v T) []byte {
	if s.message == nil {
		return nil
	}
	return sink.SteadyKey(func(dst []byte, v T) []byte { return append(dst, cmp.Or(s.message(v).Subject, s.config.Subject)...) })
}

// NewKey implements stream.KeyedSink: all values have one subject.
func (s *formattedSink[T]) NewKey() func(dst []byte, v T) []byte {
	return func(dst []byte, _ T) []byte { return append(dst, s.config.Subject...) }
}

// A chain is what a task knows for linking its messages.
type chain struct {
	allowed bool   // the stream is not replicated
	room    int    // the most bytes that a linked message may have
	penalty int    // falls with each linked message that is stored; see reach
	lastID  uint64 // the hash of the Message.ID that the stream has stored last; 0: none yet
}

// linksPerStep is how many linked messages must be stored for chains to get one message longer.
const linksPerStep = 8

// reach returns the length up to which the task makes chains.
func (s *publisher) reach() int { return s.InFlight - s.chain.penalty/linksPerStep }

// shorten halves the reach.
func (s *publisher) shorten() {
	s.chain.penalty = max(0, s.InFlight-max(2, s.reach()/2)) * linksPerStep
}

func (s *publisher) keepsOrder() bool { return !s.Unordered || s.keepsLast || s.rollsUp }

// turn reports whether m may be sent while some messages are in flight, and whether it is linked to the last of them.
func (s *publisher) turn(m *outgoing, flying []outgoing) (due, linked bool) {
	if len(flying) == 0 || !s.keepsOrder() {
		return true, false
	}
	linked = len(flying) < s.reach() && s.mayLink(m, &flying[len(flying)-1])
	// A link proves only that the messages since the beginning of the chain are stored.
	unproven := len(flying)
	if linked {
		unproven = max(0, len(flying)-1-flying[len(flying)-1].links)
	}
	for i := unproven - 1; i >= 0; i-- {
		if flying[i].Subject == m.Subject {
			return false, false
		}
	}
	return true, linked
}

// mayLink reports whether the stream can check that m follows another message.
func (s *publisher) mayLink(m, to *outgoing) bool {
	size := m.size + len(jetstream.ExpectedLastMsgIDHeader+": \r\n") + len(to.msgID)
	return s.chain.allowed && to.msgID != "" && !to.repeats && !m.expects &&
		size <= s.chain.room && size-len(m.Data) <= maxHeader
}

// link makes m depend on the last message in flight, or on none.
func (m *outgoing) link(linked bool, flying []outgoing) {
	if linked && len(flying) > 0 {
		last := &flying[len(flying)-1]
		m.Header[jetstream.ExpectedLastMsgIDHeader] = last.Header[jetstream.MsgIDHeader]
		m.links = last.links + 1
	} else if m.links > 0 {
		delete(m.Header, jetstream.ExpectedLastMsgIDHeader)
		m.links = 0
	}
}

// noteRepeat marks a message whose Message.ID may be the stream's last one already. A link to it would hold although
// the stream has dropped it, and has refused a message before it.
func (s *publisher) noteRepeat(m *outgoing) {
	if !m.given {
		return
	}
	m.idHash = hashOfID(m.Header)
	m.repeats = s.chain.lastID == 0 || s.chain.lastID == m.idHash
	for i := 0; i < len(s.pending) && !m.repeats; i++ {
		m.repeats = s.pending[i].idHash == m.idHash
	}
}

// stored notes a message that the stream has stored.
func (c *chain) stored(m *outgoing) {
	c.lastID = max(m.idHash, 1)
	if m.links > 0 && c.penalty > 0 {
		c.penalty--
	}
}

// broken reports whether the stream has refused m only for its link.
func (m *outgoing) broken() bool {
	api, is := errors.AsType[*jetstream.APIError](m.err)
	return m.links > 0 && is && api.ErrorCode == codeWrongLastID
}

// awaitTurn waits until m may be sent, and reports whether it is to be linked.
func (s *publisher) awaitTurn(ctx context.Context, m *outgoing) (bool, error) {
	for most := len(s.pending); ; most = len(s.pending) - 1 {
		if err := s.settle(ctx, most); err != nil {
			return false, err
		}
		if due, linked := s.turn(m, s.pending); due && (!m.alone || len(s.pending) == 0) {
			return linked, s.failed
		}
	}
}

// release sends the held messages whose turn has come.
func (s *publisher) release() {
	for ; s.held > 0; s.held-- {
		flying := s.pending[:len(s.pending)-s.held]
		m := &s.pending[len(flying)]
		due, linked := s.turn(m, flying)
		if !due || len(flying) > 0 && !flying[len(flying)-1].left {
			return
		}
		m.link(linked, flying)
		if m.err = s.vouch(m); m.err == nil {
			s.send(m)
		}
	}
}

// settleLinks is called when the task is idle. A broken link would otherwise delay messages until the next snapshot.
func (s *publisher) settleLinks(ctx context.Context) error {
	if !slices.ContainsFunc(s.pending, func(m outgoing) bool { return m.links > 0 }) {
		return nil
	}
	return s.settle(ctx, 0)
}

// noteRollup keeps messages from passing a rollup in either direction: it would remove a later one
// that has overtaken it. One of the whole stream does so to any subject.
func (s *publisher) noteRollup(m *outgoing) {
	if scope := m.Header.Get(jetstream.MsgRollup); scope != "" {
		s.rollsUp, m.alone = true, m.alone || scope != jetstream.MsgRollupSubject
	}
}
