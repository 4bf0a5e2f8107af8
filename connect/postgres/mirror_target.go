package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
)

// A target is what a mirror has read of its table at the claim. Its slices are by column.
type target struct {
	types      []columnType
	columns    []declaration
	nullsSide  []bool // it takes NULL if its side of a table.Pair is missing
	checksText bool   // the server refuses text that is not UTF-8
	layout     layout
}

// A declaration is what the catalog says of a column.
type declaration struct {
	declared string // "": there is no such column
	notNull  bool
	always   bool // it is GENERATED ALWAYS AS IDENTITY, so no UPDATE can set it
}

// ties are what else a mirror knows of its table. They are read again when they matter.
type ties struct {
	others, qualified string // the stored columns that it does not write, without and with a qualifier
	linked            bool   // a delete from the target changes rows that refer to it
	cascades          bool   // a delete from another table deletes rows of the target
	indexed           string // a column that it writes and that begins an index, or ""
}

// tiesQuery returns those of the table $1, of which the mirror writes the columns $2.
const tiesQuery = `WITH tree AS (SELECT to_regclass($1) UNION SELECT relid FROM pg_partition_tree(to_regclass($1)))
SELECT coalesce(string_agg(', ' || quote_ident(attname), ''), ''),
	coalesce(string_agg(', t.' || quote_ident(attname), ''), ''),
	EXISTS (SELECT FROM pg_constraint WHERE confrelid IN (TABLE tree) AND confdeltype <> 'a'),
	EXISTS (SELECT FROM pg_constraint WHERE conrelid IN (TABLE tree) AND confdeltype = 'c'),
	coalesce((SELECT a.attname::text FROM pg_index JOIN pg_class i ON i.oid = indexrelid JOIN pg_am m ON m.oid = i.relam
		JOIN pg_attribute a ON a.attrelid = indrelid AND a.attnum = indkey[0]
		WHERE indrelid = to_regclass($1) AND amname = 'btree' AND indpred IS NULL AND a.attname = ANY ($2::text[])
		ORDER BY indexrelid LIMIT 1), '')
FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
	AND attname <> ALL ($2::text[])`

func (m *mirror) readTies(ctx context.Context, q querier) error {
	found := m.db.row(ctx, q, tiesQuery, table(m.of.Table), m.of.list())
	return found.Scan(&m.others, &m.qualified, &m.linked, &m.cascades, &m.indexed)
}

// describe reads the target, makes the sink's tables, and checks the rights to write.
func (m *mirror) describe(ctx context.Context) error {
	d := &m.db
	return inTurn(
		func() error { return m.readTarget(ctx) },
		func() error { return d.mayDelete(ctx, m.of) },
		func() error { return d.ready(ctx) },
		func() error { return d.create(ctx, m.stage, stageColumns) },
		func() error {
			const probe = "EXPLAIN WITH d AS (DELETE FROM %s RETURNING sink, serial, op, vals) INSERT INTO %[1]s TABLE d"
			return needs(d.exec(ctx, fmt.Sprintf(probe, m.stage)), "SELECT, INSERT and DELETE")
		},
		func() error { return m.readTies(ctx, d.conn) })
}

func (m *mirror) readTarget(ctx context.Context) (err error) {
	d := &m.db
	if err := d.respell(ctx, m.of); err != nil {
		return err
	}
	m.columns, err = m.declarations(ctx, d.conn) // first, so that a change from here on is noticed
	if err != nil {
		return err
	}
	if err := d.exec(ctx, m.probe()); err != nil {
		return err
	}
	m.types, err = d.columnTypes(ctx, m.of)
	if err != nil {
		return err
	}
	m.row.warnOfLoss(m.of, m.types, m.writer.Notice)
	m.nullsSide = make([]bool, len(m.types))
	var types, forms []string
	for i, t := range m.types {
		m.nullsSide[i] = len(m.row.sides[i]) > 0 && !t.notNull && m.rules.MirrorsHeal()
		nulls := ""
		if m.nullsSide[i] {
			nulls = " or NULL"
		}
		types, forms = append(types, t.declared+nulls), append(forms, formOf(t)+nulls)
	}
	m.layout = layout{
		Shape: fmt.Sprintf("table %s, key %v, columns %v", m.of.Table, m.of.Key, m.of.Columns),
		Types: strings.Join(types, ", "), Forms: strings.Join(forms, ", "),
	}
	return d.row(ctx, d.conn, "SELECT getdatabaseencoding() <> 'SQL_ASCII'").Scan(&m.checksText)
}

