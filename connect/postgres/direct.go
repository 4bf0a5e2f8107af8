package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
)

// direct writes the rows of one task as they come. It is the core of both forms of the sink without Config.Hold.
//
// Invariant: the table has each row up to the last one of its channel in the position, but for those in the gaps.
//
// A gap is a tuple that was refused and given up. Its row will never be written, yet later ones are, and they move the position past it
// before the task's log knows of the refusal. So the position has a gap there, by which a restored task gives the tuple up
// again. The gap is closed when a stored snapshot covers the tuple.
type direct struct {
	Config
	rows
	carrier

	position string // as the database has it: the text of a msgid.Set
	inputs   map[msgid.Channel]*input
	gaps     msgid.Set
	covered  msgid.Set // the gaps before the last snapshot

	// broken is why nothing can be written any more, through no fault of the row at hand. From then on rows are taken and
	// forgotten: no snapshot covers them, since Snapshot fails, and the restored task gets them again.
	broken error
}

// An input is how far one channel has come.
type input struct {
	written msgid.Seq // the last row in the position
	taken   msgid.Seq // the tuple that this incarnation got last
}

// prepare opens the database and reads the position. It fences earlier incarnations that may still be about to write.
func (s *direct) prepare(ctx bolt.Context) error {
	s.of, s.reclaim = &s.Config, s.claim
	s.describe = func(ctx context.Context) (err error) {
		s.types, err = s.db.describe(ctx, &s.Config)
		return err
	}
	s.stands = func() (string, bool) { return s.position, len(s.ids) == 0 && s.broken == nil }
	return s.open(ctx, &s.Config)
}

// claim makes this incarnation the one that writes; see database.claim.
func (s *direct) claim(restored bool) error {
	err := s.db.retry(context.Background(), func(ctx context.Context) (err error) {
		if s.position, err = s.db.claim(ctx, restored); err != nil {
			return err
		}
		return s.describe(ctx)
	})
	if err != nil {
		return s.in(s.db.task, err)
	}
	written, err := msgid.ParseSet(s.position)
	if err != nil {
		return bolt.Permanent(fmt.Errorf("postgres: table %s holds no position of %v: %w", s.Positions, s.db.task.Alias, err))
	}
	s.inputs = make(map[msgid.Channel]*input)
	var all msgid.Set
	for ch, ranges := range written.All() {
		s.inputs[ch] = &input{written: ranges[len(ranges)-1].Last}
		all.Advance(ch, s.inputs[ch].written)
	}
	s.gaps = all.Minus(written)
	return nil
}

// Verify refuses settings that cannot work, and a strategy under which rows would be lost or doubled.
func (s *direct) Verify(of bolt.Strategy) error { return s.Config.verify(of) }

// Restore checks that the database has the rows that the snapshot counts on.
func (s *direct) Restore(data []byte) error {
	data, err := s.restore(data)
	if err != nil {
		return err
	}
	counted, err := msgid.ParseSet(string(data))
	if err != nil {
		return bolt.Permanent(fmt.Errorf("postgres: restore %v: %w", s.db.task.Alias, err))
	}
	written, err := msgid.ParseSet(s.position)
	if err != nil {
		return bolt.Permanent(fmt.Errorf("postgres: restore %v: %w", s.db.task.Alias, err))
	}
	if lost := counted.Minus(written); !lost.Empty() {
		return bolt.Permanent(fmt.Errorf("%w: table %s is at %q for %v and lacks %v: was it put back to an older state?",
			ErrLost, s.Positions, s.position, s.db.task.Alias, lost))
	}
	return nil
}

// take gathers the row that was read, and writes what is gathered when it is enough. It skips a row that an earlier
// incarnation wrote.
func (s *direct) take(ctx context.Context, id msgid.ID) error {
	if s.db.refused != nil {
		return s.db.refused
	}
	in := s.inputs[id.Channel]
	if in == nil {
		in = new(input)
		s.inputs[id.Channel] = in
	}
	in.taken = id.Seq
	gap := !s.gaps.Empty() && s.gaps.Contains(id)
	switch {
	case s.broken != nil, id.Seq <= in.written && !gap:
		return nil
	case id.Seq <= in.written:
		return s.refuseAgain(ctx, id)
	case gap: // it is tried again
		var one msgid.Set
		one.AddID(id)
		s.gaps = s.gaps.Minus(one)
	}
	if !s.add(id) {
		return nil
	}
	err := s.flush(ctx)
	switch {
	case err == nil || bolt.IsOutage(err) || ctx.Err() != nil:
		return err
	case refuses(err) && s.Batch == 1:
		s.refuse()
		return err
	}
	s.broken = s.whole(err)
	return nil
}

