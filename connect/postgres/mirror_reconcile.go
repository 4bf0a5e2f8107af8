package postgres

import (
	"fmt"
	"slices"
	"strings"
)

// This file compares rows by their contents: the whole table with the target, and the deletes of a
// target without a key. Contents are compared as text, since a type such as json has no equality.

// texts returns the contents of a row as one value, in which NULL equals NULL.
func (m *mirror) texts(value func(column int) string) string {
	return "ARRAY[" + m.listOf(func(i int) string { return value(i) + `::text COLLATE "C"` }) + "]"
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
func (m *mirror) reconcile(tx transaction, rows string, swaps bool) error {
	empty, err := m.isEmpty(tx)
	switch {
	case err != nil:
		return err
	case empty:
		return tx.exec(m.insert(rows))
	case m.keyless():
		return hashing(tx, func() error { return m.reconcileCopies(tx, rows) })
	}
	return hashing(tx, func() error { return m.reconcileKeys(tx, rows, swaps) })
}

func (m *mirror) reconcileKeys(tx transaction, rows string, swaps bool) error {
	target := table(m.of.Table) + " t"
	found := rows + " WHERE " + m.sameKey(m.wanted)
	return inTurn(
		func() error {
			return tx.exec("DELETE FROM " + target + " WHERE NOT EXISTS (SELECT FROM " + found + ")")
		},
		func() error { return m.deleteTwins(tx) },
		func() error {
			differs := found + " AND " + m.texts(m.present) + " <> " + m.texts(m.wanted)
			_, err := m.update(tx, differs, nil, change{swaps: swaps, keys: true})
			return err
		},
		func() error {
			absent := " WHERE NOT EXISTS (SELECT FROM " + target + " WHERE " + m.sameKey(m.wanted) + ")"
			return tx.exec(m.insert(rows + absent))
		})
}

// sameKey returns the condition that the target's row has a key. The server can hash or merge by it.
func (m *mirror) sameKey(value func(column int) string) string {
	var all []string
	for _, i := range m.row.key {
		format := "%[1]s = %[2]s"
		if m.nullable(i) { // arrays are equal if both have NULL
			format = "ARRAY[%[1]s::%[3]s] = ARRAY[%[2]s::%[3]s] AND (%[1]s IS NULL) = (%[2]s IS NULL)"
		}
		all = append(all, fmt.Sprintf(format, m.present(i), value(i), m.types[i].bare))
	}
	return strings.Join(all, " AND ")
}

// deleteTwins deletes the rows that share a key, as a unique index allows where that has a NULL.
func (m *mirror) deleteTwins(tx transaction) error {
	if !slices.ContainsFunc(m.row.key, m.nullable) {
		return nil
	}
	twin := func(i int) string { return "s." + quote(m.of.Columns[i].Name) }
	return tx.exec(fmt.Sprintf("DELETE FROM %s t USING (SELECT %s FROM %[1]s WHERE num_nulls(%[2]s) > 0 "+
		"GROUP BY %[2]s HAVING count(*) > 1) s WHERE %[3]s", table(m.of.Table), quote(m.of.Key...), m.sameKey(twin)))
}

// reconcileCopies is for a target without a key.
func (m *mirror) reconcileCopies(tx transaction, rows string) error {
	target := table(m.of.Table) + " t"
	if err := tx.exec(m.deleteWhere("", rows, "k > coalesce(n, 0)")); err != nil {
		return err
	}
	lacking := fmt.Sprintf("(SELECT s.*, %s AS texts, row_number() OVER (PARTITION BY %[1]s) AS k FROM %s) s "+
		"LEFT JOIN (SELECT %s AS texts, count(*) AS n FROM %s GROUP BY 1) h USING (texts) WHERE k > coalesce(n, 0)",
		m.texts(m.wanted), rows, m.texts(m.present), target)
	return tx.exec(m.insert(lacking))
}

// deleteCopies deletes one row of a target without a key for each write.
func (m *mirror) deleteCopies(tx transaction, rows string, values []any) (n int64, err error) {
	among := fmt.Sprintf(" JOIN (SELECT DISTINCT %s AS texts FROM %s) w ON w.texts = %s",
		m.texts(m.wanted), rows, m.texts(m.present))
	i := m.of.column(m.indexed)
	if i >= 0 && !m.types[i].array {
		among += fmt.Sprintf(" WHERE %[1]s = ANY (ARRAY(SELECT %[2]s FROM %[3]s)) "+
			"OR %[1]s IS NULL AND EXISTS (SELECT FROM %[3]s WHERE s.c%[4]d IS NULL)", m.present(i), m.wanted(i), rows, i)
	}
	err = hashing(tx, func() (err error) {
		n, err = tx.count(m.deleteWhere(among, rows, "k <= n"), values...)
		return err
	})
	return n, err
}

// deleteWhere returns the statement that deletes, among some rows of the target, those that meet a
// condition. In that, a row is the k-th one with its contents, and n writes have these.
func (m *mirror) deleteWhere(among, rows, condition string) string {
	return fmt.Sprintf(`WITH askback_gone AS (SELECT part, place FROM (
			SELECT t.tableoid AS part, t.ctid AS place, %[2]s AS texts, row_number() OVER (PARTITION BY %[2]s) AS k
			FROM %[1]s t%[3]s
		) h LEFT JOIN (SELECT %[4]s AS texts, count(*) AS n FROM %[5]s GROUP BY 1) w USING (texts) WHERE %[6]s)
		DELETE FROM %[1]s t WHERE t.ctid = ANY (ARRAY(SELECT place FROM askback_gone))
			AND (t.tableoid, t.ctid) IN (TABLE askback_gone)`,
		table(m.of.Table), m.texts(m.present), among, m.texts(m.wanted), rows, condition)
}
