package postgres

import (
	"errors"
	"fmt"
	"slices"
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
	err = m.each(func(t *target) error {
		return inTurn(
			func() error { return t.sameTypes(tx) },
			func() error { return t.readTies(tx.ctx, tx.tx) },
			func() error { return t.mayReplace(tx, m.ledger) },
			func() error { return t.net(tx, b) })
	})
	if err != nil {
		return nil, err
	}
	b.Net = true
	shares, all, err := m.stagedShares(tx, 0, b.UpTo)
	flawed := slices.IndexFunc(shares, func(s *share) bool { return s.flawed })
	switch {
	case err != nil:
		return nil, err
	case all.all() != b.Writes || b.Whole && all != counts{b.Rows}:
		return nil, m.lostWrites()
	case flawed >= 0:
		return shares[flawed].blameFlaw(tx, *b)
	}
	var applied ledger
	err = swapping(func(swaps bool) error {
		applied = *l
		return tx.attempt(true, func() error { return refusalOf(m.applyBacklog(tx, &applied, shares, swaps)) })
	})
	if isRefusal(err) {
		return m.blame(tx, *b, shares, err)
	}
	if err != nil {
		return nil, err
	}
	if b.Whole {
		l.Files, err = m.files(tx)
	}
	if err != nil {
		return nil, err
	}
	l.Sum = applied.Sum
	l.Owns, l.Rows, l.Backlog = m.owns, new(b.Rows), backlog{}
	return nil, unstage(tx, shares)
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

// applyBacklog applies that of a ledger, and changes its checksum.
func (m *mirror) applyBacklog(tx transaction, l *ledger, shares []*share, swaps bool) error {
	how := change{swaps: swaps, joint: new(joint)}
	if !l.Backlog.Whole {
		return inTurn(
			func() error { return applySumming(tx, shares, how, l) },
			func() error { return tx.exec(checkNow) })
	}
	for _, s := range shares {
		if err := s.reconcile(tx, s.staged(s.among), how.of(s.target)); err != nil {
			return err
		}
	}
	if err := hashing(tx, func() error { return how.joint.run(tx) }); err != nil {
		return err
	}
	if err := tx.exec(checkNow); err != nil {
		return err
	}
	rows, err := m.count(tx)
	if err != nil {
		return err
	}
	for i, s := range shares {
		want := s.want.all()
		if rows[i] > want || rows[i] < want && !s.cascades {
			return objection(fmt.Sprintf("table %s would have %d rows, and the job has %d: a trigger or policy skips or "+
				"adds rows, or the table takes two keys of the program for one", s.of.Table, rows[i], want))
		}
	}
	l.Sum, err = sumAfterComparison(tx, shares)
	return err
}

// net leaves at most one write of each key in a backlog, as fold does. So the stage does not grow
// beyond the table, however long a row is refused.
func (t *target) net(tx transaction, b *backlog) error {
	if b.Net {
		return nil
	}
	// The last write of a key stays, with the op for the number of rows that all of them add. A role
	// need not have the right to update the stage.
	rounds := t.serials(0, b.UpTo)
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
		t.stage, rounds, t.extra(keyHash), tables.Insert, tables.Update, tables.Delete)
	var fewer int64
	var keyless bool
	err := hashing(tx, func() error { return t.db.row(tx.ctx, tx.tx, statement).Scan(&fewer, &keyless) })
	if err == nil && keyless {
		return misfit("it rejects writes that were staged in an earlier format")
	}
	b.Writes -= fewer
	return err
}

// tally counts staged writes, and reports whether any has a flaw.
func (t *target) tally(tx transaction, condition string) (all counts, flawed bool, err error) {
	var op tables.Op
	var n, flaws int64
	query := fmt.Sprintf("SELECT op, count(*), count(%s) FROM %s WHERE %s AND op BETWEEN %d AND %d GROUP BY 1",
		t.extra(flawText), t.stage, condition, tables.Insert, tables.Delete)
	err = t.db.each(tx.ctx, tx.tx, query, nil, []any{&op, &n, &flaws}, func() {
		all[op-tables.Insert] = n
		flawed = flawed || flaws > 0
	})
	return all, flawed, err
}
