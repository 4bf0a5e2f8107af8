package jetstream

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
)

// A stream has no cells (see package sink). So a task that begins from a savepoint reads what follows
// the cut, and seizes nothing: its messages show who has published them.

// A cut is where the stream ended when a savepoint was taken. It is sink.Saved.More, and the snapshot
// of a pending task.
type cut struct {
	Stream     string
	Seq        uint64
	At         instant  // when that message was stored; 0: it was gone, or there was none
	Signatures []uint64 // of the tasks that have left
	Relic      relic    `json:",omitzero"` // all that a task under AtLeastOnce leaves
}

// Save implements sink.Output.
func (s *publisher) Save(left *sink.Saved) (*string, error) {
	ctx := context.Background()
	if err := s.settle(ctx, 0); err != nil {
		return nil, err
	}
	if s.AtLeastOnce {
		s.saveRelic(left)
		return nil, s.failed
	}
	s.begin(false)
	c := cut{Stream: s.Stream, Signatures: []uint64{s.signature}}
	find := func(ctx context.Context, info *jetstream.StreamInfo) (err error) {
		if s.left && info.State.LastSeq > s.ledger.Seen { // a job may have begun from an earlier savepoint
			s.ledger.stale = true
			if err := s.readBack(ctx, info); err != nil {
				return err
			}
		}
		c.Seq = info.State.LastSeq
		c.At, err = s.storedAt(ctx, c.Seq)
		return err
	}
	var err error
	if left.Away = s.Conn.IsReconnecting() && !s.ledger.stale; left.Away { // it knows its last message
		c.Seq = max(s.ledger.Seen, s.watch.last)
	} else {
		err = s.patiently(ctx, find)
	}
	switch {
	case err != nil:
		return nil, s.unread(err)
	case s.failed != nil:
		return nil, s.failed
	}
	if s.concludeSearch(); s.failed != nil {
		return nil, s.failed
	}
	s.left, s.watch.on, s.watch.opens = true, true, true
	left.More, err = json.Marshal(c)
	return new(""), err
}

// storedAt returns when a message was stored; 0 if it cannot be read.
func (s *publisher) storedAt(ctx context.Context, seq uint64) (at instant, err error) {
	if seq == 0 || s.denied {
		return 0, nil
	}
	m, err := s.next(ctx, ">", seq)
	if m.seq == seq {
		at = m.at
	}
	return at, s.unlessDenied(err)
}

func (s *publisher) unread(err error) error {
	err = fmt.Errorf("jetstream: read stream %s back: %w", s.Stream, natscheck.Explain(err))
	if hopeless(err) {
		return bolt.Permanent(err)
	}
	return bolt.Outage(err)
}

// Load implements sink.Output.
func (s *publisher) Load(all []sink.Saved) error {
	if s.Pending.New {
		s.loadRelic(all)
		return nil
	}
	var signatures []uint64
	for i, was := range all {
		c := cut{}
		if err := json.Unmarshal(was.More, &c); err != nil {
			return bolt.Permanent(fmt.Errorf("jetstream: stream %s: the savepoint is not one of this sink: %w", s.Stream, err))
		}
		// All stood still, so what lies between their ends is of other publishers.
		if signatures = append(signatures, c.Signatures...); i == 0 || c.Seq > s.cut.Seq {
			s.cut = c
		}
	}
	s.cut.Signatures = signatures
	return nil
}

func (s *publisher) restoreCut(data []byte) error {
	if err := json.Unmarshal(data, &s.cut); err != nil {
		return bolt.Permanent(fmt.Errorf("jetstream: stream %s: the snapshot is not one of this sink: %w", s.Stream, err))
	}
	return nil
}

// Survey implements sink.Output.
func (s *publisher) Survey(ctx context.Context) error {
	if err := s.connect(ctx); err != nil {
		return err
	}
	if s.AtLeastOnce && !s.Pending.Again {
		s.checkRelic(s.cut.Relic)
	}
	if s.Pending.New || s.AtLeastOnce {
		return s.witness.lost
	}
	var facts string
	var less bool
	if err := s.patiently(ctx, func(ctx context.Context, info *jetstream.StreamInfo) (err error) {
		if facts, less, err = s.differs(ctx, info); facts != "" || err != nil || len(s.Doubts) == 0 {
			return err
		}
		if facts, err = s.retrace(ctx, &info.State); facts == "" && err == nil {
			s.cut.Seq, s.cut.At = info.State.LastSeq, 0 // any further message of the earlier plan is one too many
		}
		return err
	}); err != nil {
		return s.unread(err)
	}
	if facts == "" {
		return nil
	}
	return s.Refuse(facts, less)
}