// Flush implements gather.Sink.
func (s *direct) Flush(ctx context.Context) (refused bool, err error) {
	if err = s.flush(ctx); refuses(err) {
		s.refuse()
	}
	return refuses(err), err
}

// refuse forgets the rows that are refused. One that was alone becomes a gap, unless it comes again.
func (s *direct) refuse() {
	if len(s.ids) == 1 {
		s.gaps.AddID(s.ids[0])
	}
	s.clear()
}

var errRefusedBefore = errors.New("it was refused before the task was restarted, and later rows are written: it can only be given up")

// refuseAgain returns the error of the row that was read, which is in a gap. It is not written even if it could be by now: it
// might undo a later row with its key.
func (s *direct) refuseAgain(ctx context.Context, id msgid.ID) error {
	one := &rows{of: s.rows.of, ids: []msgid.ID{id}, values: s.row}
	if err := one.rehearse(ctx, &s.db, s.position); isRefusal(err) {
		return one.rejected(0, errors.Unwrap(err))
	} else if err != nil {
		return bolt.Outage(s.in(s.db.task, err))
	}
	return one.rejected(0, errRefusedBefore)
}

// Stored implements gather.Sink.
func (s *direct) Stored() { s.gaps, s.covered = s.gaps.Minus(s.covered), msgid.Set{} }

// WrittenIDs implements gather.Eager.
func (s *direct) WrittenIDs(context.Context) (msgid.Set, error) {
	if s.db.refused != nil { // the position is another run's
		return msgid.Set{}, nil
	}
	return msgid.ParseSet(s.position)
}

// Tick writes what is gathered.
func (s *direct) Tick(ctx context.Context, _ time.Time, _ bolt.Emitter) error {
	return s.whole(s.flush(ctx))
}

// Finish writes what is gathered.
func (s *direct) Finish(ctx context.Context, _ bolt.Emitter) error { return s.whole(s.flush(ctx)) }

// Snapshot writes what is gathered: rows that a snapshot covers do not come again.
func (s *direct) Snapshot() ([]byte, error) {
	if err := s.whole(s.flush(context.Background())); err != nil {
		return nil, err
	}
	var taken msgid.Set
	for ch, in := range s.inputs {
		if in.taken > 0 {
			taken.Advance(ch, in.taken)
		}
	}
	s.covered = s.gaps.Intersect(taken)
	return s.lineage.Wrap([]byte(s.position), nil)
}

// Close lets go of the database. Rows that are gathered are dropped; a restored task gets them again.
func (s *direct) Close() error { return s.db.close() }

// flush writes what is gathered, in one transaction with the position after it.
func (s *direct) flush(ctx context.Context) error {
	switch {
	case s.db.refused != nil:
		return s.db.refused
	case s.broken != nil || len(s.ids) == 0:
		return s.broken
	}
	next, together := s.reached(), &s.rows
	if !s.grouped { // else each row must be judged, also one that a later row updates
		together = s.latest()
	}
	err := s.write(ctx, &s.db, s.position, next, func(tx transaction) error { return together.insert(tx, together.all()) }, s.rows.insert)
	if err != nil {
		return s.in(s.db.task, err)
	}
	s.position = next
	for _, id := range s.ids {
		s.inputs[id.Channel].written = id.Seq
	}
	s.clear()
	return nil
}

// reached returns the position after what is gathered.
func (s *direct) reached() string {
	var set msgid.Set
	for ch, in := range s.inputs {
		if in.written > 0 {
			set.Advance(ch, in.written)
		}
	}
	for i, id := range s.ids {
		if i+1 == len(s.ids) || s.ids[i+1].Channel != id.Channel {
			set.Advance(id.Channel, id.Seq)
		}
	}
	return set.Minus(s.gaps).String()
}
