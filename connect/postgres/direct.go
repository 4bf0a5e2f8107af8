package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/msgid"
)

// direct writes the rows of one task as they come, each batch in one transaction with its position.
type direct struct {
	core
	sink.Positioned
	sums sink.Sums // after the gathered rows

	counted msgid.Set // by the snapshot that it was restored from
}

// Prepare opens the database and reads the position. It fences earlier incarnations.
func (s *direct) Prepare(ctx bolt.Context) error {
	s.Attach(ctx, "postgres", s)
	if s.WriteAgain {
		s.Void()
		gather.Warn(ctx, s.Name, "with Config.WriteAgain each restart may write rows twice, and rows that the database has lost go unnoticed: drain the job, and unset it")
	}
	return s.prepare(&s.Runtime, s)
}

// Identify implements stream.Identifier.
func (s *direct) Identify(id msgid.ID) { s.id = id }

func (s *direct) claimed() (err error) {
	var at sink.Position
	ids, sums, proved := strings.Cut(s.position, "|")
	if at.IDs, err = msgid.ParseSet(ids); err == nil && sums != "" && ids != "" {
		err = at.Sums.UnmarshalJSON([]byte(sums))
	}
	switch {
	case err != nil:
		return bolt.Permanent(fmt.Errorf("postgres: table %s holds no position of %v: %w", s.Positions, s.db.task.Alias, err))
	case s.db.refused != nil, s.WriteAgain, proved && sums == "": // another run's, or void: the first commit replaces it
		return nil
	}
	return s.Resume(at, "WriteAgain")
}

// Recover checks that the database has the rows that the snapshot counts on.
func (s *direct) Recover(data []byte) error {
	if err := s.reclaim(); errors.Is(err, ErrLost) {
		return fmt.Errorf("%w. %s", err, sink.GoOnWith("WriteAgain"))
	} else if err != nil {
		return err
	}
	ids, noted := strings.CutSuffix(string(data), occupied)
	counted, err := msgid.ParseSet(ids)
	if err != nil {
		return bolt.Permanent(fmt.Errorf("postgres: restore %v: %w", s.db.task.Alias, err))
	}
	s.Noted(noted || !counted.Empty())
	if s.counted = counted; s.Away() || s.WriteAgain {
		return nil
	}
	lacks := "the position that it had"
	if lost := counted.Minus(s.At.IDs); !lost.Empty() {
		lacks = lost.String()
	} else if !noted || !s.vacant() {
		return nil
	}
	return bolt.Permanent(fmt.Errorf("%w: table %s is at %q for %v and lacks %s: was it put back to an older state, or its row removed? %s",
		ErrLost, s.Positions, markOf(s.position), s.db.task.Alias, lacks, sink.GoOnWith("WriteAgain")))
}

// occupied is a position without ids, and the snapshot that counts on one. The row alone would not
// do, since a claim makes it again.
const occupied = "|{}"

func (s *direct) vacant() bool { return s.db.owner+s.position == "" }

// Occupy is that of sink.Capabilities.
func (s *direct) Occupy(ctx context.Context) error {
	if s.db.refused != nil || !s.vacant() {
		return s.db.refused
	}
	return s.moveTo(ctx, occupied, func(transaction) error { return nil })
}

func (s *direct) take(ctx context.Context, id msgid.ID) error {
	switch write, refused := s.Admit(id); {
	case id.Seq == 0:
		return sink.ErrWrapped
	case refused:
		return s.refuseAgain(ctx, id)
	case !write:
		return nil
	}
	s.sums.Note(s.Here())
	return s.gather(ctx, id)
}

func (s *direct) refuse() {
	if len(s.ids) == 1 {
		s.Reject(s.ids[0])
	}
	s.clear()
	clear(s.sums)
}

var errRefusedBefore = errors.New("it was refused before the task was restarted, and later rows are written: it can only be given up")

// refuseAgain returns the error of the row that was read, which is in a gap.
func (s *direct) refuseAgain(ctx context.Context, id msgid.ID) error {
	one := &rows{of: s.rows.of, types: s.types, ids: []msgid.ID{id}, values: s.row, gone: map[int]bool{0: s.deletes}}
	if err := one.rehearse(ctx, &s.db, s.position); isRefusal(err) {
		return one.rejected(0, errors.Unwrap(err))
	} else if err != nil {
		return bolt.Outage(s.in(s.db.task, err))
	}
	return one.rejected(0, errRefusedBefore)
}

// Tick writes what is gathered.
func (s *direct) Tick(ctx context.Context, _ time.Time, _ bolt.Emitter) error {
	return s.whole(s.flush(ctx))
}

// Finish writes what is gathered.
func (s *direct) Finish(ctx context.Context, _ bolt.Emitter) error { return s.whole(s.flush(ctx)) }

// Checkpoint writes what is gathered: rows that a snapshot covers do not come again.
func (s *direct) Checkpoint() ([]byte, error) {
	err := s.whole(s.flush(s.Context()))
	if err == nil && s.WriteAgain && s.At.IDs.Empty() && markOf(s.position) != "" {
		// No commit has replaced the position. Its ids stay, so that a fresh run is still refused.
		err = s.moveTo(s.Context(), markOf(s.position)+"|", func(transaction) error { return nil })
	}
	if s.Cover(); s.Occupied() && s.At.IDs.Empty() {
		return []byte(occupied), err
	}
	return []byte(s.At.IDs.String()), err
}

// flush writes what is gathered, in one transaction with the position after it.
func (s *direct) flush(ctx context.Context) error {
	if err := cmp.Or(s.db.refused, s.broken); err != nil || len(s.ids) == 0 {
		return err
	}
	at := s.After(s.ids, s.sums)
	next, together := s.textOf(at), &s.rows
	if !s.grouped { // else each row must be judged, also one that a later row updates
		together = s.latest()
	}
	insert := func(tx transaction) error {
		if err := together.insert(tx, together.all()); err != nil {
			return err
		}
		return s.sameTypes(tx.ctx, tx.tx) // the insert has locked the table
	}
	err := s.write(ctx, &s.db, s.position, next, insert, s.rows.insert)
	if err != nil {
		return s.in(s.db.task, err)
	}
	s.position = next
	s.Reach(at)
	s.clear()
	return nil
}

func (s *direct) textOf(at sink.Position) string {
	if len(at.Sums) == 0 {
		return at.IDs.String()
	}
	sums, _ := at.Sums.MarshalJSON() // it has no errors
	return at.IDs.String() + "|" + string(sums)
}
