package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// core is what the two modes of the sink share: the connection, the position, the gathered rows.
type core struct {
	Config
	rows
	db     database
	rt     *sink.Runtime
	mode   mode
	fields fields   // of a Bolt
	typed  *values  // of a Sink
	unfit  error    // of the type of values
	id     msgid.ID // of the next value; zero for a Sink with Hold

	deleted string // the table of held deletes, quoted; "" if there is none

	collated []int // see checkCollation

	position string // as the database has it, without the run
	// broken is why nothing can be written any more, through no fault of the row at hand. From then on
	// rows are taken and forgotten: Snapshot fails, and the restored task gets them again.
	broken error
}

// A mode is direct or held.
type mode interface {
	describe(context.Context) error // reads what the sink must know of its tables
	claimed() error                 // goes on from core.position
	// take gathers the row that was read, and writes what is gathered when it is enough.
	take(context.Context, msgid.ID) error
	flush(context.Context) error
	refuse() // forgets the gathered rows, which are refused
}

// Verify refuses settings that cannot work, and a strategy under which rows would be lost or doubled.
func (s *core) Verify(of bolt.Strategy) error { return cmp.Or(s.unfit, s.Config.verify(of)) }

// prepare claims the position of a task of the job's first plan. Another one does not know its name yet.
func (s *core) prepare(rt *sink.Runtime, m mode) error {
	if err := cmp.Or(s.unfit, s.normalize()); err != nil {
		return bolt.Permanent(err)
	}
	s.rt, s.mode, s.of = rt, m, &s.Config
	s.db.open, s.db.timeout, s.db.positions, s.db.remakes = s.Open, s.Timeout, table(s.Positions), s.WriteAgain
	if s.name(); rt.Moved() {
		return nil
	}
	return s.tryClaim(false)
}

func (s *core) name() {
	if s.db.task, s.db.owner = s.rt.Task(), ""; s.rt.Moved() {
		s.db.owner = fmt.Sprintf("@%x ", s.rt.Run)
	}
}

// tryClaim is claim for a task that begins, which may be away afterwards.
func (s *core) tryClaim(restored bool) error {
	return s.rt.Try(s.rt.Context(), func(ctx context.Context) error {
		err := s.claim(ctx, restored)
		if remedyFor(err) != "" && s.rt.Parked() { // a savepoint needs no table
			return bolt.Outage(failure.Flat(err))
		}
		return err
	})
}

// claim makes this incarnation the one that writes; see database.claim.
func (s *core) claim(ctx context.Context, restored bool) error {
	err := s.retry(ctx, func(ctx context.Context) (err error) {
		if s.position, err = s.db.claim(ctx, restored); err != nil {
			return err
		}
		return s.mode.describe(ctx)
	})
	if err != nil {
		return err
	}
	return s.mode.claimed()
}

// reclaim claims the position of a restored task, unless prepare could or the task is pending.
func (s *core) reclaim() error {
	claimed := s.db.owner == "" && s.db.refused == nil
	if s.name(); claimed && !s.rt.Moved() || s.rt.Pending != nil {
		return nil
	}
	return s.tryClaim(true) // the position is this run's, since it has a snapshot
}

func (s *core) retry(ctx context.Context, f func(context.Context) error) error {
	if err := s.db.retry(ctx, f); err != nil {
		return s.in(s.db.task, err)
	}
	return nil
}

// moveTo moves the position, together with what also does.
func (s *core) moveTo(ctx context.Context, next string, also func(transaction) error) error {
	err := s.retry(ctx, func(ctx context.Context) error { return s.db.advance(ctx, s.position, next, also) })
	if err == nil {
		s.position = next
	}
	return err
}

func (s *core) describe(ctx context.Context) (err error) {
	s.types, err = s.db.describe(ctx, &s.Config)
	if err != nil {
		return err
	}
	if err := s.typed.refuseUnmapped(&s.db); err != nil {
		return err
	}
	return s.readCollations(ctx)
}

// TakeOver implements gather.Heir. The field of Config would hide the runtime's method.
func (s *core) TakeOver(ctx context.Context) error { return s.rt.TakeOver(ctx) }

// Load implements sink.Output.
func (s *core) Load([]sink.Saved) error {
	s.name()
	return nil
}

// Save implements sink.Output.
func (s *core) Save(*sink.Saved) (*string, error) {
	if len(s.ids) > 0 || s.broken != nil {
		return nil, s.rt.Unsettled()
	}
	return new(s.db.owner + markOf(s.position)), s.db.refused
}

// readFrom has the sink make its rows of the value to which place points: a tuple, or a struct.
func (s *core) readFrom(place any) error {
	if t, ok := place.(*tuple.Tuple); ok {
		s.fields.place = t
		return s.Delete.takes(reflect.TypeFor[tuple.Tuple]())
	}
	s.typed = &values{place: reflect.ValueOf(place).Elem()}
	return s.typed.derive(&s.Config)
}

// read makes the row of the value in place.
func (s *core) read() error {
	if s.typed != nil {
		return s.typed.read(&s.rows)
	}
	s.id = s.fields.place.ID() // with Hold too, so that an error names the tuple
	return s.fields.read(&s.rows)
}

// put takes the row of the value in place. It reads also one that it skips, so that a bad tuple is one on a
// replay too.
func (s *core) put(ctx context.Context) error {
	if err := s.rt.Own(ctx); err != nil {
		return err
	}
	err := s.read()
	if errors.Is(err, errUnfit) { // the column may have been widened
		if err := s.reviewTypes(ctx); err != nil {
			return bolt.Outage(err)
		}
	}
	if err := cmp.Or(err, s.db.refused); err != nil || s.broken != nil {
		return err
	}
	if err := s.checkCollation(); err != nil {
		return err
	}
	return s.mode.take(ctx, s.id)
}

// gather is the end of take.
func (s *core) gather(ctx context.Context, id msgid.ID) error {
	if !s.add(id) {
		return nil
	}
	err := s.mode.flush(ctx)
	switch {
	case err == nil || bolt.IsOutage(err) || ctx.Err() != nil:
		return err
	case refuses(err) && s.Batch == 1:
		s.mode.refuse()
		return err
	}
	s.broken = s.whole(err)
	return nil
}

// Flush implements gather.Sink.
func (s *core) Flush(ctx context.Context) (refused bool, err error) {
	if err = s.mode.flush(ctx); refuses(err) {
		s.mode.refuse()
	}
	return refuses(err), err
}

// Close lets go of the database. A restored task gets the gathered rows again, and judges the held ones.
func (s *core) Close() error { return s.db.close() }
