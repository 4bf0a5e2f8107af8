package jetstream

import (
	"context"
	"errors"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/rules"
)

// This file keeps the id with which a message was read from having it dropped when it is published again.

// linesHeader holds the Nats-Msg-Id of the message from which a line was cut.
const linesHeader = "Askback-Line-Of"

// hasReadID reports whether the ID of a message is still the one that a source gave it. That id names the message in
// the stream from which it comes. The same stream has taken it already, and any other would take it only once.
func (m *Message) hasReadID() bool {
	if m.Seq == 0 || m.ID == "" {
		return false
	}
	whole := strings.TrimSuffix(strings.TrimRight(m.ID, "0123456789"), "#")
	return m.ID == m.Header.Get(nats.MsgIdHdr) || whole != m.ID && whole != "" && whole == m.Header.Get(linesHeader)
}

// passOn publishes the message that a sink's function has made of one that may have been read. The function may have
// replaced the header, by which hasReadID goes.
func (s *publisher) passOn(ctx context.Context, read *Message, made Message) error {
	s.original = stamp{}
	if read.Seq != 0 && made.ID != "" && made.ID == read.ID && rules.Rules(s.task.Rules).ReadIDsStayBehind() {
		if made.Seq != 0 && read.hasReadID() {
			made.ID = ""
		} else {
			s.original = stamp{read.Seq, nanosOf(read.Time)}
		}
	}
	return s.publish(ctx, s.id, made)
}

var errOwnDuplicate = bolt.Permanent(errors.New("its Message.ID is that of the message from which it was made, " +
	"in the same stream, so the stream drops it as a duplicate: leave ID empty, or give another"))

// repeatsOriginal reports whether the stream has dropped a message for the very one from which it was made.
func (s *publisher) repeatsOriginal(m *outgoing, ack *jetstream.PubAck) bool {
	if !ack.Duplicate || ack.Sequence != m.original.seq {
		return false
	}
	stored, there := s.messageAt(ack.Sequence) // a copy of a stream has the same numbers
	return there && int64(stored.at) == m.original.time
}
