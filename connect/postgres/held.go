package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/msgid"
)

// held holds the rows of one task back. It writes them to a table beside the target as they come; Snapshot ends a batch, and
// Commit moves it.
//
//	target               held                            gathered
//	… batches 1 to 6     batch 7, closed by a snapshot   batch 8, its end
//	                     batch 8, its beginning
//
// The position of the task is the number of the last batch in the target, and moves in the same transaction.
// Its proof names two writers: that of this batch, and that of the held rows. Incarnations would not do,
// since a job from a copy of the log has the same ones.
type held struct {
	core
	sink.TwoPhase

	table  string // of the rows that are held, quoted
	moved  int64  // the last batch in the target
	closed batches
	n      int64  // how many rows the open batch has, held or gathered; it is the one after closed
	rivals string // see findRivals

	restored        bool   // and Commit has yet to follow
	movedBy, holder string // the two writers
	self            msgid.Alias
	count           msgid.Seq // values of a typed sink since the task began
}

// batches is what a snapshot holds, as JSON: those that it closed and that were not in the target yet. As a rule it is
// one batch, or none if nothing came. It is more if an earlier snapshot was abandoned.
type batches struct {
	After int64  `json:"after"` // the last one that was in the target
	Last  int64  `json:"last"`
	Rows  int64  `json:"rows"`         // how many they have together
	By    string `json:"by,omitempty"` // the writer of Last
}

// heldBy are the columns of a held row that name its owner. A column for its number in the batch follows.
var heldBy = []string{"askback_topology", "askback_task", "askback_batch"}

const heldNumber = "askback_row"

// Prepare opens the database and reads which batch was the last. It fences earlier incarnations.
func (s *held) Prepare(ctx bolt.Context) error {
	s.Attach(ctx, "postgres", s)
	s.self = ctx.Task().Alias
	return s.prepare(&s.Runtime, s)
}

// Save implements sink.Output.
func (s *held) Save(into *sink.Saved) (*string, error) {
	if s.db.refused == nil && (s.n > 0 || s.closed.Last != s.moved) {
		return nil, s.Unsettled()
	}
	return s.core.Save(into)
}

// describe reads the columns and rules of the target, and makes the table of held rows.
func (s *held) describe(ctx context.Context) (err error) {
	if err := s.core.describe(ctx); err != nil {
		return err
	}
	s.table = table(s.Held)
	if s.rivals, err = s.findRivals(ctx); err != nil {
		return err
	}
	if err := s.db.create(ctx, s.table, s.definition()); err != nil {
		return err
	}
	if err := s.findDeletes(ctx); err != nil {
		return err
	}
	return s.compareColumns(ctx)
}

// columnsQuery lists those of the columns $3 of the table $1 that the table $2 lacks, or has with another type or modifier:
// the name, the type, that without its modifier, the type in $2, and whether more than the modifier differs. Unless $4, it
// passes over two kinds of integer or of text: these round nothing, and refuse a value that does not fit.
const columnsQuery = `SELECT t.attname::text, format_type(t.atttypid, t.atttypmod), format_type(t.atttypid, -1),
	coalesce(format_type(h.atttypid, h.atttypmod), ''), h.atttypid IS DISTINCT FROM t.atttypid
FROM pg_attribute t LEFT JOIN pg_attribute h ON h.attrelid = to_regclass($2) AND h.attname = t.attname
WHERE t.attrelid = to_regclass($1) AND t.attname = ANY ($3::text[])
	AND (h.atttypid IS DISTINCT FROM t.atttypid OR h.atttypmod NOT IN (t.atttypmod, -1))
	AND ($4 OR NOT (ARRAY[t.atttypid, h.atttypid]::regtype[] <@ '{int2,int4,int8}' OR ARRAY[t.atttypid, h.atttypid]::regtype[] <@ '{text,varchar}'))
ORDER BY t.attnum`