// formOf returns a name that is the same for types whose values are encoded alike.
func formOf(t columnType) string {
	switch {
	case t.integer():
		return "integer"
	case t.textual && !t.array:
		return "text"
	}
	return t.bare
}

// probe is Config.probe for a table whose identity columns get the job's values.
func (m *mirror) probe() string {
	nulls := strings.TrimSuffix(strings.Repeat("NULL, ", len(m.columns)), ", ")
	probe := "EXPLAIN " + m.insertInto() + " VALUES (" + nulls + ")"
	if m.keyless() {
		return probe
	}
	var set []string
	for i, col := range m.of.Columns {
		if !m.columns[i].always && !slices.Contains(m.row.key, i) {
			set = append(set, quote(col.Name)+" = EXCLUDED."+quote(col.Name))
		}
	}
	probe += " ON CONFLICT (" + quote(m.of.Key...) + ") DO "
	if len(set) == 0 {
		return probe + "NOTHING"
	}
	return probe + "UPDATE SET " + strings.Join(set, ", ")
}

func (m *mirror) keyless() bool { return len(m.of.Key) == 0 }

func (m *mirror) declarations(ctx context.Context, q querier) ([]declaration, error) {
	const query = "SELECT attname::text, format_type(atttypid, atttypmod), attnotnull, attidentity = 'a' " +
		"FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0"
	all := make([]declaration, len(m.of.Columns))
	var name string
	var one declaration
	places := []any{&name, &one.declared, &one.notNull, &one.always}
	err := m.db.each(ctx, q, query, []any{table(m.of.Table)}, places, func() {
		i := m.of.column(name)
		if i >= 0 {
			all[i] = one
		}
	})
	return all, err
}

// errAltered ends an incarnation. The next claim reads the new types.
var errAltered = errors.New("has another type now")

// sameTypes makes sure that no value was cast to a type that its column has had earlier.
func (m *mirror) sameTypes(tx transaction) error {
	now, err := m.declarations(tx.ctx, tx.tx)
	if err != nil {
		return err
	}
	for i, column := range now {
		if column != m.columns[i] && column.declared != "" {
			return fmt.Errorf("column %q %w", m.of.Columns[i].Name, errAltered)
		}
	}
	return nil
}

// mayReplace returns an error if the target has rows of others.
func (m *mirror) mayReplace(tx transaction) error {
	if m.ledger.Owns == m.of.Table || m.of.TakeOver {
		return nil
	}
	empty, err := m.isEmpty(tx)
	if err != nil || empty {
		return err
	}
	const remedy = "empty it, or set Config.TakeOver to have them replaced, and resume"
	return bolt.Permanent(fmt.Errorf("%w: it has rows that this job has not written: %s", bolt.ErrOutputExists, remedy))
}

func (m *mirror) isEmpty(tx transaction) (empty bool, err error) {
	err = m.db.row(tx.ctx, tx.tx, "SELECT NOT EXISTS (SELECT FROM "+table(m.of.Table)+")").Scan(&empty)
	return empty, err
}

// deed is the comment of the stage. It shows whose the target's rows are if the position is lost.
func (m *mirror) deed() string {
	return fmt.Sprintf("askback: mirror %d has written table %x", m.id, m.of.Table)
}

func (m *mirror) readDeed(ctx context.Context) error {
	const query = "SELECT obj_description(to_regclass($1), 'pg_class') IS NOT DISTINCT FROM $2"
	return m.db.row(ctx, m.db.conn, query, m.stage, m.deed()).Scan(&m.hasDeed)
}

// writeDeed writes it once the mirror owns its target. A role that does not own the stage goes without.
func (m *mirror) writeDeed(tx transaction) error {
	if m.hasDeed {
		return nil
	}
	var may bool
	const query = "SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = to_regclass($1)"
	if err := m.db.row(tx.ctx, tx.tx, query, m.stage).Scan(&may); err != nil || !may {
		return err
	}
	return tx.exec("COMMENT ON TABLE " + m.stage + " IS '" + m.deed() + "'")
}

// inTurn calls functions until one fails.
func inTurn(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}
