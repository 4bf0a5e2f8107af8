package postgres

import (
	"errors"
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

// swapping calls write without swaps, and after a collision with them, if no other table would lose by that.
// Write must undo its work if it fails.
func (m *mirror) swapping(write func(swaps bool) error) error {
	err := write(false)
	if errors.As(err, new(collision)) {
		err = write(true)
	}
	return err
}

// maySwap reads the ties under a lock. A delete would lose the values of a column, or the rows of
// a foreign key, that was added since the claim.
func (m *mirror) maySwap(tx transaction) (bool, error) {
	if err := tx.exec("LOCK " + table(m.of.Table) + " IN ROW EXCLUSIVE MODE"); err != nil {
		return false, err
	}
	err := m.readTies(tx.ctx, tx.tx)
	return !m.linked, err
}

// applyRounds applies the rounds of a plan that do not go to the backlog.
func (m *mirror) applyRounds(tx transaction, p plan, swaps bool) error {
	if err := m.copy(tx, p.head); err != nil {
		return err
	}
	if p.staged.all() > 0 {
		round := m.serials(p.from, p.from+p.staged.all()-1)
		if err := m.applyStaged(tx, round, p.staged, swaps); err != nil {
			return err
		}
		if err := tx.exec("DELETE FROM " + m.stage + " WHERE " + round); err != nil {
			return err
		}
	}
	net := fold(p.whole)
	want := counts{int64(len(net[0])), int64(len(net[1])), int64(len(net[2]))}
	return m.apply(tx, want, swaps, func(op tables.Op) (string, []any) { return m.unnest(net[op-tables.Insert]) })
}

// applyStaged applies the staged writes that meet a condition.
func (m *mirror) applyStaged(tx transaction, condition string, want counts, swaps bool) error {
	return m.apply(tx, want, swaps, func(op tables.Op) (string, []any) {
		return m.staged(fmt.Sprintf("%s AND op = %d", condition, op)), nil
	})
}

// apply writes so many rows, each key once.
func (m *mirror) apply(tx transaction, want counts, swaps bool, of func(tables.Op) (string, []any)) error {
	for _, op := range [...]tables.Op{tables.Delete, tables.Update, tables.Insert} {
		wanted := want[op-tables.Insert]
		if wanted == 0 || op == tables.Update && m.keyless() { // such a row was deleted, and inserted again
			continue
		}
		rows, values := of(op)
		n, err := m.write(tx, op, rows, values, swaps)
		switch {
		case op == tables.Insert && sqlState(err) == "23505":
			return misfit("it has a row in the place of one that the job inserts")
		case err != nil:
			return err
		case n < wanted && op == tables.Delete && m.cascades: // the cascade is ahead of the job
		case n != wanted:
			verb := [...]string{"inserts", "updates", "deletes"}[op-tables.Insert]
			return misfit(fmt.Sprintf("the job %s %d rows, and that has changed %d", verb, wanted, n))
		}
	}
	return nil
}

// write executes the writes of one op, and returns how many rows they have concerned.
func (m *mirror) write(tx transaction, op tables.Op, rows string, values []any, swaps bool) (all int64, err error) {
	switch {
	case op == tables.Insert:
		return tx.count(m.insert(rows), values...)
	case m.keyless():
		return m.deleteCopies(tx, rows, values)
	}
	matches, err := m.matches(tx, rows, values)
	if err != nil {
		return 0, err
	}
	for _, match := range matches {
		var n int64
		if op == tables.Delete {
			n, err = tx.count("DELETE FROM "+table(m.of.Table)+" t USING "+rows+" WHERE "+match, values...)
		} else {
			n, err = m.update(tx, rows+" WHERE "+match, values, change{swaps: swaps})
		}
		if err != nil {
			return 0, err
		}
		all += n
	}
	return all, nil
}

// matches returns conditions that find the keys of some writes by the index. IS NOT DISTINCT FROM
// would use none, so there is a condition for each pattern of NULLs that the keys have.
func (m *mirror) matches(tx transaction, rows string, values []any) (matches []string, err error) {
	if !slices.ContainsFunc(m.row.key, m.nullable) {
		return []string{m.match("")}, nil
	}
	var digits []string
	for _, i := range m.row.key {
		digits = append(digits, fmt.Sprintf("(s.c%d IS NULL)::int", i))
	}
	var pattern string
	query := "SELECT DISTINCT concat(" + strings.Join(digits, ", ") + ") FROM " + rows
	err = m.db.each(tx.ctx, tx.tx, query, values, []any{&pattern}, func() { matches = append(matches, m.match(pattern)) })
	return matches, err
}

func (m *mirror) nullable(column int) bool { return !m.types[column].notNull }

// match returns the condition for keys that are NULL where a pattern has a 1.
func (m *mirror) match(pattern string) string {
	var all []string
	for k, i := range m.row.key {
		switch {
		case pattern != "" && pattern[k] == '1':
			all = append(all, fmt.Sprintf("%s IS NULL AND s.c%d IS NULL", m.present(i), i))
		case m.types[i].array:
			all = append(all, m.present(i)+" = "+m.wanted(i))
		default: // ANY leaves the planner only the index. It would hash the whole target for each batch.
			all = append(all, m.present(i)+" = ANY (ARRAY["+m.wanted(i)+"])")
		}
	}
	return strings.Join(all, " AND ")
}

// present is the value that a column has in the target.
func (m *mirror) present(column int) string { return "t." + quote(m.of.Columns[column].Name) }

// wanted is the value that a column would have after a write.
func (m *mirror) wanted(column int) string {
	return fmt.Sprintf("s.c%d%s", column, m.types[column].cast())
}

// given is the value that a write assigns to a column.
func (m *mirror) given(column int) string {
	return fmt.Sprintf("s.c%d::%s", column, m.types[column].bare)
}

// listOf returns an expression for each column, separated by commas.
func (m *mirror) listOf(expression func(column int) string) string {
	list := make([]string, len(m.types))
	for i := range list {
		list[i] = expression(i)
	}
	return strings.Join(list, ", ")
}

func (m *mirror) insertInto() string {
	return "INSERT INTO " + table(m.of.Table) + " (" + quote(m.of.names()...) + ") OVERRIDING SYSTEM VALUE"
}

func (m *mirror) insert(rows string) string {
	return m.insertInto() + " SELECT " + m.listOf(m.given) + " FROM " + rows
}

// A change says how rows are updated.
type change struct {
	swaps bool // they may have swapped unique values
	keys  bool // a key may be spelt otherwise
}

// update updates rows. Found is a relation of writes with the WHERE that joins it to the target.
func (m *mirror) update(tx transaction, found string, values []any, how change) (int64, error) {
	var set, renumbered []string
	for i, col := range m.of.Columns {
		isKey := slices.Contains(m.row.key, i)
		switch {
		case m.columns[i].always && !isKey:
			renumbered = append(renumbered, m.present(i)+" IS DISTINCT FROM "+m.wanted(i))
		case !m.columns[i].always && (!isKey || how.keys || len(m.row.key) == len(m.types)):
			set = append(set, quote(col.Name)+" = "+m.given(i))
		}
	}
	if how.swaps {
		may, err := m.maySwap(tx)
		if err != nil {
			return 0, err
		}
		if may {
			return tx.count(m.replace(found), values...)
		}
	}
	if len(renumbered) > 0 {
		if err := m.renumber(tx, found+" AND ("+strings.Join(renumbered, " OR ")+")", values); err != nil {
			return 0, err
		}
	}
	statement := "UPDATE " + table(m.of.Table) + " t SET " + strings.Join(set, ", ") + " FROM " + found
	if len(set) == 0 {
		statement = "SELECT FROM " + table(m.of.Table) + " t, " + found
	}
	n, err := tx.count(statement, values...)
	return n, collided(err)
}

func collided(err error) error {
	code := sqlState(err)
	if code == "23505" || code == "23P01" {
		return collision{err}
	}
	return err
}

// renumber replaces the rows whose identity column changes.
func (m *mirror) renumber(tx transaction, found string, values []any) error {
	n, err := tx.count("SELECT FROM "+table(m.of.Table)+" t, "+found, values...)
	if err != nil || n == 0 {
		return err
	}
	may, err := m.maySwap(tx)
	if err != nil {
		return err
	}
	if !may {
		return objection("an identity column changes, and other tables refer to the row: make it GENERATED BY DEFAULT")
	}
	return collided(tx.exec(m.replace(found), values...))
}

// replace returns the statement that deletes rows, and then inserts them with their other columns as they were.
func (m *mirror) replace(found string) string {
	// The count makes the DELETE end before the first row is inserted.
	return fmt.Sprintf("WITH askback_old AS (DELETE FROM %s t USING %s RETURNING %s%s) "+
		"INSERT INTO %[1]s (%[5]s%[6]s) OVERRIDING SYSTEM VALUE "+
		"SELECT * FROM askback_old WHERE (SELECT count(*) FROM askback_old) > 0",
		table(m.of.Table), found, m.listOf(m.given), m.qualified, quote(m.of.names()...), m.others)
}
