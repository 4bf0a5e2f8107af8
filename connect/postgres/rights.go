package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
)

// sequencesQuery lists the sequences that fill other columns than $2 of the table $1, and that this role may not use.
const sequencesQuery = `SELECT s.oid::regclass::text FROM pg_attrdef
JOIN pg_class t ON t.oid = adrelid JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum
JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = pg_attrdef.oid AND refclassid = 'pg_class'::regclass JOIN pg_class s ON s.oid = refobjid
WHERE adrelid = to_regclass($1) AND NOT t.relhasrules AND attname <> ALL ($2::text[]) AND pg_get_expr(adbin, adrelid) LIKE 'nextval(%'
	AND CASE s.relkind WHEN 'S' THEN NOT has_sequence_privilege(s.oid, 'USAGE, UPDATE') END`

// mayWrite returns the error that the first write would have for a lack of rights, while the earlier program can still go on.
// Describe has checked the target. We have the server plan statements rather than read the grants: it knows of columns,
// views and roles. As at a write, each such error is an outage.
func (s *core) mayWrite(ctx context.Context) error {
	d := &s.db
	var readOnly bool
	if err := d.row(ctx, d.conn, "SELECT current_setting('transaction_read_only')::boolean").Scan(&readOnly); err != nil {
		return err
	} else if readOnly {
		return errAgain{errors.New("the server allows only a read-only transaction: connect to the primary, or turn default_transaction_read_only off")}
	}
	err := d.exec(ctx, "EXPLAIN INSERT INTO "+d.positions+" AS p (topology, task, run, incarnation, position) VALUES ('', '', 0, 0, '') "+
		"ON CONFLICT (topology, task) DO UPDATE SET run = 0, incarnation = 0, position = '' WHERE p.position = ''")
	if err != nil {
		return needs(err, "SELECT, INSERT and UPDATE")
	}
	if s.Hold {
		if err := s.probeHeld(ctx); err != nil {
			return needs(err, "SELECT, INSERT and DELETE")
		}
	}
	var sequence string
	err = d.row(ctx, d.conn, sequencesQuery, table(s.Table), s.list()).Scan(&sequence)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	return bolt.Outage(fmt.Errorf("permission denied for sequence %s, which fills a column: grant USAGE on it", sequence))
}

// needs adds the remedy to the error of a missing permission on a table.
func needs(err error, rights string) error {
	if sqlState(err) != "42501" {
		return err
	}
	return fmt.Errorf("%w: grant %s on it", err, rights)
}

// probeHeld has the server check the rights to hold rows and to move them.
func (s *core) probeHeld(ctx context.Context) error {
	columns := quote(slices.Concat(heldBy, []string{heldNumber}, s.names())...)
	if err := s.db.exec(ctx, fmt.Sprintf("EXPLAIN INSERT INTO %s (%s) SELECT %[2]s FROM %[1]s", table(s.Held), columns)); err != nil {
		return err
	}
	return s.db.exec(ctx, "EXPLAIN DELETE FROM "+table(s.Held))
}
