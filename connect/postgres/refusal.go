package postgres

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/askback/askback/bolt"
)

// A refusal is an error of a statement that the rows in it may have caused. No other error can cost a row.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

func isRefusal(err error) bool { return errors.As(err, new(refusal)) }

// suspect marks the error of a statement that writes rows, if it is on the list of those that a row can cause.
func suspect(err error) error {
	code, e := sqlState(err), details(err)
	var listed bool
	switch {
	case code == "":
	case strings.Contains(e.Where, "PL/") && e.Routine != "exec_stmt_raise": // a function has failed, and not objected
	case code == "2200H", code == "22003" && (e.Routine == "int84" || e.Routine == "int82"): // a sequence is used up, or has outgrown its column
	case code[:2] == "22", code[:2] == "23": // data, integrity
		listed = true
	case code == "42601": // of a value whose type has a syntax, such as tsvector
		listed = strings.Contains(e.Where, "parameter $")
	default: // a view's check, too large for an index, RAISE EXCEPTION, a key twice in one statement
		listed = code == "44000" || code == "54000" || code == "P0001" || code == twice || byPolicy(err)
	}
	if listed {
		return refusal{err}
	}
	return err
}

// twice is the SQLSTATE of a statement that would update one row two times.
const twice = "21000"

// details returns what the server has said besides the code. Of another driver than pgx it is empty.
func details(err error) *pgconn.PgError {
	e := new(pgconn.PgError)
	errors.As(err, &e)
	return e
}

// byPolicy reports whether row security has refused a row. It has the code of a missing permission.
func byPolicy(err error) bool {
	return sqlState(err) == "42501" &&
		(details(err).Routine == "ExecWithCheckOptions" || strings.Contains(err.Error(), "new row violates row-level security policy"))
}

// policyQuery asks whether row security lets this role insert any row into the table $1.
const policyQuery = `SELECT NOT relrowsecurity OR EXISTS (
	SELECT FROM pg_policy, unnest(polroles) r WHERE polrelid = c.oid AND polpermissive AND polcmd IN ('a', '*')
	AND CASE r WHEN 0 THEN true ELSE pg_has_role(r, 'USAGE') END
) FROM pg_class c WHERE c.oid = to_regclass($1)`

// constraintQuery asks whether the column $2, or the constraint or index $3, of the table $1 depends on the columns $4.
const constraintQuery = `SELECT coalesce(bool_or(attname = ANY ($4::text[]) OR attgenerated <> ''), true)
FROM pg_attribute WHERE attrelid = to_regclass($1) AND (attname = $2
	OR attnum IN (SELECT unnest(conkey) FROM pg_constraint WHERE conrelid = attrelid AND conname = $3 AND 0 <> ALL (conkey))
	OR attnum IN (SELECT unnest(indkey) FROM pg_index JOIN pg_class i ON i.oid = indexrelid
		WHERE indrelid = attrelid AND relname = $3 AND indexprs IS NULL))`

// blame takes the refusal of one row. It returns an outage if any other row would have been refused as well, else nil.
func (d *database) blame(ctx context.Context, c *Config, refused error) error {
	its, why, e := true, "", details(refused)
	var err error
	switch {
	case sqlState(refused) == twice:
		its, why = false, "one row cannot cause this"
	case byPolicy(refused):
		why = "no policy lets this role insert: create one"
		err = d.row(ctx, d.conn, policyQuery, table(c.Table)).Scan(&its)
	case e.TableName != "":
		why = "it concerns no column that the sink writes: correct the default, sequence or trigger that fills it"
		err = d.row(ctx, d.conn, constraintQuery, quote(e.SchemaName)+"."+quote(e.TableName), e.ColumnName, e.ConstraintName, c.list()).Scan(&its)
	}
	if err != nil || its {
		return err
	}
	return bolt.Outage(fmt.Errorf("%w: %s", errors.Unwrap(refused), why))
}

// list returns the names of the columns as the literal of an array.
func (c *Config) list() string {
	names := make([]string, len(c.Columns))
	for i, col := range c.Columns {
		names[i] = col.Name
	}
	var b strings.Builder
	_ = columnType{array: true}.appendArray(&b, reflect.ValueOf(names)) // strings have no errors
	return b.String()
}
