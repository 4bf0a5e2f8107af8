package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
)

// A target is one table of a mirror.
type target struct {
	db    *database
	of    *Config
	row   *mirrorRow
	stage string // quoted
	id    int64  // marks the staged rows of its mirror
	index int    // among the targets of its mirror
	group string // all tables of its mirror, as the literal of an array

	// Under the mirror's lock.
	ties
	hasDeed bool
	written bool // since its types were checked

	// What the claim has read. The slices are by column.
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
	number   int  // a column that is dropped and added again gets another
}

// ties are what else a mirror knows of its table. They are read again when they matter.
type ties struct {
	others, qualified string // the stored columns that it does not write, without and with a qualifier
	linked            bool   // a delete from the target changes rows that refer to it
	cascades          bool   // a delete from another table deletes rows of the target
	indexed           string // a column that it writes and that begins an index, or ""
	tied              bool   // a foreign key leads from it to a target of its mirror, or from one to it
	triggers          bool   // it is a table with a trigger, which may store other values than it is given
}

// tiesQuery returns those of the table $1, of which the mirror writes the columns $2. $3 is target.group.
const tiesQuery = `WITH tree AS (SELECT to_regclass($1) UNION SELECT relid FROM pg_partition_tree(to_regclass($1))),
	targets AS (SELECT to_regclass(unnest($3::text[])))
SELECT coalesce(string_agg(', ' || quote_ident(attname), ''), ''),
	coalesce(string_agg(', t.' || quote_ident(attname), ''), ''),
	EXISTS (SELECT FROM pg_constraint WHERE confrelid IN (TABLE tree) AND confdeltype <> 'a'),
	EXISTS (SELECT FROM pg_constraint WHERE conrelid IN (TABLE tree) AND confdeltype = 'c'),
	coalesce((SELECT a.attname::text FROM pg_index JOIN pg_class i ON i.oid = indexrelid JOIN pg_am m ON m.oid = i.relam
		JOIN pg_attribute a ON a.attrelid = indrelid AND a.attnum = indkey[0]
		WHERE indrelid = to_regclass($1) AND amname = 'btree' AND indpred IS NULL AND a.attname = ANY ($2::text[])
		ORDER BY indexrelid LIMIT 1), ''),
	EXISTS (SELECT FROM pg_constraint WHERE conrelid IN (TABLE targets) AND confrelid IN (TABLE targets)
		AND to_regclass($1) IN (conrelid, confrelid)),
	EXISTS (SELECT FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid
		WHERE tgrelid IN (TABLE tree) AND NOT tgisinternal AND relkind IN ('r', 'p'))
FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
	AND attname <> ALL ($2::text[])`

func (t *target) readTies(ctx context.Context, q querier) error {
	found := t.db.row(ctx, q, tiesQuery, table(t.of.Table), t.of.list(), t.group)
	return found.Scan(&t.others, &t.qualified, &t.linked, &t.cascades, &t.indexed, &t.tied, &t.triggers)
}

// describe reads the target, makes the sink's tables, and checks the rights to write.
func (t *target) describe(ctx context.Context, of *mirror) error {
	d := t.db
	return inTurn(
		func() error { return t.readTarget(ctx, of) },
		func() error { return d.mayDelete(ctx, t.of) },
		func() error { return d.ready(ctx) },
		func() error { return d.create(ctx, t.stage, stageColumns) },
		func() error {
			const probe = "EXPLAIN WITH d AS (DELETE FROM %s RETURNING sink, serial, op, vals) INSERT INTO %[1]s TABLE d"
			return needs(d.exec(ctx, fmt.Sprintf(probe, t.stage)), "SELECT, INSERT and DELETE")
		},
		func() error { return t.readTies(ctx, d.conn) },
		func() error { return t.readDeed(ctx) })
}