// compareColumns refuses a table of held rows that has not followed a change of the target. It would round values on their way.
func (s *held) compareColumns(ctx context.Context) error {
	var facts, changes []string
	var name, want, bare, has string
	var other bool
	err := s.db.each(ctx, s.db.conn, columnsQuery, []any{table(s.Table), s.table, s.list(), s.Pending != nil}, []any{&name, &want, &bare, &has, &other}, func() {
		fact, change := fmt.Sprintf("has column %s as %s instead of %s", name, has, want), "ALTER "+quote(name)+" TYPE "+want
		if has == "" {
			fact, change = "lacks column "+name, "ADD "+quote(name)+" "+want
		} else if other {
			change += " USING " + quote(name) + "::" + bare // a cast with the modifier would cut a text that is too long
		}
		facts, changes = append(facts, fact), append(changes, change)
	})
	if err != nil || facts == nil {
		return err
	}
	return bolt.Permanent(fmt.Errorf("table %s, which holds rows for this one, %s, so values would not arrive as they are: run ALTER TABLE %s %s",
		s.Held, strings.Join(facts, ", and "), s.table, strings.Join(changes, ", ")))
}

func (s *held) claimed() (err error) {
	position, writers, _ := strings.Cut(strings.TrimPrefix(s.position, occupied), "|")
	s.movedBy, s.holder, _ = strings.Cut(writers, " ")
	if s.moved, err = strconv.ParseInt(cmp.Or(position, "0"), 10, 64); err != nil {
		return bolt.Permanent(fmt.Errorf("postgres: table %s is at %q for %v: it was written without Config.Hold, which must not change in a run",
			s.Positions, position, s.db.task.Alias))
	}
	return nil
}

// definition returns the columns of the table of rows that are held. It has the target's checks, so that a row is refused
// when its tuple is known, and not only by Commit.
func (s *held) definition() string {
	var b strings.Builder
	fmt.Fprintf(&b, "LIKE %s INCLUDING CONSTRAINTS INCLUDING DEFAULTS INCLUDING GENERATED INCLUDING IDENTITY, ", table(s.Table))
	fmt.Fprintf(&b, "%s text, %s text, %s bigint, %s bigint, ", heldBy[0], heldBy[1], heldBy[2], heldNumber)
	fmt.Fprintf(&b, "PRIMARY KEY (%s, %s)", strings.Join(heldBy, ", "), heldNumber)
	return b.String()
}

// Recover goes on after a snapshot. Commit follows.
func (s *held) Recover(data []byte) error {
	var b batches
	if err := json.Unmarshal(data, &b); err != nil || b.After < 0 || b.Last < b.After || b.Rows < 0 {
		return bolt.Permanent(fmt.Errorf("postgres: restore %v: the snapshot %.100q is of no sink with Config.Hold: it must not change in a run", s.db.task.Alias, data))
	}
	s.closed, s.restored = b, true
	if s.Clean() && s.moved > b.Last { // before the claim, which would fence the job with the newer log
		return s.elsewhere()
	}
	if err := s.reclaim(); err != nil || s.Away() {
		return err
	}
	return s.compare()
}

// compare makes sure that the database is where the snapshot left it, or the Commit after it.
func (s *held) compare() error {
	found := sink.Receipt{Number: s.closed.Last, Writer: s.holder}
	switch s.moved {
	case s.closed.Last: // the Commit after the snapshot was made already
		s.closed.After, s.closed.Rows, found.Writer = s.moved, 0, s.movedBy
	case s.closed.After:
	default:
		return s.elsewhere()
	}
	return s.Match("table "+s.Positions, sink.Receipt{Number: s.closed.Last, Writer: s.closed.By}, found)
}

// Abort implements sink.Stager. From now on no other writer can hold a row.
func (s *held) Abort(ctx context.Context) error {
	if err := cmp.Or(s.db.refused, s.broken, s.compare()); err != nil {
		return err
	}
	s.holder = strconv.FormatUint(rand.Uint64(), 36)
	return s.advance(ctx, s.moved, s.movedBy, func(tx transaction) error { return s.discard(tx, s.db.task.Alias, s.closed.Last) })
}

// discard removes the held rows of a task that follow a batch.
func (s *core) discard(tx transaction, task msgid.Alias, after int64) error {
	if s.deleted != "" {
		if err := tx.exec("DELETE FROM "+s.deleted+s.mine(">"), s.db.task.Topology, task.String(), after); err != nil {
			return err
		}
	}
	return tx.exec("DELETE FROM "+table(s.Held)+s.mine(">"), s.db.task.Topology, task.String(), after)
}

