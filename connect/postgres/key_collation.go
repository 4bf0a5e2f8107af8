package postgres

import (
	"context"
	"slices"
	"strings"
	"unicode"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
)

// collationsQuery lists the columns of the table $1 that have a nondeterministic collation, or have one
// in a unique index.
const collationsQuery = `SELECT attname::text FROM pg_attribute WHERE attrelid = to_regclass($1) AND EXISTS (
	SELECT FROM pg_collation c WHERE NOT collisdeterministic AND (c.oid = attcollation OR EXISTS (
		SELECT FROM pg_index, unnest(indkey::int2[], indcollation::oid[]) part (number, rule)
		WHERE indrelid = attrelid AND indisunique AND number = attnum AND rule = c.oid)))`

func (s *core) readCollations(ctx context.Context) error {
	s.collated = nil
	if !s.rt.BySinkKey() || !s.db.refusesRisks() {
		return nil
	}
	var name string
	return s.db.each(ctx, s.db.conn, collationsQuery, []any{table(s.Table)}, []any{&name}, func() {
		if slices.Contains(s.Key, name) {
			s.collated = append(s.collated, s.column(name))
		}
	})
}

// checkCollation refuses the row that was read last if the table may take its key for one that NewKey sends to another
// task. A nondeterministic collation can equate letters with and without an accent, or two encodings of one letter.
func (s *core) checkCollation() error {
	for _, i := range s.collated {
		text, _ := s.row[i].(string)
		if strings.ContainsFunc(text, hasOtherSpellings) {
			return bolt.Permanent(failure.Setting.Errorf("postgres: table %s: the collation of column %q may take two "+
				"keys for one that go to different tasks, so a row could end on a stale value: "+
				"give the sink one task, "+
				"or use stream.ToKeyed with a key that is the same for all spellings", s.Table, s.Columns[i].Name))
		}
	}
	return nil
}

// hasOtherSpellings is false for the characters whose spellings appendFolded makes equal.
func hasOtherSpellings(r rune) bool {
	plain := unicode.In(r, unicode.Letter, unicode.Digit, unicode.Punct) || r == '+' || unicode.IsSpace(r)
	return r > unicode.MaxASCII || !plain
}
