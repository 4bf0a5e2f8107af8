package httpsink

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/msgid"
)

// An output is one task's part of a Sender. It decides which values are sent, and when.
type output struct {
	Config
	sink.Idempotent
	keyed    bool
	derive   func() error
	body     body
	endpoint *endpoint
	seed     maphash.Seed

	seq        msgid.Seq // of the next value
	track      *track    // of its channel
	gathers    bool      // the task calls Flush. Behind a user's wrapper each value is sent at once
	previewing bool

	group      []msgid.Seq // the values since the last Flush
	groupTrack *track      // of their channel
	ledger     ledger
	recent     *recentKeys // nil without Distinct

	stage   stage
	round   round
	lastOf  map[uint64]int // for deal: the place of the last value with a key's hash
	quietTo time.Time      // the end of Interval

	policy       gather.Policy
	mostRefusals int
	blamed       msgid.ID // the last value that has failed as rejected
	warnedAt     time.Time
}

// perLane is how many values a round has for each lane, unless a batch has more. A round waits for its
// slowest lane, and for a busy key.
const perLane = 16

// Verify implements bolt.Verifier.
func (o *output) Verify(s bolt.Strategy) error {
	if s.Name != "" && !s.KeepsIDs() {
		return fmt.Errorf("httpsink: the sink knows values by their message ids, and under strategy %q an id may mean another value after a failure: "+
			"take the strategy backtrack", s.Name)
	}
	c := o.Config
	_, err := c.check(o.keyed)
	return cmp.Or(err, o.derive())
}

// Prepare implements bolt.Preparer.
func (o *output) Prepare(ctx bolt.Context) error {
	u, err := o.check(o.keyed)
	if err = cmp.Or(err, o.derive()); err != nil {
		return bolt.Permanent(err)
	}
	o.seed = maphash.MakeSeed()
	o.lastOf = map[uint64]int{}
	o.Idempotent.Distinct, o.Idempotent.RiskDuplicates = o.Config.Distinct, o.Config.RiskDuplicates
	asked := gather.Ledger{Answered: o.ledger.answered, Has: o.ledger.has, Pass: o.pass}
	err = o.Begin(ctx, "http", o, !o.AtLeastOnce, asked)
	o.policy = o.Policy()
	o.mostRefusals = limitOf(o.MaxRejected, o.policy)
	o.endpoint = newEndpoint(&o.Config, u, &o.body, o.Waits, o.RefusesRisks())
	if o.Config.Distinct != "" && o.RefusesRisks() {
		o.recent = new(recentKeys)
	}
	if err == nil && insertsUnawaited(u) && o.RefusesRisks() {
		return misuse("httpsink: Config.URL turns wait_for_async_insert off. ClickHouse then accepts an asynchronous " +
			"insert before it has checked or stored the rows, and can lose them: set it to 1")
	}
	return err
}

// Identify implements stream.Identifier.
func (o *output) Identify(id msgid.ID) {
	o.seq = id.Seq
	if o.track == nil || o.track.channel != id.Channel {
		o.track = o.ledger.track(id.Channel)
	}
}

// id returns that of the next value. It is zero behind a wrapper that does not call Identify.
func (o *output) id() msgid.ID {
	if o.track == nil {
		return msgid.ID{}
	}
	return msgid.ID{Channel: o.track.channel, Seq: o.seq}
}

// pass implements gather.Ledger.Pass.
func (o *output) pass(ch msgid.Channel, seq msgid.Seq) bool {
	t := o.ledger.track(ch)
	if t.state(seq) != taken {
		return false
	}
	t.forget(seq)
	o.Refusals = 0
	return true
}

// wants reports whether the next value is to be sent. If not, it returns the value's outcome.
func (o *output) wants(ctx context.Context) (bool, error) {
	if err := o.Ready(ctx, o.id()); err != nil {
		return false, err
	}
	t := o.track
	m := t.get(o.seq)
	switch {
	case m.state == unseen, m.state == waiting:
		return true, nil
	case o.previewing:
		return false, m.err
	case m.state == staged: // it is staged anew, as one that must be sent, unless it fails this time
		t.set(o.seq, mark{state: waiting})
		return true, nil
	case m.state == taken:
		o.group, o.groupTrack = append(o.group, o.seq), t
		o.Refusals = 0
		return false, nil
	case m.state == refused && o.wary(o.id()):
		return true, nil
	}
	return false, o.blame(t, o.seq)
}

// add takes the record of the value that is wanted.
func (o *output) add(ctx context.Context, key string, record []byte) error {
	v := value{track: o.track, seq: o.seq, early: o.previewing, mark: mark{state: waiting}}
	if err := o.encode(&v, record); err != nil || o.Muted() {
		return err
	}
	if o.keyed {
		v.hash = maphash.String(o.seed, key)
	}
	o.stage.add(&v)
	if !o.previewing {
		o.group, o.groupTrack = append(o.group, v.seq), v.track
	}
	if o.gathers {
		return nil
	}
	refused, err := o.Flush(ctx)
	if err != nil && !refused {
		return sink.Blameless(err)
	}
	return err
}