// advance moves the position, together with what also does.
func (s *held) advance(ctx context.Context, to int64, by string, also func(transaction) error) error {
	next := batch(to)
	if s.holder != "" {
		next += "|" + by + " " + s.holder
	}
	err := s.moveTo(ctx, next, also)
	if err == nil {
		s.moved, s.movedBy = to, by
	}
	return err
}

// elsewhere is the error of a database and a snapshot that do not fit.
func (s *held) elsewhere() error {
	if s.moved < s.closed.After {
		return bolt.Permanent(fmt.Errorf("%w: table %s has %d batches of %v, and the snapshot counts on %d: was it put back to an older state?",
			ErrLost, s.Positions, s.moved, s.db.task.Alias, s.closed.After))
	}
	return s.Older(fmt.Sprintf("table %s has %d batches of %v, and its log only %d", s.Positions, s.moved, s.db.task.Alias, s.closed.Last))
}

// take names a value without an id by its number, for errors. The task stands for the channel.
func (s *held) take(ctx context.Context, id msgid.ID) error {
	if s.count++; id.Seq == 0 {
		id = msgid.ID{Channel: msgid.Channel{Source: s.self, Target: s.self}, Seq: s.count}
	}
	if err := s.Begin(ctx); bolt.IsOutage(err) || bolt.IsPermanent(err) || ctx.Err() != nil {
		return err
	} else if err != nil {
		s.broken = err
		return nil
	}
	s.n++
	return s.gather(ctx, id)
}

func (s *held) refuse() {
	if len(s.ids) > 1 { // the values of a group come again, with the same numbers
		s.count -= msgid.Seq(len(s.ids))
	}
	s.n -= int64(len(s.ids))
	s.clear()
}

// Stored implements gather.Sink. A restored task holds and judges its rows anew, so there is nothing to forget.
func (s *held) Stored() {}

// Tick has nothing to do. It is there so that Config.Hold is all that changes in a topology.
func (s *held) Tick(context.Context, time.Time, bolt.Emitter) error { return nil }

// flush writes what is gathered to the table of rows that are held. Repeated after its answer was lost, it finds them
// there.
func (s *held) flush(ctx context.Context) error {
	if s.broken != nil || len(s.ids) == 0 {
		return s.broken
	}
	part := func(tx transaction, part span) error {
		_, err := s.hold(tx, part)
		return err
	}
	together := func(tx transaction) error { return part(tx, s.all()) }
	if s.grouped {
		together = s.holdTried
	}
	err := s.write(ctx, &s.db, s.position, s.position, together, part)
	if err != nil {
		return s.in(s.db.task, err)
	}
	s.clear()
	return nil
}

// hold writes gathered rows to the table of held rows. It reports whether they are new there.
func (s *held) hold(tx transaction, part span) (fresh bool, err error) {
	each := append([]string{heldNumber}, s.names()...)
	err = s.statements(part, false, func(part span) error {
		if s.gone[part.from] {
			n, err := s.holdDeletes(tx, part)
			fresh = n > 0
			return err
		}
		values := s.owner(s.closed.Last + 1)
		for i := part.from; i < part.to; i++ {
			values = append(append(values, s.number(i)), s.at(i)...)
		}
		n, err := tx.count(insert(s.table, heldBy, each, part.to-part.from)+" ON CONFLICT DO NOTHING", values...)
		fresh = n > 0
		return err
	})
	return fresh, suspect(err)
}

// number returns the number of a gathered row in its batch.
func (s *held) number(i int) int64 { return s.n - int64(len(s.ids)-1-i) }

// owner returns the values of the condition of mine.
func (s *held) owner(batch int64, more ...any) []any {
	return append([]any{s.db.task.Topology, s.db.task.Alias.String(), batch}, more...)
}

// Precommit closes the open batch, if there is anything in it.
func (s *held) Precommit() error {
	err := s.whole(s.flush(s.Context()))
	if err == nil && s.n > 0 {
		err = s.reviewTypes(s.Context())
	}
	if err == nil && s.n > 0 {
		s.closed, s.n = batches{s.closed.After, s.closed.Last + 1, s.closed.Rows + s.n, s.holder}, 0
	}
	return err
}