func (t *target) readTarget(ctx context.Context, of *mirror) (err error) {
	d := t.db
	if err := d.respell(ctx, t.of); err != nil {
		return err
	}
	t.columns, err = d.declarations(ctx, d.conn, t.of) // first, so that a change from here on is noticed
	if err != nil {
		return err
	}
	if err := d.exec(ctx, t.probe()); err != nil {
		return err
	}
	t.types, err = d.columnTypes(ctx, t.of)
	if err != nil {
		return err
	}
	if err := t.row.refuseUnmapped(d); err != nil {
		return err
	}
	t.nullsSide = make([]bool, len(t.types))
	var types, forms []string
	for i, typ := range t.types {
		t.nullsSide[i] = len(t.row.sides[i]) > 0 && !typ.notNull && of.rules.MirrorsHeal()
		nulls := ""
		if t.nullsSide[i] {
			nulls = " or NULL"
		}
		types, forms = append(types, typ.declared+nulls), append(forms, formOf(typ)+nulls)
	}
	t.layout = layout{
		Shape: fmt.Sprintf("table %s, key %v, columns %v", t.of.Table, t.of.Key, t.of.Columns) + t.row.packing,
		Types: strings.Join(types, ", "), Forms: strings.Join(forms, ", "), Fields: t.row.encoding(),
	}
	return d.row(ctx, d.conn, "SELECT getdatabaseencoding() <> 'SQL_ASCII'").Scan(&t.checksText)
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
func (t *target) probe() string {
	nulls := strings.TrimSuffix(strings.Repeat("NULL, ", len(t.columns)), ", ")
	probe := "EXPLAIN " + t.insertInto() + " VALUES (" + nulls + ")"
	if t.keyless() {
		return probe
	}
	var set []string
	for i, col := range t.of.Columns {
		if !t.columns[i].always && !slices.Contains(t.row.key, i) {
			set = append(set, quote(col.Name)+" = EXCLUDED."+quote(col.Name))
		}
	}
	probe += " ON CONFLICT (" + quote(t.of.Key...) + ") DO "
	if len(set) == 0 {
		return probe + "NOTHING"
	}
	return probe + "UPDATE SET " + strings.Join(set, ", ")
}

func (t *target) keyless() bool { return len(t.of.Key) == 0 }

func (d *database) declarations(ctx context.Context, q querier, c *Config) ([]declaration, error) {
	const query = "SELECT attname::text, format_type(atttypid, atttypmod), attnotnull, attidentity = 'a', attnum " +
		"FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0"
	all := make([]declaration, len(c.Columns))
	var name string
	var one declaration
	places := []any{&name, &one.declared, &one.notNull, &one.always, &one.number}
	err := d.each(ctx, q, query, []any{table(c.Table)}, places, func() {
		i := c.column(name)
		if i >= 0 {
			all[i] = one
		}
	})
	return all, err
}

// errAltered ends an incarnation. The next claim reads the new types.
var errAltered = errors.New("has another type now")

// sameTypes makes sure that no value was cast to a type that its column has had earlier.
func (t *target) sameTypes(tx transaction) error {
	now, err := t.db.declarations(tx.ctx, tx.tx, t.of)
	if err != nil {
		return err
	}
	for i, column := range now {
		column.number = t.columns[i].number // sameFiles compares it
		if column != t.columns[i] && column.declared != "" {
			return fmt.Errorf("column %q %w", t.of.Columns[i].Name, errAltered)
		}
	}
	t.written = false
	return nil
}

// mayReplace returns an error if the target has rows of others.
func (t *target) mayReplace(tx transaction, l ledger) error {
	if l.owns(t.of.Table) || t.of.TakeOver {
		return nil
	}
	empty, err := t.isEmpty(tx)
	if err != nil || empty {
		return err
	}
	const remedy = "empty it, or set Config.TakeOver to have them replaced, and resume"
	const text = "%w: table %s: it has rows that this job has not written: %s"
	return bolt.Permanent(fmt.Errorf(text, bolt.ErrOutputExists, t.of.Table, remedy))
}

func (t *target) isEmpty(tx transaction) (empty bool, err error) {
	err = t.db.row(tx.ctx, tx.tx, "SELECT NOT EXISTS (SELECT FROM "+table(t.of.Table)+")").Scan(&empty)
	return empty, err
}

// deed is the comment of the stage. It shows whose the target's rows are if the position is lost.
func (t *target) deed() string {
	return fmt.Sprintf("askback: mirror %d has written table %x", t.id, t.of.Table)
}

func (t *target) readDeed(ctx context.Context) error {
	const query = "SELECT obj_description(to_regclass($1), 'pg_class') IS NOT DISTINCT FROM $2"
	return t.db.row(ctx, t.db.conn, query, t.stage, t.deed()).Scan(&t.hasDeed)
}

// writeDeed writes it once the mirror owns its target. A role that does not own the stage goes without.
func (t *target) writeDeed(tx transaction) error {
	if t.hasDeed {
		return nil
	}
	var may bool
	const query = "SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = to_regclass($1)"
	if err := t.db.row(tx.ctx, tx.tx, query, t.stage).Scan(&may); err != nil || !may {
		return err
	}
	return tx.exec("COMMENT ON TABLE " + t.stage + " IS '" + t.deed() + "'")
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
