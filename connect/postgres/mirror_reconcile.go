package postgres

import (
	"fmt"
	"slices"
	"strings"
)

// This file compares rows by their contents: the whole table with the target, and the deletes of a
// target without a key. Contents are compared as text, since a type such as json has no equality.

// texts returns the contents of a row as one value, in which NULL equals NULL.
func (t *target) texts(value func(column int) string) string {
	return "ARRAY[" + t.listOf(func(i int) string { return value(i) + `::text COLLATE "C"` }) + "]"
}

// hashing calls f while the planner avoids nested loops. It has no statistics of the stage, and
// might compare each row with each other one.
func hashing(tx transaction, f func() error) error {
	return inTurn(
		func() error { return tx.exec("SET LOCAL enable_nestloop = off") },
		f,
		func() error { return tx.exec("SET LOCAL enable_nestloop = DEFAULT") })
}

// reconcile makes the target equal to a relation of writes. It touches no row that is right.
func (t *target) reconcile(tx transaction, rows string, how change) error {
	how.keys, how.rows = true, new(int64)
	empty, err := t.isEmpty(tx)
	switch {
	case err != nil:
		return err
	case empty:
		return how.run(tx, statement{text: t.insert(rows)})
	case t.keyless():
		return hashing(tx, func() error { return t.reconcileCopies(tx, rows, how) })
	}
	return hashing(tx, func() error { return t.reconcileKeys(tx, rows, how) })
}

func (t *target) reconcileKeys(tx transaction, rows string, how change) error {
	target := table(t.of.Table) + " t"
	found := rows + " WHERE " + t.sameKey(t.wanted)
	return inTurn(
		func() error {
			return how.run(tx, statement{text: "DELETE FROM " + target + " WHERE NOT EXISTS (SELECT FROM " + found + ")"})
		},
		func() error { return t.deleteTwins(tx) },
		func() error {
			differs := found + " AND " + t.texts(t.present) + " <> " + t.texts(t.wanted)
			return t.update(tx, differs, nil, how)
		},
		func() error {
			absent := " WHERE NOT EXISTS (SELECT FROM " + target + " WHERE " + t.sameKey(t.wanted) + ")"
			return how.run(tx, statement{text: t.insert(rows + absent)})
		})
}

// sameKey returns the condition that the target's row has a key. The server can hash or merge by it.
func (t *target) sameKey(value func(column int) string) string {
	var all []string
	for _, i := range t.row.key {
		format := "%[1]s = %[2]s"
		if t.nullable(i) { // arrays are equal if both have NULL
			format = "ARRAY[%[1]s::%[3]s] = ARRAY[%[2]s::%[3]s] AND (%[1]s IS NULL) = (%[2]s IS NULL)"
		}
		all = append(all, fmt.Sprintf(format, t.present(i), value(i), t.types[i].bare))
	}
	return strings.Join(all, " AND ")
}

// deleteTwins deletes the rows that share a key, as a unique index allows where that has a NULL.
func (t *target) deleteTwins(tx transaction) error {
	if !slices.ContainsFunc(t.row.key, t.nullable) {
		return nil
	}
	twin := func(i int) string { return "s." + quote(t.of.Columns[i].Name) }
	return tx.exec(fmt.Sprintf("DELETE FROM %s t USING (SELECT %s FROM %[1]s WHERE num_nulls(%[2]s) > 0 "+
		"GROUP BY %[2]s HAVING count(*) > 1) s WHERE %[3]s", table(t.of.Table), quote(t.of.Key...), t.sameKey(twin)))
}

// reconcileCopies is for a target without a key.
func (t *target) reconcileCopies(tx transaction, rows string, how change) error {
	target := table(t.of.Table) + " t"
	if err := tx.exec(t.deleteWhere("", rows, "k > coalesce(n, 0)")); err != nil {
		return err
	}
	lacking := fmt.Sprintf("(SELECT s.*, %s AS texts, row_number() OVER (PARTITION BY %[1]s) AS k FROM %s) s "+
		"LEFT JOIN (SELECT %s AS texts, count(*) AS n FROM %s GROUP BY 1) h USING (texts) WHERE k > coalesce(n, 0)",
		t.texts(t.wanted), rows, t.texts(t.present), target)
	return how.run(tx, statement{text: t.insert(lacking)})
}

// deleteCopies deletes one row of a target without a key for each write. If these are few, an index finds them.
func (t *target) deleteCopies(tx transaction, rows string, values []any, few bool) (n int64, err error) {
	among := fmt.Sprintf(" JOIN (SELECT DISTINCT %s AS texts FROM %s) w ON w.texts = %s",
		t.texts(t.wanted), rows, t.texts(t.present))
	i := t.of.column(t.indexed)
	if few && i >= 0 && !t.types[i].array {
		among += fmt.Sprintf(" WHERE %[1]s = ANY (ARRAY(SELECT DISTINCT %[2]s FROM %[3]s)) "+
			"OR %[1]s IS NULL AND EXISTS (SELECT FROM %[3]s WHERE s.c%[4]d IS NULL)", t.present(i), t.wanted(i), rows, i)
	}
	statement := t.deleteWhere(among, rows, "k <= n")
	if few { // the server may compare each row that it finds with the whole array
		statement += " AND t.ctid = ANY (ARRAY(SELECT place FROM askback_gone))"
	}
	err = hashing(tx, func() (err error) {
		n, err = tx.count(statement, values...)
		return err
	})
	return n, err
}

// deleteWhere returns the statement that deletes, among some rows of the target, those that meet a
// condition. In that, a row is the k-th one with its contents, and n writes have these.
func (t *target) deleteWhere(among, rows, condition string) string {
	return fmt.Sprintf(`WITH askback_gone AS (SELECT part, place FROM (
			SELECT t.tableoid AS part, t.ctid AS place, %[2]s AS texts, row_number() OVER (PARTITION BY %[2]s) AS k
			FROM %[1]s t%[3]s
		) h LEFT JOIN (SELECT %[4]s AS texts, count(*) AS n FROM %[5]s GROUP BY 1) w USING (texts) WHERE %[6]s)
		DELETE FROM %[1]s t WHERE (t.tableoid, t.ctid) IN (TABLE askback_gone)`,
		table(t.of.Table), t.texts(t.present), among, t.texts(t.wanted), rows, condition)
}