// Checkpoint implements sink.Output.
func (s *held) Checkpoint() ([]byte, error) { return json.Marshal(s.closed) }

// Commit moves what the last snapshot closed to the target. Once that has happened it does nothing.
func (s *held) Commit() error {
	if s.restored {
		s.restored = false
		return s.Try(s.Context(), s.commit)
	}
	return s.commit(s.Context())
}

func (s *held) commit(ctx context.Context) error {
	if s.moved == s.closed.Last {
		return nil
	}
	err := s.advance(ctx, s.closed.Last, s.closed.By, s.move)
	if err == nil {
		s.closed.After, s.closed.Rows = s.moved, 0
	}
	return err
}

// move moves the batches that are closed.
func (s *held) move(tx transaction) error {
	mine, who := s.mine("<="), s.owner(s.closed.Last)
	spent, err := s.moveDeletes(tx, s.closed.Last+1, 0)
	if err == nil {
		err = s.copy(tx, mine, who)
	}
	if isRefusal(err) {
		return bolt.Permanent(fmt.Errorf("it refuses rows that the checkpoint has: %w: they stand in %s, with %s = '%v' and %s <= %d: put right what is in their way, and start again",
			errors.Unwrap(err), s.table, heldBy[1], s.db.task.Alias, heldBy[2], s.closed.Last))
	} else if err != nil {
		return err
	}
	n, err := tx.count("DELETE FROM "+s.table+mine, who...)
	if n += spent; err == nil && n != s.closed.Rows {
		err = fmt.Errorf("%w: table %s has %d rows of batches %d to %d, and the snapshot counts on %d",
			ErrLost, s.table, n, s.closed.After+1, s.closed.Last, s.closed.Rows)
	}
	return err
}

// copy writes the held rows that meet a condition to the target. One statement cannot update a row twice, so it keeps the last
// of several rows with the same key. Where the key's index or a trigger finds more keys equal than the columns do, it writes
// row by row.
func (s *held) copy(tx transaction, where string, values []any) error {
	columns, place := quote(s.names()...), heldBy[2]+", "+heldNumber
	statement := func(distinct, where, order string) string {
		return "INSERT INTO " + table(s.Table) + " (" + columns + ") SELECT " + distinct + columns + " FROM " + s.table + where + " ORDER BY " + order + s.update()
	}
	var err error
	if len(s.Key) == 0 || len(s.Key) == len(s.Columns) {
		err = suspect(tx.exec(statement("", where, place), values...))
	} else {
		key := quote(s.Key...)
		key += fmt.Sprintf(", CASE WHEN num_nulls(%s) > 0 THEN ARRAY[%s] END", key, place) // NULL equals no other key
		err = tx.attempt(true, func() error {
			return suspect(tx.exec(statement("DISTINCT ON ("+key+") ", where, fmt.Sprintf("%s, %s DESC, %s DESC", key, heldBy[2], heldNumber)), values...))
		})
	}
	if isRefusal(err) && sqlState(err) == twice && len(s.Key) > 0 {
		var places [][2]int64
		var at [2]int64
		err = s.db.each(tx.ctx, tx.tx, "SELECT "+place+" FROM "+s.table+where+" ORDER BY "+place, values, []any{&at[0], &at[1]}, func() { places = append(places, at) })
		one := statement("", s.mine("=")+" AND "+heldNumber+" = $4", place)
		for i := 0; i < len(places) && err == nil; i++ {
			err = suspect(tx.exec(one, s.owner(places[i][0], places[i][1])...))
		}
	}
	if err != nil {
		return err
	}
	return suspect(tx.exec(checkNow))
}

// mine returns the condition for this task's rows ($1, $2) in the batches that compare so with $3.
func (*core) mine(compare string) string {
	return fmt.Sprintf(" WHERE %s = $1 AND %s = $2 AND %s %s $3", heldBy[0], heldBy[1], heldBy[2], compare)
}

// batch returns the position of a task whose last batch in the target is n. At the beginning it is "", as for any sink.
func batch(n int64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatInt(n, 10)
}
