package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/askback/askback/bolt"
)

// A row that is held reaches the target when its tuple can no longer be given up. So where the operator has retries or a
// policy, each row is tried out when it is held: it is written to the target, and taken back.

// rivalsQuery lists how rows of the table $1 with the columns $2 can bear on each other: the expressions of each unique
// index, and an empty text for an exclusion constraint or a foreign key to the table itself.
const rivalsQuery = `SELECT CASE WHEN indisexclusion THEN '' ELSE
	(SELECT string_agg(pg_get_indexdef(indexrelid, k, false), ', ' ORDER BY k) FROM generate_series(1, indnkeyatts) k) END
FROM pg_index WHERE indrelid = to_regclass($1) AND (indisunique OR indisexclusion) AND (indexprs IS NOT NULL OR EXISTS (
	SELECT FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY (indkey) AND (attname = ANY ($2::text[]) OR attgenerated <> '')))
UNION ALL SELECT '' FROM pg_constraint WHERE conrelid = to_regclass($1) AND confrelid = conrelid`

// findRivals returns the condition for the held rows on which it may depend whether the target takes those of batch $3 from
// number $4 on; "" if there can be none.
func (s *held) findRivals(ctx context.Context) (string, error) {
	var conditions []string
	var index string
	all := false
	err := s.db.each(ctx, s.db.conn, rivalsQuery, []any{table(s.Table), s.list()}, []any{&index}, func() {
		all = all || index == ""
		conditions = append(conditions, fmt.Sprintf("(%s) IN (SELECT %[1]s FROM %s%s AND %s >= $4)", index, s.table, s.mine("="), heldNumber))
	})
	switch {
	case all, len(s.Key) > 0 && len(conditions) > 1: // an update may also free a value
		return "true", err
	case len(s.Key) > 0:
		return "", err
	}
	return strings.Join(conditions, " OR "), err
}

// holdTried holds the gathered rows if the target would take them.
func (s *held) holdTried(tx transaction) error {
	var fresh bool
	err := tx.attempt(true, func() (err error) {
		fresh, err = s.hold(tx, s.all())
		return err
	})
	switch {
	case isRefusal(err):
		return s.confirm(tx, err)
	case err != nil || !fresh: // not fresh: they were tried, and the answer to the commit was lost
		return err
	}
	return s.tryOut(tx)
}

// tryOut returns the target's refusal of the gathered rows, which have just been held, and leaves the target as it is.
func (s *held) tryOut(tx transaction) error {
	return tx.attempt(false, func() error {
		if s.rivals != "" {
			earlier := fmt.Sprintf("%s AND (%s < $3 OR %s < $4) AND (%s)", s.mine("<="), heldBy[2], heldNumber, s.rivals)
			_, err := s.moveDeletes(tx, s.closed.Last+1, s.number(0))
			if err == nil {
				err = s.copy(tx, earlier, s.owner(s.closed.Last+1, s.number(0)))
			}
			if isRefusal(err) {
				return bolt.Outage(fmt.Errorf("it refuses a row that it would have taken when that was held: %w", errors.Unwrap(err)))
			} else if err != nil {
				return err
			}
		}
		return s.rows.insert(tx, s.all())
	})
}

// confirm takes the refusal of rows by the table of held rows. Its rules are a copy of those that the target once had, and it
// has no triggers, so only the target can tell whether the rows are to blame.
func (s *held) confirm(tx transaction, refused error) error {
	if err := tx.attempt(false, func() error { return s.rows.insert(tx, s.all()) }); err != nil {
		return err
	}
	return bolt.Outage(fmt.Errorf("it would take a row that %s refuses: %w: alter that table so that it takes the row", s.table, errors.Unwrap(refused)))
}