// differs returns how the stream is not as the savepoint has left it; "" if it is.
func (s *publisher) differs(ctx context.Context, info *jetstream.StreamInfo) (facts string, less bool, err error) {
	c, state := &s.cut, &info.State
	at, err := s.storedAt(ctx, c.Seq)
	switch {
	case err != nil:
		return "", false, err
	case c.Seq == 0:
	case c.Stream != s.Stream || state.LastSeq < c.Seq:
		return fmt.Sprintf("stream %s ends at message %d, and the savepoint has left stream %s at %d", s.Stream, state.LastSeq, c.Stream, c.Seq), true, nil
	case at != 0 && c.At != 0 && at != c.At:
		return fmt.Sprintf("stream %s has another message %d than the one at which the savepoint has left it", s.Stream, c.Seq), true, nil
	}
	own, more, holes := s.ownOrigin(), sighting{}, false
	traces := slices.Collect(maps.Values(s.traces()))
	rival := func(m sighting) bool {
		mark, _ := markOf(m.header)
		return s.rivals(own, m) && !slices.ContainsFunc(traces, func(t trace) bool { return t.Signature == mark.signature })
	}
	reading, enough := context.WithCancel(ctx)
	defer enough()
	err = s.forward(reading, ">", c.Seq, state.LastSeq, func(found []sighting, _ uint64, missing msgid.Ranges) {
		holes = holes || !missing.Empty()
		if i := slices.IndexFunc(found, rival); i >= 0 && more.seq == 0 {
			more = found[i]
			enough()
		}
	})
	switch {
	case more.seq != 0:
		return fmt.Sprintf("stream %s has message %d of this sink, and the savepoint has left it at %d", s.Stream, more.seq, c.Seq), false, nil
	// After the probation they may be this plan's.
	case err == nil && (holes || s.denied && state.LastSeq > c.Seq) && s.OnProbation() && !s.RiskDuplicates:
		return fmt.Sprintf("stream %s ends at message %d, the savepoint has left it at %d, and of those between some cannot be read back, which may be this sink's",
			s.Stream, state.LastSeq, c.Seq), false, nil
	case err == nil:
		s.watch.searched = state.LastSeq
	}
	return "", false, err
}

// rivals reports whether a message is one of the earlier plan, or of another start.
func (s *publisher) rivals(own origin, m sighting) bool {
	return s.rivalsAmong(own, s.cut.Signatures, m)
}

// rivalsAmong is rivals for an earlier plan with these signatures. Any goroutine may call it.
func (s *publisher) rivalsAmong(own origin, signatures []uint64, m sighting) bool {
	if mark, ok := markOf(m.header); ok && slices.Contains(signatures, mark.signature) {
		return true
	}
	_, is := s.otherRun(own, m)
	return is
}

// Seize implements sink.Output. It decides which part of the stream may have messages of the task.
func (s *publisher) Seize(ctx context.Context) (map[int]string, error) {
	if s.AtLeastOnce {
		return nil, nil
	}
	ledger := newLedger(s.task)
	ledger.Run = s.Run
	exact := !s.Pending.New && !s.Pending.Again
	switch {
	case s.First():
		ledger.first, ledger.stale, ledger.Blind, s.ledger = true, false, false, ledger
		if err := s.patiently(ctx, s.check); err != nil {
			return nil, s.unread(err)
		}
	case s.ledger.Placed && s.ledger.Run == s.Run && s.ledger.rewind(0): // inherited
	case exact:
		ledger.Placed, ledger.Start, ledger.Seen, s.ledger = true, s.cut.Seq, s.cut.Seq, ledger
		ledger.Sure = max(s.cut.At, instantOf(stored.RunBegan(s.Run))+s.ahead)
	default:
		s.ledger = ledger
	}
	s.adopt(false)
	s.unproven, s.again = exact, s.Pending.Again
	return nil, s.failed
}
