package postgres

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/withhold"
	tables "github.com/askback/askback/table"
)

// This file finds the row and the column for which a target refuses a backlog.

// refusesRow returns the alert that users see. Private begins with the key, and may quote values.
func refusesRow(table, remedy, column, private string) error {
	culprit := "It"
	if column != "" {
		culprit = fmt.Sprintf("Its column %q", column)
	}
	public := fmt.Sprintf("postgres: table %s refuses a row, and stays at its last good round: %s. %s %s",
		table, remedy, culprit, withhold.AtTuple)
	return failure.Declare(errors.New(public+" "+private), public)
}

const correctIt = "correct the row, or change the table"

// blameFlaw returns the alert for a staged write that could not be encoded.
func (t *target) blameFlaw(tx transaction, b backlog) (alert, err error) {
	var op tables.Op
	var column, private string
	query := fmt.Sprintf("SELECT op, %s, %s FROM %s WHERE %s AND %[2]s IS NOT NULL ORDER BY serial LIMIT 1",
		t.extra(flawColumn), t.extra(flawText), t.stage, t.serials(0, b.UpTo))
	if err := t.db.row(tx.ctx, tx.tx, query).Scan(&op, &column, &private); err != nil {
		return nil, err
	}
	if op == tables.Delete {
		return nil, misfit("the job deletes a row that it cannot have written")
	}
	return refusesRow(t.of.Table, correctIt, column, private), nil
}

// blame returns the alert for the refusal of a backlog.
func (m *mirror) blame(tx transaction, b backlog, shares []*share, refused error) (alert, err error) {
	if errors.As(refused, new(objection)) {
		return fmt.Errorf("postgres: table %s stays at its last good round: %w", m.of.Table, refused), nil
	}
	for _, s := range shares {
		if err := s.checkDeletes(tx, refused); err != nil {
			return nil, err
		}
	}
	for _, s := range shares {
		// By itself, a good row may lack the row of a target that it refers to.
		if s.want.all() == 0 || s.tied && sqlState(refused) == "23503" {
			continue
		}
		serial, err := s.findRow(tx, b, refused)
		if err != nil {
			return nil, err
		}
		if serial != 0 {
			return s.blame(tx, serial, refused)
		}
	}
	e := details(refused)
	for _, t := range m.targets {
		if len(m.targets) == 1 || t.of.Table == e.TableName || t.of.Table == e.SchemaName+"."+e.TableName {
			return t.blame(tx, 0, refused)
		}
	}
	return refusesRow(m.of.Table, correctIt, e.ColumnName, fmt.Sprintf("%v %.400s", refused, e.Detail)), nil
}

// checkDeletes returns a misfit if the key of a delete is no longer a value of its type, as after a label of an enum
// was renamed. The source has no row that could be corrected.
func (s *share) checkDeletes(tx transaction, refused error) error {
	if s.want[tables.Delete-tables.Insert] == 0 {
		return nil
	}
	var casts []string
	for _, i := range s.row.key {
		casts = append(casts, "count("+s.wanted(i)+")")
	}
	deletes, _ := s.writes(tables.Delete)
	invalid, err := repeats(tx, "SELECT "+strings.Join(casts, ", ")+" FROM "+deletes, refused)
	if invalid {
		return misfit("the job deletes a key that its type no longer takes")
	}
	return err
}

// blame returns the alert for the refusal of the write with a serial; that is 0 if the write is unknown.
func (t *target) blame(tx transaction, serial int64, refused error) (alert, err error) {
	remedy, key, column := correctIt, "", details(refused).ColumnName
	if errors.As(refused, new(collision)) {
		remedy += ". If rows only swap values, make the constraint DEFERRABLE INITIALLY DEFERRED: " +
			"other tables refer to them, so they cannot be deleted and inserted"
	}
	if serial != 0 {
		key, err = t.keyOf(tx, serial)
	}
	if err == nil && column == "" {
		column, err = t.findColumn(tx, serial, refused)
	}
	private := strings.TrimSpace(fmt.Sprintf("%s%v %.400s", key, refused, details(refused).Detail))
	return refusesRow(t.of.Table, remedy, column, private), err
}

