package postgres

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	tables "github.com/askback/askback/table"
)

// A mirror notices values that others have changed by a checksum in its ledger. A comparison of all rows sets it.
// Each round subtracts the rows of its keys as they were, and adds them as they are then, so a foreign change stays in
// the difference even if the job writes over it. From time to time an audit sums up the targets.
//
// If that gives another sum, the mirror suspects its targets. It asks for the whole table as in doubt, but goes on
// applying rounds and does not warn: the cause may be a cascade or a trigger.
//
// The server's statistics and xmin would be cheaper. But both also count writes to the target's own columns, and the
// statistics are late, and lost in a crash.

// A checksum is the sum of the hashes of some rows, in the columns that the mirror writes. The server computes it.
type checksum uint64

// checksums is their number. It divides 1<<64, so they can be added and subtracted before they are reduced.
const checksums = 1 << 62

// sum returns the checksum of a relation, in which a row has some values.
func (t *target) sum(tx transaction, value func(column int) string, rows string, values ...any) (checksum, error) {
	const query = "SELECT (coalesce(sum(hashtextextended(%s::text, %d)), 0) %% %d)::bigint FROM %s"
	var sum int64
	text := fmt.Sprintf(query, t.texts(value), t.index, int64(checksums), rows)
	err := t.db.row(tx.ctx, tx.tx, text, values...).Scan(&sum)
	return checksum(sum), err
}

func (t *target) sumOfAll(tx transaction) (checksum, error) {
	return t.sum(tx, t.present, table(t.of.Table)+" t")
}

// sumOfKeys returns the checksum of the rows that the keys of the updates have now, and those of another op. Without a
// key the writes themselves are the rows.
func (s *share) sumOfKeys(tx transaction, op tables.Op) (sum checksum, err error) {
	ops, n := []tables.Op{op}, s.want[op-tables.Insert]
	if !s.keyless() {
		ops = append(ops, tables.Update)
		n += s.want[tables.Update-tables.Insert]
	}
	if n == 0 {
		return 0, nil
	}
	rows, values := s.writes(ops...)
	if s.keyless() {
		return s.sum(tx, s.wanted, rows, values...)
	}
	matches, err := s.matches(tx, rows, values)
	if err != nil {
		return 0, err
	}
	for _, match := range matches {
		part, err := s.sum(tx, s.present, table(s.of.Table)+" t, "+rows+" WHERE "+match, values...)
		if err != nil {
			return 0, err
		}
		sum += part
	}
	return sum, nil
}

// sumAfterComparison returns the checksum of targets that were made equal to their shares; nil if it is unknown. It is
// that of the job's rows, since others may have written meanwhile. Only a target knows what a trigger has made of them.
func sumAfterComparison(tx transaction, shares []*share) (*checksum, error) {
	var disturbed bool
	sum, err := total(shares, func(s *share) (checksum, error) {
		if !s.triggers || s.keyless() {
			return s.sum(tx, s.wanted, s.staged(s.among))
		}
		sum, err := s.sumOfAll(tx)
		if err == nil && !disturbed {
			disturbed, err = s.hasForeignRow(tx)
		}
		return sum, err
	})
	if err != nil || disturbed {
		return nil, err
	}
	return &sum, nil
}

// hasForeignRow reports whether a row differs from the job's, although the comparison has not written it. The
// transaction has a lock on its own id, and on that of the savepoint in which it compares.
func (s *share) hasForeignRow(tx transaction) (has bool, err error) {
	const query = `SELECT count(*) > 0 FROM %s t WHERE NOT EXISTS (SELECT FROM %s WHERE %s = %s)
		AND NOT t.xmin = ANY (ARRAY(
			SELECT transactionid FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'transactionid'))`
	text := fmt.Sprintf(query, table(s.of.Table), s.staged(s.among), s.texts(s.present), s.texts(s.wanted))
	err = hashing(tx, func() error { return s.db.row(tx.ctx, tx.tx, text).Scan(&has) })
	return has, err
}

// total adds up a checksum of each item.
func total[T any](items []T, of func(T) (checksum, error)) (sum checksum, err error) {
	for _, item := range items {
		part, err := of(item)
		if err != nil {
			return 0, err
		}
		sum += part
	}
	return sum % checksums, nil
}

// applySumming is apply, which also brings the checksum of a ledger up to date if it succeeds.
func applySumming(tx transaction, shares []*share, how change, l *ledger) error {
	if l.Sum == nil {
		return apply(tx, shares, how)
	}
	before, err := total(shares, func(s *share) (checksum, error) { return s.sumOfKeys(tx, tables.Delete) })
	if err != nil {
		return err
	}
	if err := apply(tx, shares, how); err != nil {
		return err
	}
	if slices.ContainsFunc(shares, (*share).missedDeletes) {
		l.Sum = nil
		return nil
	}
	after, err := total(shares, func(s *share) (checksum, error) { return s.sumOfKeys(tx, tables.Insert) })
	if err != nil {
		return err
	}
	l.Sum = new((*l.Sum - before + after) % checksums)
	return nil
}

// missedDeletes reports whether a cascade has taken rows first. Their values are gone, and so the checksum is unknown.
func (s *share) missedDeletes() bool {
	const deletes = tables.Delete - tables.Insert
	return s.got[deletes] < s.want[deletes]
}

// audit returns the number for ledger.Suspects. It reads the targets only if that is due.
func (m *mirror) audit(tx transaction, l ledger) (suspects uint64, err error) {
	began := time.Now()
	awaitsCascade := !m.counter.shortSince.IsZero()
	if l.Suspects != 0 || awaitsCascade || began.Before(m.audits.next) || !m.rules.MirrorsHeal() {
		return l.Suspects, nil
	}
	// The scan is made also for an unknown checksum: its duration spaces the comparisons.
	sum, err := total(m.targets, func(t *target) (checksum, error) { return t.sumOfAll(tx) })
	m.audits.done(began)
	if err != nil || l.Sum != nil && sum == *l.Sum {
		return 0, err
	}
	return rand.Uint64() | 1, nil
}

// unheard is how long a wrapped mirror may suspect its targets. A Begin may be on its way for another reason.
const unheard = 5 * time.Second

// refuseUnheard fails a mirror whose targets differ, and which cannot ask for the whole table.
func (m *mirror) refuseUnheard() error {
	l, since := m.ledger, m.doubts.since
	suspects := l.Suspects != 0 && l.Sum != nil && !since.IsZero() && time.Since(since) > unheard
	if !suspects || m.board.heard.Load() || !m.rules.RefusesRisks() {
		return nil
	}
	return bolt.Permanent(failure.Setting.Errorf("postgres: table %s has other values than the job's rows, "+
		"and the mirror cannot ask for all rows, since a type wraps it: pass it to table.To as it is, and resume",
		m.of.Table))
}
