package postgres

import (
	"errors"
	"fmt"
	"time"

	tables "github.com/askback/askback/table"
)

// Rounds go to the backlog if they are the whole table, or if the target has refused a row. Each try
// applies their net changes, so a row that was corrected meanwhile is no longer among them.

// A pace says when a backlog that was refused is tried again.
type pace struct {
	soonest time.Time     // if a round has been added
	latest  time.Time     // if not: the table may have been changed
	pause   time.Duration // the last one before latest
	added   bool
}

// failed follows a try, which has begun at a time. Tries take a tenth of the time at most.
func (p *pace) failed(began time.Time) {
	now := time.Now()
	rest := max(100*time.Millisecond, 9*now.Sub(began))
	p.pause = min(max(time.Second, 2*p.pause), 8*time.Second)
	p.soonest, p.latest, p.added = now.Add(rest), now.Add(max(rest, p.pause)), false
}

func (p *pace) due() time.Time {
	if p.added {
		return p.soonest
	}
	return p.latest
}

// catchUp tries to apply the backlog of a ledger, and changes that. If the target refuses, the
// transaction can go on, and refused is the alert.
func (m *mirror) catchUp(tx transaction, l *ledger) (refused, err error) {
	b := &l.Backlog
	if err := inTurn(
		func() error { return m.sameTypes(tx) },
		func() error { return m.readTies(tx.ctx, tx.tx) },
		func() error { return m.mayReplace(tx) },
		func() error { return m.net(tx, b) },
	); err != nil {
		return nil, err
	}
	rounds := m.serials(0, b.UpTo)
	want, flawed, err := m.tally(tx, rounds)
	switch {
	case err != nil:
		return nil, err
	case want.all() != b.Writes || b.Whole && want != counts{b.Rows}:
		return nil, m.lostWrites()
	case flawed:
		return m.blameFlaw(tx, rounds)
	}
	err = m.swapping(func(swaps bool) error {
		return tx.attempt(true, func() error { return refusalOf(m.applyBacklog(tx, *b, want, swaps)) })
	})
	if isRefusal(err) {
		return m.blame(tx, *b, err)
	}
	if err != nil {
		return nil, err
	}
	l.Owns, l.Rows, l.Backlog = m.of.Table, new(b.Rows), backlog{}
	return nil, tx.exec("DELETE FROM " + m.stage + " WHERE " + rounds)
}

func (m *mirror) lostWrites() error {
	return misfit("table " + m.of.Held + " lacks writes that were staged")
}

// An objection is the refusal of rows by the mirror itself. It quotes no value.
type objection string

func (o objection) Error() string { return string(o) }

// refusalOf marks an error that rows may have caused.
func refusalOf(err error) error {
	if errors.As(err, new(objection)) {
		return refusal{err}
	}
	return suspect(err)
}

func (m *mirror) applyBacklog(tx transaction, b backlog, want counts, swaps bool) error {
	rounds := m.serials(0, b.UpTo)
	if !b.Whole {
		return inTurn(
			func() error { return m.applyStaged(tx, rounds, want, swaps) },
			func() error { return tx.exec(checkNow) })
	}
	if err := m.reconcile(tx, m.staged(rounds), swaps); err != nil {
		return err
	}
	if err := tx.exec(checkNow); err != nil {
		return err
	}
	n, err := m.count(tx)
	if err == nil && (n > b.Rows || n < b.Rows && !m.cascades) {
		return objection(fmt.Sprintf("it would have %d rows, and the job has %d: a trigger or policy skips or adds rows, "+
			"or the table takes two keys of the program for one", n, b.Rows))
	}
	return err
}

// net leaves at most one write of each key in a backlog, as fold does. So the stage does not grow
// beyond the table, however long a row is refused.
func (m *mirror) net(tx transaction, b *backlog) error {
	if b.Net {
		return nil
	}
	// The last write of a key stays, with the op for the number of rows that all of them add. A role
	// need not have the right to update the stage.
	rounds := m.serials(0, b.UpTo)
	statement := fmt.Sprintf(`WITH keys AS (
			SELECT %[3]s AS key, max(serial) AS last, sum((op = %[4]d)::int - (op = %[6]d)::int) AS adds
			FROM %[1]s WHERE %[2]s GROUP BY 1 HAVING count(*) > 1
		), gone AS (
			DELETE FROM %[1]s USING keys WHERE %[2]s AND %[3]s = key RETURNING sink, serial, op, vals, last, adds
		), kept AS (
			INSERT INTO %[1]s SELECT sink, serial, CASE adds WHEN 1 THEN %[4]d WHEN 0 THEN %[5]d ELSE %[6]d END, vals
			FROM gone WHERE serial = last AND (op <> %[6]d OR adds <> 0) RETURNING 1
		) SELECT (SELECT count(*) FROM gone) - (SELECT count(*) FROM kept),
			EXISTS (SELECT FROM %[1]s WHERE %[2]s AND %[3]s IS NULL)`,
		m.stage, rounds, m.extra(keyHash), tables.Insert, tables.Update, tables.Delete)
	var fewer int64
	var keyless bool
	err := hashing(tx, func() error { return m.db.row(tx.ctx, tx.tx, statement).Scan(&fewer, &keyless) })
	if err == nil && keyless {
		return misfit("an earlier release has staged writes that it refuses")
	}
	b.Writes, b.Net = b.Writes-fewer, true
	return err
}

// tally counts staged writes, and reports whether any has a flaw.
func (m *mirror) tally(tx transaction, condition string) (all counts, flawed bool, err error) {
	var op tables.Op
	var n, flaws int64
	query := fmt.Sprintf("SELECT op, count(*), count(%s) FROM %s WHERE %s AND op BETWEEN %d AND %d GROUP BY 1",
		m.extra(flawText), m.stage, condition, tables.Insert, tables.Delete)
	err = m.db.each(tx.ctx, tx.tx, query, nil, []any{&op, &n, &flaws}, func() {
		all[op-tables.Insert] = n
		flawed = flawed || flaws > 0
	})
	return all, flawed, err
}
