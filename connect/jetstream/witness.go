package jetstream

import (
	"context"
	"encoding/json"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/sink"
)

// This file notices that the stream has lost messages which it had acknowledged: it was recreated or
// restored, or its server has lost its last writes. The stream then gives their sequence numbers to
// other messages, so the task's last message, ledger.Last, is the witness. A message that is only
// removed proves nothing, since limits and readers do that too.

// A witness is what a task keeps for that besides its ledger.
type witness struct {
	server string // that the task was connected to when it last checked
	seq    uint64 // of its last message at the snapshot before
	end    stamp  // of the stream then

	lost error // see noteLost

	relic relic // under AtLeastOnce, that of the snapshot before
	mixed bool  // others have published before one of its messages since then
}

// A relic is the last message of a task under AtLeastOnce. That has no mark, so it is known by its age.
type relic struct {
	Stream string
	Seq    uint64
	By     instant // it was stored then at the latest
}

// relic returns the present one.
func (s *publisher) relic(info *jetstream.StreamInfo) relic {
	if s.ledger.Last == 0 {
		return relic{}
	}
	return relic{s.Stream, s.ledger.Last, max(instantOf(info.TimeStamp), instantOf(info.State.LastTime))}
}

// restoreRelic checks the relic of a snapshot, of which AtLeastOnce needs nothing else.
func (s *publisher) restoreRelic(snapshot []byte) {
	if len(snapshot) == 0 || s.Pending != nil {
		return
	}
	l, err := decodeLedger(snapshot, true)
	if err == nil {
		s.checkRelic(l.Relic)
	}
}

// saveRelic puts the relic in a savepoint, if the stream answers.
func (s *publisher) saveRelic(into *sink.Saved) {
	info, err := s.describe(context.Background())
	if err == nil {
		into.More, _ = json.Marshal(cut{Relic: s.renewRelic(info)}) // it has no errors
	}
}

// loadRelic takes the newest relic of a savepoint.
func (s *publisher) loadRelic(all []sink.Saved) {
	for _, was := range all {
		var c cut
		err := json.Unmarshal(was.More, &c) // it may have none
		if err == nil && c.Relic.Seq > s.cut.Relic.Seq {
			s.cut.Relic = c.Relic
		}
	}
}

// checkRelic compares the stream with a relic. If it does not answer, the next message tells.
func (s *publisher) checkRelic(r relic) {
	if r.Stream != s.Stream {
		return
	}
	s.ledger.Last, s.witness.relic = r.Seq, r
	if s.Away() {
		return
	}
	info, err := s.describe(context.Background())
	if err == nil {
		s.compareRelic(info)
	}
}

// renewRelic checks the relic of the snapshot before, and returns the present one. The only publisher
// of a stream reads nothing.
func (s *publisher) renewRelic(info *jetstream.StreamInfo) relic {
	idle := s.ledger.Last == s.witness.relic.Seq
	if idle || s.witness.mixed || info.State.LastSeq != s.ledger.Last {
		s.compareRelic(info)
	}
	s.witness.relic, s.witness.mixed = s.relic(info), false
	return s.witness.relic
}

func (s *publisher) compareRelic(info *jetstream.StreamInfo) {
	s.checkEnd(info, 0)
	r := s.witness.relic
	if r.Seq == 0 || instantOf(info.State.LastTime) <= r.By {
		return
	}
	m, there := s.messageAt(r.Seq)
	if there && m.at > r.By {
		s.noteLost()
	}
}

// noteTaken is told the sequence number of each message that the stream has stored.
func (s *publisher) noteTaken(seq uint64) {
	last := s.ledger.Last
	switch {
	case seq <= last:
		s.noteLost()
	case seq > last+1 && s.witness.server != s.Conn.ConnectedServerId(): // others may have filled the lost places
		s.checkOwn(last)
	}
	s.witness.mixed = s.witness.mixed || last != 0 && seq > last+1
	s.ledger.Last, s.ledger.LastBy = seq, 0
}

// checkEnd compares the stream with one of the task's messages.
func (s *publisher) checkEnd(info *jetstream.StreamInfo, own uint64) {
	switch {
	case info.State.LastSeq >= s.ledger.Last:
		s.checkOwn(own)
	case !replicated(info): // a leader that was deposed reports an old end; there the next message tells
		s.noteLost()
	}
}

// checkAtSnapshot is checkEnd for the messages up to the snapshot before. The only publisher of a stream reads nothing.
func (s *publisher) checkAtSnapshot(info *jetstream.StreamInfo) {
	was, end := s.witness, stamp{info.State.LastSeq, nanosOf(info.State.LastTime)}
	s.witness.seq, s.witness.end = s.ledger.Last, end
	alone := !s.ledger.Shared && end.seq == s.ledger.Last
	if !alone && end != was.end {
		s.checkEnd(info, was.seq)
	}
}

// checkOwn notes a loss if another message has the place of one of the task's.
func (s *publisher) checkOwn(seq uint64) {
	s.witness.server = s.Conn.ConnectedServerId()
	if seq == 0 || s.AtLeastOnce {
		return
	}
	m, there := s.messageAt(seq)
	mark, _ := markOf(m.header)
	newer := seq == s.ledger.Last && s.ledger.LastBy != 0 && m.at > s.ledger.LastBy
	if there && (mark.signature != s.signature || newer) {
		s.noteLost()
	}
}

// messageAt reads one message, if the stream has it and answers.
func (s *publisher) messageAt(seq uint64) (m sighting, there bool) {
	if s.denied || !s.Conn.IsConnected() {
		return m, false
	}
	m, err := s.next(context.Background(), ">", seq)
	_ = s.unlessDenied(err) // after another error the message counts as removed
	return m, m.seq == seq
}

// noteLost fails the job.
func (s *publisher) noteLost() {
	s.ledger.Last, s.witness.seq, s.witness.relic = 0, 0, relic{}
	if s.failed != nil || !s.RefusesRisks() {
		return
	}
	step := s.task.Alias.Operator
	remedy := "Bring the stream back, or start from an earlier savepoint with --write-again " + step +
		", which publishes the values since then again. To go on without the lost messages, "
	if s.Clean() || s.Pending != nil || s.AtLeastOnce {
		remedy += "give --write-again " + step + " to a job that is drained or starts from a savepoint"
	} else {
		remedy += "resume with the sink declared AtLeastOnce; then drain and remove the option"
	}
	lost := failure.OutputLost.Errorf("sink %q: %w: stream %s has lost messages that it had acknowledged: "+
		"it was recreated or restored, or its server has lost its last writes", step, sink.ErrLacks, s.Stream)
	s.witness.lost = sink.Blameless(bolt.Permanent(failure.WithRemedy(lost, remedy)))
	s.failed = s.witness.lost
}
