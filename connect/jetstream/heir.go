package jetstream

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/lineage"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// This file carries a sink from plan to plan; see package lineage. A stream keeps no position, so a task
// reads what follows the cut, and takes nothing over: its messages show who has published them.

// originHeader is the header that holds an origin. Only a sink that has moved sets it.
const originHeader = "Askback-Sink"

// An origin is a task, whichever plan of its job it is of.
type origin struct {
	sink  uint64 // the hash of its lasting name
	floor msgid.Incarnation
	run   uint64
	index int

	header []string
	suffix string // of its Nats-Msg-Id: two starts from one savepoint may agree in all else
}

const originForm = "%x/%d/%x/%d"

func (s *sink) ownOrigin() origin {
	l := &s.lineage
	o := origin{sink: tuple.Hash([]byte(l.Task().Topology + "/" + l.Name)), floor: l.Floor, run: s.ledger.Run, index: s.task.Alias.Index}
	if l.Moved() {
		o.run = l.Run
		o.header, o.suffix = []string{fmt.Sprintf(originForm, o.sink, o.floor, o.run, o.index)}, suffixOf(o.run)
	}
	return o
}

// originOf returns the origin of a message; zero if it names none.
func originOf(h nats.Header) (o origin) {
	if text := h.Get(originHeader); text != "" {
		if _, err := fmt.Sscanf(text, originForm, &o.sink, &o.floor, &o.run, &o.index); err != nil {
			return origin{}
		}
	}
	return o
}

// otherRun returns the origin of a message, and reports whether that is the same sink in another job or plan. The tasks
// of one plan have a run each, so the message must have the task's cell, another floor, or an id of another topology.
func (s *sink) otherRun(own origin, m sighting) (o origin, is bool) {
	if o = originOf(m.header); o.sink != own.sink || o.run == own.run {
		return o, false
	}
	_, ofPlan := s.tupleOf(m.header)
	made := strings.HasSuffix(m.header.Get(jetstream.MsgIDHeader), suffixOf(o.run))
	return o, s.lineage.Has(o.index) || o.floor != own.floor || made && !ofPlan
}

func suffixOf(run uint64) string { return "." + strconv.FormatUint(run, 36) }

// compare orders two runs by the second in which they began, and then by the age of their savepoints.
func (o origin) compare(other origin) int {
	return cmp.Or(stored.RunBegan(o.run).Compare(stored.RunBegan(other.run)), cmp.Compare(o.floor, other.floor))
}

// precedes reports whether a message, which may be older than the task, is that of a later job or plan.
func (s *sink) precedes(m sighting) bool {
	other, is := s.otherRun(s.origin, m)
	return is && s.origin.compare(other) < 0
}

// A cut is where the stream ended when a savepoint was taken. It is lineage.Legacy.More, and the snapshot
// of a pending task.
type cut struct {
	Stream     string
	Seq        uint64
	At         instant  // when that message was stored; 0: it was gone, or there was none
	Signatures []uint64 // of the tasks that have left
}

// Leave implements savepoint.Carrier.
func (s *sink) Leave() ([]byte, error) {
	return s.lineage.Leave(func(left *lineage.Legacy) (*string, error) {
		ctx := context.Background()
		if err := s.settle(ctx, 0); err != nil || s.AtLeastOnce {
			return nil, err
		}
		s.begin(false)
		c := cut{Stream: s.Stream, Signatures: []uint64{s.signature}}
		err := s.patiently(ctx, func() error {
			info, err := s.describe(ctx)
			if err != nil {
				return err
			}
			if s.left && info.State.LastSeq > s.ledger.Seen { // an earlier savepoint may have an heir
				s.ledger.stale = true
				if err := s.readBack(ctx, info); err != nil {
					return err
				}
			}
			c.Seq = info.State.LastSeq
			c.At, err = s.storedAt(ctx, c.Seq)
			return err
		})
		switch {
		case err != nil:
			return nil, s.unread(err)
		case s.replaced:
			return nil, s.lineage.Replaced("stream " + s.Stream)
		}
		s.left, s.watch.on = true, true
		left.More, err = json.Marshal(c)
		return new(""), err
	})
}

// storedAt returns when a message was stored; 0 if it cannot be read.
func (s *sink) storedAt(ctx context.Context, seq uint64) (at instant, err error) {
	if seq == 0 {
		return 0, nil
	}
	err = s.permitted(func() error {
		m, err := s.next(ctx, ">", seq)
		if m.seq == seq {
			at = m.at
		}
		return err
	})
	return at, err
}

