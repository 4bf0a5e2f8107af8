package postgres

import (
	"fmt"
	"slices"
	"strings"

	tables "github.com/askback/askback/table"
)

// This file has the statements by which a mirror applies changes. In them t is the target, and s a
// relation of writes, as unnest and staged return it.

// A misfit is the error of a target that the job's changes do not fit. It puts the mirror in doubt.
type misfit string

func (m misfit) Error() string { return string(m) }

// A collision is a unique or exclusion constraint's refusal of an UPDATE, which checks row by row.
// The rows may only have swapped their values.
type collision struct{ error }

func (c collision) Unwrap() error { return c.error }

// maySwap reads the ties under a lock. A delete would lose the values of a column, or the rows of
// a foreign key, that was added since the claim.
func (t *target) maySwap(tx transaction) (bool, error) {
	if err := tx.exec("LOCK " + table(t.of.Table) + " IN ROW EXCLUSIVE MODE"); err != nil {
		return false, err
	}
	err := t.readTies(tx.ctx, tx.tx)
	return !t.linked, err
}

// write executes the writes of one op.
func (t *target) write(tx transaction, op tables.Op, rows string, values []any, how change) error {
	t.written = true
	switch {
	case op == tables.Insert:
		return how.run(tx, statement{text: t.insert(rows), values: values})
	case t.keyless(): // no row refers to these, so they need not wait for a joint statement
		n, err := t.deleteCopies(tx, rows, values, how.few)
		*how.rows += n
		return err
	}
	matches, err := t.matches(tx, rows, values)
	if err != nil {
		return err
	}
	for _, match := range matches {
		found := rows + " WHERE " + match
		if op == tables.Delete {
			err = how.run(tx, statement{text: "DELETE FROM " + table(t.of.Table) + " t USING " + found, values: values})
		} else {
			err = t.update(tx, found, values, how)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// matches returns conditions that find the keys of some writes by the index. IS NOT DISTINCT FROM
// would use none, so there is a condition for each pattern of NULLs that the keys have.
func (t *target) matches(tx transaction, rows string, values []any) (matches []string, err error) {
	if !slices.ContainsFunc(t.row.key, t.nullable) {
		return []string{t.match("")}, nil
	}
	var digits []string
	for _, i := range t.row.key {
		digits = append(digits, fmt.Sprintf("(s.c%d IS NULL)::int", i))
	}
	var pattern string
	query := "SELECT DISTINCT concat(" + strings.Join(digits, ", ") + ") FROM " + rows
	err = t.db.each(tx.ctx, tx.tx, query, values, []any{&pattern}, func() { matches = append(matches, t.match(pattern)) })
	return matches, err
}

func (t *target) nullable(column int) bool { return !t.types[column].notNull }

// match returns the condition for keys that are NULL where a pattern has a 1.
func (t *target) match(pattern string) string {
	var all []string
	for k, i := range t.row.key {
		switch {
		case pattern != "" && pattern[k] == '1':
			all = append(all, fmt.Sprintf("%s IS NULL AND s.c%d IS NULL", t.present(i), i))
		case t.types[i].array:
			all = append(all, t.present(i)+" = "+t.wanted(i))
		default: // ANY leaves the planner only the index. It would hash the whole target for each batch.
			all = append(all, t.present(i)+" = ANY (ARRAY["+t.wanted(i)+"])")
		}
	}
	return strings.Join(all, " AND ")
}

// present is the value that a column has in the target.
func (t *target) present(column int) string { return "t." + quote(t.of.Columns[column].Name) }

// wanted is the value that a column would have after a write.
func (t *target) wanted(column int) string {
	return fmt.Sprintf("s.c%d%s", column, t.types[column].cast())
}

// given is the value that a write assigns to a column.
func (t *target) given(column int) string {
	return fmt.Sprintf("s.c%d::%s", column, t.types[column].bare)
}

// listOf returns an expression for each column, separated by commas.
func (t *target) listOf(expression func(column int) string) string {
	list := make([]string, len(t.types))
	for i := range list {
		list[i] = expression(i)
	}
	return strings.Join(list, ", ")
}

func (t *target) insertInto() string {
	return "INSERT INTO " + table(t.of.Table) + " (" + quote(t.of.names()...) + ") OVERRIDING SYSTEM VALUE"
}

func (t *target) insert(rows string) string {
	return t.insertInto() + " SELECT " + t.listOf(t.given) + " FROM " + rows
}

// A change says how rows are written.
type change struct {
	few   bool // they are no more than ordinary
	swaps bool // they may have swapped unique values
	keys  bool // a key may be spelt otherwise

	joint *joint // if it is not nil, the statements wait in it
	rows  *int64 // they add the number of rows that they have concerned
}

// update updates rows. Found is a relation of writes with the WHERE that joins it to the target.
func (t *target) update(tx transaction, found string, values []any, how change) error {
	var set, renumbered []string
	for i, col := range t.of.Columns {
		isKey := slices.Contains(t.row.key, i)
		switch {
		case t.columns[i].always && !isKey:
			renumbered = append(renumbered, t.present(i)+" IS DISTINCT FROM "+t.wanted(i))
		case !t.columns[i].always && (!isKey || how.keys || len(t.row.key) == len(t.types)):
			set = append(set, quote(col.Name)+" = "+t.given(i))
		}
	}
	if how.swaps {
		may, err := t.maySwap(tx)
		if err != nil {
			return err
		}
		if may {
			return how.run(tx, t.replace(found, values, how.joint.newName()))
		}
	}
	if len(renumbered) > 0 {
		if err := t.renumber(tx, found+" AND ("+strings.Join(renumbered, " OR ")+")", values); err != nil {
			return err
		}
	}
	text := "UPDATE " + table(t.of.Table) + " t SET " + strings.Join(set, ", ") + " FROM " + found
	if len(set) == 0 {
		text, how.joint = "SELECT FROM "+table(t.of.Table)+" t, "+found, nil
	}
	return collided(how.run(tx, statement{text: text, values: values}))
}

func collided(err error) error {
	code := sqlState(err)
	if code == "23505" || code == "23P01" {
		return collision{err}
	}
	return err
}

// renumber replaces the rows whose identity column changes.
func (t *target) renumber(tx transaction, found string, values []any) error {
	n, err := tx.count("SELECT FROM "+table(t.of.Table)+" t, "+found, values...)
	if err != nil || n == 0 {
		return err
	}
	may, err := t.maySwap(tx)
	if err != nil {
		return err
	}
	if !may {
		return objection("an identity column changes, and other tables refer to the row: make it GENERATED BY DEFAULT")
	}
	return collided(tx.exec(t.replace(found, values, "askback_old").String(), values...))
}

// replace returns the statement that deletes rows, and then inserts them with their other columns as they were.
// The name is for the deleted rows.
func (t *target) replace(found string, values []any, name string) statement {
	target := table(t.of.Table)
	return statement{
		with: fmt.Sprintf("%s AS (DELETE FROM %s t USING %s RETURNING %s%s)",
			name, target, found, t.listOf(t.given), t.qualified),
		// The count makes the DELETE end before the first row is inserted.
		text: fmt.Sprintf("INSERT INTO %s (%s%s) OVERRIDING SYSTEM VALUE "+
			"SELECT * FROM %s WHERE (SELECT count(*) FROM %[4]s) > 0", target, quote(t.of.names()...), t.others, name),
		values: values,
	}
}
