package sink

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// This file lets an Idempotent sink refuse a replay that gives a value another key. The sink logs a
// digest of each key as the request leaves, without waiting for the log. So a crash can lose those of
// the last requests. A snapshot keeps the digests of values that were sent ahead of their turn.
//
// We keep one for each value, not a running checksum: a replay cuts other batches, and does not encode
// the values that were given up.

// sent has the digests of values that may come again, by the text of their channel.
type sent struct {
	on       bool
	channels map[string]*digests
	moved    *sent // of a savepoint, until takeMoved

	last   *digests // saves most lookups
	lastOf msgid.Channel
}

// digests are those of consecutive items of a channel. An item that was not sent has 0.
type digests struct {
	First msgid.Seq `json:"first"`
	Sums  []byte    `json:"sums"` // digestSize bytes each

	inherited msgid.Seq   // the last value that an earlier incarnation has sent
	unlogged  msgid.Range // spans those that are in no note yet; zero: there are none
}

const (
	digestSize = 4
	perNote    = 8 << 10 // digests, so that a note fits into a record of the log
)

// keyChanged is the error of a value that would get a second key.
func (s *Idempotent) keyChanged(id msgid.ID) error {
	differs := failure.ReplayDiffers.Errorf("sink %q: the value %v has another record than when it was sent before "+
		"the restart, or Distinct has changed, so the receiver would get it twice, under another idempotency key",
		s.task.Alias.Operator, id)
	remedy := "If the program or its settings were changed, run the earlier ones with --drain. Otherwise resume with " +
		"Config.RiskDuplicates, which keeps all state and sends such values again. If a step reads the machine's " +
		"clock or random numbers, use Now and Rand of its context"
	return Blameless(bolt.Permanent(failure.WithRemedy(differs, remedy)))
}

// Sending precedes the first request with a value, and may precede others. LogSent follows, once for many values.
func (s *Idempotent) Sending(id msgid.ID, key [16]byte) error {
	if !s.sent.on {
		return nil
	}
	s.takeMoved()
	if s.sent.last == nil || s.sent.lastOf != id.Channel {
		s.sent.last, s.sent.lastOf = s.sent.of(id.Channel.String()), id.Channel
	}
	d, sum := s.sent.last, max(1, binary.BigEndian.Uint32(key[:]))
	slot := d.slots(id.Seq, 1)
	switch was := binary.BigEndian.Uint32(slot); {
	case was == 0:
		binary.BigEndian.PutUint32(slot, sum)
		d.toLog(id.Seq)
	case was != sum && id.Seq <= d.inherited && !s.RiskDuplicates && s.RefusesRisks():
		return s.keyChanged(id)
	}
	return nil
}

// LogSent passes the new digests to the log. A note has a channel, the number of an item, and digests from there on.
func (s *Idempotent) LogSent() {
	for channel, d := range s.sent.channels {
		for first := d.unlogged.First; first != 0 && first <= d.unlogged.Last; first += perNote {
			note := binary.AppendUvarint(stored.AppendText(nil, channel), uint64(first))
			n := min(perNote, int(d.unlogged.Last-first)+1)
			s.Note(append(note, d.slots(first, n)...))
		}
		d.unlogged = msgid.Range{}
	}
}

// beginSent reads the notes of earlier incarnations. A wrapper with its own context hides the task, and so the log.
func (s *Idempotent) beginSent() error {
	logs := s.move.Here != nil
	s.sent = sent{on: s.keyed && logs && !s.Muted(), channels: map[string]*digests{}}
	for _, note := range s.TakeNotes() {
		r := stored.Reader{B: note}
		channel, first := r.Text(), r.Uvarint()
		if r.Bad {
			return bolt.Permanent(fmt.Errorf("the log has a note that is not of sink %q", s.task.Alias.Operator))
		}
		s.sent.inherit(string(channel), digests{First: msgid.Seq(first), Sums: r.B})
	}
	return nil
}

// unrepeated reports whether an earlier incarnation has sent a value that this one has not reached.
func (s *Idempotent) unrepeated() bool {
	if s.Away() || s.Finished() { // the values in flight of a task that is away keep their keys
		return false
	}
	for channel, seq := range s.Consumed() {
		if d := s.sent.channels[channel.String()]; d != nil && d.inherited > seq {
			return true
		}
	}
	return false
}

// sentAhead forgets the values that a snapshot covers, and returns the others.
func (s *Idempotent) sentAhead() map[string]digests {
	s.takeMoved()
	ahead := map[string]digests{}
	for channel, seq := range s.Consumed() {
		d := s.sent.channels[channel.String()]
		if d == nil {
			continue
		}
		if d.forget(seq); len(d.Sums) > 0 {
			ahead[channel.String()] = *d
		}
	}
	return ahead
}

func (s *sent) of(channel string) *digests {
	if s.channels[channel] == nil {
		s.channels[channel] = new(digests)
	}
	return s.channels[channel]
}

// inherit adds digests of an earlier incarnation.
func (s *sent) inherit(channel string, from digests) {
	n := len(from.Sums) / digestSize
	if !s.on || n == 0 {
		return
	}
	d := s.of(channel)
	slots := d.slots(from.First, n)
	for at := 0; at < len(slots); at += digestSize {
		if binary.BigEndian.Uint32(slots[at:]) == 0 {
			copy(slots[at:at+digestSize], from.Sums[at:])
		}
	}
	d.inherited = max(d.inherited, from.First+msgid.Seq(n)-1)
}

// slots returns the places of n items, and makes room for them.
func (d *digests) slots(first msgid.Seq, n int) []byte {
	switch {
	case len(d.Sums) == 0:
		d.First = first
	case first < d.First:
		d.Sums = slices.Insert(d.Sums, 0, make([]byte, (d.First-first)*digestSize)...)
		d.First = first
	}
	from := int(first-d.First) * digestSize
	to := from + n*digestSize
	if lacks := to - len(d.Sums); lacks > 0 {
		d.Sums = slices.Grow(d.Sums, lacks)[:to]
		clear(d.Sums[to-lacks:])
	}
	return d.Sums[from:to]
}

func (d *digests) toLog(seq msgid.Seq) {
	if d.unlogged.First == 0 || seq < d.unlogged.First {
		d.unlogged.First = seq
	}
	d.unlogged.Last = max(d.unlogged.Last, seq)
}

// forget drops the digests up to an item.
func (d *digests) forget(upTo msgid.Seq) {
	if upTo < d.First {
		return
	}
	n := min(len(d.Sums), int(upTo-d.First+1)*digestSize)
	d.Sums = slices.Delete(d.Sums, 0, n)
	d.First = upTo + 1
}