func (s *sink) unread(err error) error {
	err = fmt.Errorf("jetstream: read stream %s back: %w", s.Stream, natscheck.Explain(err))
	if hopeless(err) {
		return bolt.Permanent(err)
	}
	return bolt.Outage(err)
}

// Enter implements savepoint.Carrier.
func (s *sink) Enter(left [][]byte, again bool) error {
	all, err := s.lineage.Enter(left, again)
	if err != nil || s.lineage.Pending.New {
		return err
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

func (s *sink) restoreCut(data []byte) error {
	if err := json.Unmarshal(data, &s.cut); err != nil {
		return bolt.Permanent(fmt.Errorf("jetstream: stream %s: the snapshot is not one of this sink: %w", s.Stream, err))
	}
	return nil
}

// LastingName implements savepoint.Named.
func (s *sink) LastingName() string { return s.lineage.Name }

// Inspect implements gather.Heir.
func (s *sink) Inspect(ctx context.Context) error {
	if s.lineage.Pending == nil || s.lineage.Pending.New || s.AtLeastOnce {
		return nil
	}
	var facts string
	var less bool
	if err := s.patiently(ctx, func() (err error) { facts, less, err = s.differs(ctx); return err }); err != nil {
		return s.unread(err)
	}
	if facts == "" {
		return nil
	}
	return s.lineage.Refuse(facts, less)
}

// differs returns how the stream is not as the savepoint has left it; "" if it is.
func (s *sink) differs(ctx context.Context) (facts string, less bool, err error) {
	info, err := s.describe(ctx)
	if err != nil {
		return "", false, err
	}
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
	reading, enough := context.WithCancel(ctx)
	defer enough()
	err = s.permitted(func() error {
		return s.forward(reading, ">", c.Seq, state.LastSeq, func(found []sighting, _ uint64, missing msgid.Ranges) {
			holes = holes || !missing.Empty()
			if i := slices.IndexFunc(found, func(m sighting) bool { return s.rivals(own, m) }); i >= 0 && more.seq == 0 {
				more = found[i]
				enough()
			}
		})
	})
	switch {
	case more.seq != 0:
		return fmt.Sprintf("stream %s has message %d of this sink, and the savepoint has left it at %d", s.Stream, more.seq, c.Seq), false, nil
	// After the probation they may be this plan's.
	case err == nil && (holes || s.denied && state.LastSeq > c.Seq) && s.lineage.OnProbation() && !s.RiskDuplicates:
		return fmt.Sprintf("stream %s ends at message %d, the savepoint has left it at %d, and of those between some cannot be read back, which may be this sink's",
			s.Stream, state.LastSeq, c.Seq), false, nil
	}
	return "", false, err
}

// rivals reports whether a message is one of the earlier plan, or of another start.
func (s *sink) rivals(own origin, m sighting) bool {
	if mark, ok := markOf(m.header); ok && slices.Contains(s.cut.Signatures, mark.signature) {
		return true
	}
	_, is := s.otherRun(own, m)
	return is
}

// TakeOver implements gather.Heir. It decides which part of the stream may have messages of the task.
func (s *sink) TakeOver(ctx context.Context) error {
	l := &s.lineage
	if l.Pending == nil {
		return nil
	}
	if s.AtLeastOnce {
		l.Taken(nil, nil)
		return nil
	}
	ledger := newLedger(s.task)
	ledger.Run = l.Run
	exact := !l.Pending.New && !l.Pending.Again
	switch {
	case l.First():
		ledger.first, ledger.stale, ledger.Blind, s.ledger = true, false, false, ledger
		if err := s.patiently(ctx, s.check); err != nil {
			return s.unread(err)
		}
	case s.ledger.Placed && s.ledger.Run == l.Run && s.ledger.rewind(0): // inherited
	case exact:
		ledger.Placed, ledger.Start, ledger.Seen, s.ledger = true, s.cut.Seq, s.cut.Seq, ledger
		ledger.Sure = max(s.cut.At, instantOf(stored.RunBegan(l.Run))+s.ahead)
	default:
		s.ledger = ledger
	}
	s.adopt(false)
	s.unproven = exact
	l.Taken(nil, nil)
	return nil
}

// goOn precedes a message of a task that is pending, or has left a savepoint. No tuple is to blame for its error.
func (s *sink) goOn(ctx context.Context) error {
	if s.left { // a job may have begun from it
		s.left, s.ledger.stale = false, true
	}
	return s.TakeOver(ctx)
}

var (
	_ savepoint.Carrier = (*sink)(nil)
	_ savepoint.Named   = (*sink)(nil)
	_ gather.Heir       = (*sink)(nil)
)
