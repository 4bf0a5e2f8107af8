package sink

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// Idempotent is the runtime of a sink whose output drops a record with a key that it has seen. The
// sink must have written all that it has taken whenever a snapshot may come, as a gather.Sink has.
//
// A key is a hash of the topology, the task's run, the message id and the record. The run tells
// apart all starts in which ids begin at 1. The record is in it since an id can come to mean
// another value, as when the log has gone back: the output then gets a value twice, and loses none.
//
// Nobody can ask the output what it has. So each tuple that a savepoint holds in flight is in doubt,
// and takes its first name along as its gather.Origin, through any number of plans.
//
// If records are Distinct, that name stands for the topology, the run and the id.
type Idempotent struct {
	Runtime
	gather.Remote
	// Refusals is the sink's to use. Snapshots keep it, savepoints do not.
	Refusals int
	// Distinct is set before Begin.
	Distinct string
	// RiskDuplicates is set before Begin. It accepts that a value which is sent again has another key.
	RiskDuplicates bool

	keyed bool
	sent  sent
	run   uint64
	names map[msgid.Channel]string
	text  []byte
}

// keyring is the snapshot of such a sink.
type keyring struct {
	Version  int                `json:"version"`
	Run      uint64             `json:"run,string"`
	Refusals int                `json:"refusals,omitempty"`
	Ahead    map[string]digests `json:"ahead,omitempty"` // see sent
}

var errParked = bolt.Outage(errors.New("the sink has stood still for a savepoint"))

// Begin is called in Prepare. A sink that is not keyed sends no keys, so its tuples need no origins.
// Out is the connector's type that embeds s.
func (s *Idempotent) Begin(ctx bolt.Context, kind string, out Output, keyed bool, ledger gather.Ledger) error {
	s.Attach(ctx, kind, out)
	s.Remote, s.move.Outage.Ahead = s.move.Remote, keyed && s.Distinct == ""
	s.Always(ledger)
	s.name(s.task.Run)
	s.keyed = keyed
	if keyed && !s.Muted() && s.task.Run != 0 { // a snapshot names the run before the first value is sent
		s.move.Outage.Occupy = append(s.move.Outage.Occupy, func(context.Context) error { return nil })
	}
	s.blind = s.blind && keyed && !s.RiskDuplicates
	if err := s.beginSent(); err != nil {
		return err
	}
	return s.Try(s.Context(), func(context.Context) error {
		if s.Parked() {
			return errParked
		}
		return nil
	})
}

func (s *Idempotent) name(run uint64) {
	s.run, s.names = run, map[msgid.Channel]string{}
	s.move.Outage.Owner = fmt.Sprintf("%s %x ", s.task.Topology, run)
}

// Ready precedes each value.
func (s *Idempotent) Ready(ctx context.Context, id msgid.ID) error {
	switch {
	case s.out == nil || id.Seq == 0:
		return ErrWrapped
	case s.run == 0:
		return s.foreign()
	}
	return s.Own(ctx)
}

func (s *Idempotent) foreign() error {
	return bolt.Permanent(fmt.Errorf("the log has no snapshot of sink %q, which needs one for its idempotency keys: "+
		"drain the job with its earlier program, and give this sink another name", s.task.Alias.Operator))
}

// Key returns that of a tuple's record, a UUID of version 8. Outputs remember keys across releases,
// so it must never change.
func (s *Idempotent) Key(id msgid.ID, record []byte) (key [16]byte) {
	o := gather.Origin{Channel: s.Distinct}
	if s.Distinct == "" {
		o = s.origin(id)
	}
	s.text = append(append(s.text[:0], o.Channel...), 0)
	s.text = append(binary.BigEndian.AppendUint64(s.text, uint64(o.Seq)), record...)
	sum := sha256.Sum256(s.text)
	key = [16]byte(sum[:])
	key[6], key[8] = key[6]&0x0f|0x80, key[8]&0x3f|0x80
	return key
}

// origin returns the first name of a tuple.
func (s *Idempotent) origin(id msgid.ID) gather.Origin {
	o := s.move.Outage.Origins.Of(id)
	if o.Fate != gather.Unwritten {
		return o
	}
	if o.Channel, o.Seq = s.names[id.Channel], id.Seq; o.Channel == "" {
		o.Channel = s.move.Outage.Owner + id.Channel.String()
		s.names[id.Channel] = o.Channel
	}
	return o
}

// Call calls the output. The call may wait out an outage: its context ends if a savepoint is to go around the task.
func (s *Idempotent) Call(ctx context.Context, call func(context.Context) error) error {
	return impatiently(ctx, s.Parked, call)
}

// Checkpoint implements Output.
func (s *Idempotent) Checkpoint() ([]byte, error) {
	return json.Marshal(keyring{stored.Keyring, s.run, s.Refusals, s.sentAhead()})
}

// Recover implements Output.
func (s *Idempotent) Recover(snapshot []byte) error {
	var k keyring
	switch err := json.Unmarshal(snapshot, &k); {
	case err != nil || k.Run == 0:
		return s.foreign()
	case k.Version > stored.Keyring:
		return bolt.Permanent(&stored.NewerError{What: "the snapshot of the sink"})
	}
	s.name(k.Run)
	s.Refusals = k.Refusals
	for channel, ahead := range k.Ahead {
		s.sent.inherit(channel, ahead)
	}
	return nil
}

// Save implements Output. There are no cells.
func (s *Idempotent) Save(into *Saved) (*string, error) {
	var err error
	if s.keyed {
		into.More, err = json.Marshal(farewell{s.unrepeated() && s.RefusesRisks(), s.sentByOrigin()})
	}
	return nil, err
}

// Recall is that of Capabilities.
func (s *Idempotent) Recall(into *Saved, _ *Doubt) (*string, error) { return s.Save(into) }

// Load implements Output.
func (s *Idempotent) Load(all []Saved) error {
	s.loadSent(all)
	return s.judgeSavepoint(all)
}

// Survey implements Output.
func (*Idempotent) Survey(context.Context) error { return nil }

// Seize implements Output.
func (*Idempotent) Seize(context.Context) (map[int]string, error) { return nil, nil }
