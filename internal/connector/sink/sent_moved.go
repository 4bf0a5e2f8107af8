package sink

import (
	"encoding/json"

	"github.com/askback/askback/msgid"
)

// This file takes the digests of values in flight through a savepoint. Their message ids change there, so
// the savepoint has them under their origins.

// A farewell is what a keyed sink leaves in a savepoint.
type farewell struct {
	Behind bool                `json:"behind,omitempty"` // see unrepeated
	Sent   map[string]*digests `json:"sent,omitempty"`   // by the channel of an origin
}

// sentByOrigin returns the digests that a savepoint needs. Only a task that is away has values in flight.
func (s *Idempotent) sentByOrigin() map[string]*digests {
	if !s.Away() {
		return nil
	}
	s.takeMoved()
	left := sent{on: true, channels: map[string]*digests{}}
	for channel := range s.Consumed() {
		d := s.sent.of(channel.String())
		for i := range len(d.Sums) / digestSize {
			seq := d.First + msgid.Seq(i)
			o := s.origin(msgid.ID{Channel: channel, Seq: seq})
			left.inherit(o.Channel, digests{First: o.Seq, Sums: d.at(seq)})
		}
	}
	return left.channels
}

// loadSent keeps the digests that the tasks of the earlier plan have left.
func (s *Idempotent) loadSent(all []Saved) {
	s.sent.moved = &sent{on: s.sent.on, channels: map[string]*digests{}}
	for _, saved := range all {
		var was farewell
		_ = json.Unmarshal(saved.More, &was) // an earlier release has left none
		for channel, d := range was.Sent {
			s.sent.moved.inherit(channel, *d)
		}
	}
}

// takeMoved gives those their new ids. It must follow the import, which finds the origins.
func (s *Idempotent) takeMoved() {
	if s.sent.moved == nil {
		return
	}
	for id, o := range s.move.Outage.Origins.All() {
		if d := s.sent.moved.channels[o.Channel]; d != nil {
			s.sent.inherit(id.Channel.String(), digests{First: id.Seq, Sums: d.at(o.Seq)})
		}
	}
	s.sent.moved = nil
}

// at returns the digest of an item; nil if it is beyond these.
func (d *digests) at(seq msgid.Seq) []byte {
	if seq < d.First || int(seq-d.First) >= len(d.Sums)/digestSize {
		return nil
	}
	return d.slots(seq, 1)
}