// encode gives a value its record, as a body holds it, and its idempotency key.
func (o *output) encode(v *value, record []byte) error {
	texts := o.stage.texts
	if !o.AtLeastOnce {
		v.key = o.Key(o.id(), record)
		texts = appendUUID(texts, v.key)
	}
	from, middle := len(o.stage.texts), len(texts)
	texts, err := o.body.appendRecord(texts, record, v.key)
	if err != nil || o.Muted() {
		return err
	}
	o.stage.texts = texts
	v.ID, v.Record = slices.Clip(texts[from:middle]), slices.Clip(texts[middle:])
	return nil
}

// Gather implements gather.Sink.
func (o *output) Gather() int {
	o.gathers = true
	return o.capacity()
}

// capacity returns how many values a round may have.
func (o *output) capacity() int { return o.InFlight * max(o.MaxValues, perLane) }

// hasRoom reports whether the round takes another value.
func (o *output) hasRoom() bool {
	return len(o.stage.values) < o.capacity() && o.stage.size < o.InFlight*o.MaxBytes
}

// Flush implements gather.Sink. A group that is refused comes again in parts, and finds its outcomes.
func (o *output) Flush(ctx context.Context) (refused bool, err error) {
	group, t := o.group, o.groupTrack
	o.group = o.group[:0]
	if o.stage.due > 0 {
		if err := o.Call(ctx, o.send); err != nil {
			return false, err
		}
	}
	for _, seq := range group { // a value that was not sent follows a rejected one
		switch m := t.get(seq); {
		case m.err != nil && len(group) == 1:
			return true, o.blame(t, seq)
		case m.err != nil:
			return true, m.err
		case m.state != taken:
			return false, fmt.Errorf("httpsink: value %v has no answer", msgid.ID{Channel: t.channel, Seq: seq})
		}
	}
	if len(group) > 0 {
		t.forget(group[len(group)-1])
	}
	return false, nil
}

// send makes one round, and notes its outcomes.
func (o *output) send(ctx context.Context) (err error) {
	o.setRules(o.stage.values[0].id())
	err = o.fill(ctx)
	o.round.values = o.stage.take(o.round.values, o.capacity())
	defer func() { err = cmp.Or(o.endRound(), err) }()
	if err != nil {
		return err
	}
	o.deal()
	for i := range o.round.values {
		if err := o.Sending(o.round.values[i].id(), o.round.values[i].key); err != nil {
			return err
		}
	}
	o.LogSent()
	o.quietTo = time.Now().Add(o.Interval)
	return o.endpoint.send(ctx, o.Task().Alias, &o.round, o.preview, o.attend)
}

// preview stages the values that wait, as far as there is room.
func (o *output) preview() {
	if o.gathers {
		o.previewing = true
		o.Preview(o.hasRoom)
		o.previewing = false
	}
}

// fill stages the values that wait, and those that come within Interval. It ends early when
// the round is full, or so much waits that a source would have to stop.
func (o *output) fill(ctx context.Context) error {
	if !o.gathers {
		return retry.Sleep(ctx, time.Until(o.quietTo))
	}
	o.preview()
	for began := time.Now(); o.hasRoom() && time.Now().Before(o.quietTo) && !o.Hurried(); {
		// The next frames of a backlog come at once, and those of a trickle are not worth many looks.
		pause := min(time.Millisecond+time.Since(began)/4, glance, time.Until(o.quietTo))
		if err := retry.Sleep(ctx, pause); err != nil {
			return err
		}
		if err := o.Listen(); err != nil {
			return err
		}
		o.preview()
	}
	return nil
}

// deal gives each value of the round its place and its lane.
func (o *output) deal() {
	clear(o.lastOf)
	for i := range o.round.values {
		v := &o.round.values[i]
		v.place, v.after = i, -1
		if !o.keyed {
			v.lane = i / o.MaxValues % o.InFlight
			continue
		}
		v.lane = int(v.hash % uint64(o.InFlight))
		if o.Outcomes == nil {
			continue
		}
		if before, is := o.lastOf[v.hash]; is {
			v.after = before
		}
		o.lastOf[v.hash] = i
	}
}

// endRound moves the outcomes of the round to the ledger. It empties the stage if a value may have to be
// sent again, which the staged ones must not overtake.
func (o *output) endRound() (err error) {
	for i := range o.round.values {
		v := &o.round.values[i]
		v.track.set(v.seq, v.mark)
		switch {
		case v.state == taken:
			o.Refusals = 0
			if o.recent != nil && err == nil {
				err = o.checkDistinct(v)
			}
		case v.state == waiting:
			o.quietTo = time.Time{} // it has waited for one Interval already
			o.stage.discard()
		case !o.policy.Final, v.state == refused && o.mostRefusals != noLimit:
			o.stage.discard()
		}
	}
	return err
}

// attend keeps an outage from holding the dead letters of earlier values back.
func (o *output) attend() error {
	if o.gathers {
		return o.Attend()
	}
	return nil
}

// Stored implements gather.Sink.
func (*output) Stored() {}

// Close implements io.Closer.
func (o *output) Close() error {
	if o.endpoint != nil && o.Client == nil {
		o.endpoint.client.CloseIdleConnections()
	}
	return nil
}