// repeats reports whether a statement is refused as the backlog was. It takes the statement back.
func repeats(tx transaction, statement string, refused error) (bool, error) {
	err := tx.attempt(false, func() error {
		err := inTurn(func() error { return tx.exec(statement) }, func() error { return tx.exec(checkNow) })
		if sqlState(err) != "" && !again(err) {
			return refusal{err}
		}
		return err
	})
	if !isRefusal(err) {
		return false, err
	}
	return sqlState(err) == sqlState(refused) && details(err).Message == details(refused).Message, nil
}

// findRow returns the serial of a write that is refused by itself; 0 if it finds none. It halves the backlog.
func (t *target) findRow(tx transaction, b backlog, refused error) (int64, error) {
	var from, to int64
	query := "SELECT coalesce(min(serial), 0), coalesce(max(serial), 0) FROM " + t.stage + " WHERE " + t.serials(0, b.UpTo)
	if err := t.db.row(tx.ctx, tx.tx, query).Scan(&from, &to); err != nil {
		return 0, err
	}
	among := func(from, to int64) (bool, error) {
		statement := t.insert(t.staged(fmt.Sprintf("%s AND op <> %d", t.serials(from, to), tables.Delete)))
		if !t.keyless() { // a row is checked before its conflict is sought
			statement += " ON CONFLICT (" + quote(t.of.Key...) + ") DO NOTHING"
		}
		return repeats(tx, statement, refused)
	}
	for from < to {
		middle := from + (to-from)/2
		there, err := among(from, middle)
		switch {
		case err != nil:
			return 0, err
		case there:
			to = middle
		default:
			from = middle + 1
		}
	}
	there, err := among(from, to)
	if !there {
		return 0, err
	}
	return from, err
}

// keyOf returns the key of a staged write, and a colon.
func (t *target) keyOf(tx transaction, serial int64) (string, error) {
	values := make([]string, len(t.row.key))
	var texts []string
	var places []any
	for k, i := range t.row.key {
		texts, places = append(texts, fmt.Sprintf("coalesce(s.c%d, 'NULL')", i)), append(places, &values[k])
	}
	query := "SELECT " + strings.Join(texts, ", ") + " FROM " + t.staged(t.serials(serial, serial))
	err := t.db.row(tx.ctx, tx.tx, query).Scan(places...)
	return t.row.showKey(values) + ": ", err
}

// constrainedQuery names the columns of the constraint or index $2 of the table $1.
const constrainedQuery = `SELECT string_agg(attname, ', ' ORDER BY attnum) FROM pg_attribute
WHERE attrelid = to_regclass($1) AND (
	attnum IN (SELECT unnest(conkey) FROM pg_constraint WHERE conrelid = attrelid AND conname = $2)
	OR attnum IN (SELECT unnest(indkey) FROM pg_index JOIN pg_class i ON i.oid = indexrelid
		WHERE indrelid = attrelid AND relname = $2))`

// findColumn returns the columns of the violated constraint, or the one whose value alone is refused; or "".
func (t *target) findColumn(tx transaction, serial int64, refused error) (string, error) {
	e := details(refused)
	if e.ConstraintName != "" && e.TableName != "" {
		var names sql.NullString
		of := quote(e.SchemaName) + "." + quote(e.TableName)
		err := t.db.row(tx.ctx, tx.tx, constrainedQuery, of, e.ConstraintName).Scan(&names)
		return names.String, err
	}
	if serial == 0 || !strings.HasPrefix(e.Code, "22") && e.DataTypeName == "" {
		return "", nil
	}
	for i, col := range t.of.Columns {
		statement := fmt.Sprintf("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM %s",
			table(t.of.Table), quote(col.Name), t.given(i), t.staged(t.serials(serial, serial)))
		its, err := repeats(tx, statement, refused)
		if err != nil || its {
			return col.Name, err
		}
	}
	return "", nil
}
