package jetstream

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/tuple"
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

// copyHeader names the message from which one was made, and tells the copies of that one apart:
//
//	SEQ.TIME/HASH-OF-SUBJECT/HASH-OF-THE-REST
const copyHeader = "Askback-Copy-Of"

// copyMark returns the copyHeader of a message that was read, if nothing tells whose its ID is; else "". Either the
// ID is the user's, or it was read and the Header has been replaced.
//
// Without a header the data does not count: a user may cut a message into records, and want one for each ID.
func copyMark(m *Message) string {
	if m.Seq == 0 || m.ID == "" || m.Header.Get(nats.MsgIdHdr) != "" || m.Header.Get(linesHeader) != "" {
		return ""
	}
	var rest uint64
	if m.Header != nil {
		rest = tuple.Hash(m.Data)
	}
	for name, values := range m.Header {
		for _, value := range values {
			rest += tuple.Hash([]byte(name + ":" + value))
		}
	}
	b := strconv.AppendUint(make([]byte, 0, 56), m.Seq, 36)
	b = strconv.AppendInt(append(b, '.'), nanosOf(m.Time), 36)
	b = strconv.AppendUint(append(b, '/'), tuple.Hash([]byte(m.Subject)), 36)
	return string(strconv.AppendUint(append(b, '/'), rest, 36))
}

var errCopyDropped = bolt.Permanent(errors.New("another copy of the message that was read has the same Message.ID, " +
	"so the stream drops this one as a duplicate: where you replace Header, clear ID or give each copy its own; " +
	"if only one copy is to be stored, set Seq to 0"))

// repeatsCopy reports whether the stream has dropped a message for another copy of the one from which it was made.
func (s *publisher) repeatsCopy(m *outgoing, ack *jetstream.PubAck) bool {
	if !ack.Duplicate || m.copyMark == "" {
		return false
	}
	stored, there := s.messageAt(ack.Sequence)
	own, other := strings.Split(m.copyMark, "/"), strings.Split(stored.header.Get(copyHeader), "/")
	if !there || len(other) != len(own) || other[0] != own[0] {
		return false
	}
	// Another task may have begun before this one. On its own subject, what precedes its start is an earlier run's.
	return other[1] != own[1] || other[2] != own[2] && ack.Sequence > s.ledger.Start
}
