package postgres

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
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
	case inFunction.MatchString(e.Where) && e.Routine != "exec_stmt_raise": // a function has failed, and not objected
	case code == "2200H", code == "22003" && (e.Routine == "int84" || e.Routine == "int82"): // a sequence is used up, or has outgrown its column
	case slices.Contains(serverLimits, e.File):
	case code[:2] == "22", code[:2] == "23": // data, integrity
		listed = true
	case code == "42601": // of a value whose type has a syntax, such as tsvector
		listed = inParameter.MatchString(e.Where)
	default: // a view's check, too large for an index, RAISE EXCEPTION, a key twice in one statement
		listed = code == "44000" || code == "54000" || code == raised || code == twice || byPolicy(err)
	}
	if listed {
		return refusal{err}
	}
	return err
}

const (
	twice  = "21000" // the SQLSTATE of a statement that would update one row two times
	raised = "P0001" // that of RAISE EXCEPTION, unless it names another
)

// These tell the context of an error in any language of the server. It may also quote a value.
var (
	inFunction  = regexp.MustCompile(`PL/(pgSQL|Python|Perl|Tcl)`)
	inParameter = regexp.MustCompile(`\$\d`)
)

// serverLimits are the server's source files that report a limit of its own with the code of a row that is too large: it
// is out of ids for transactions or for shared locks, or the table can grow no more.
var serverLimits = []string{"varsup.c", "multixact.c", "md.c", "bufmgr.c"}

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

// blame takes the refusal of one row. It returns an outage if good rows may be refused as well, else nil.
func (r *rows) blame(ctx context.Context, d *database, refused error) error {
	c, its, why, e := r.of, true, "", details(refused)
	var err error
	switch {
	case sqlState(refused) == twice:
		its, why = false, "one row cannot cause this"
	case e.Routine == "ExecFindPartition":
		its, why = false, "create the partition; to have such rows refused, create a default partition with CHECK (false)"
	case sqlState(refused) == raised:
		why = "no other row is known to pass: mend the trigger, or if the row is at fault, have it raise with ERRCODE 'check_violation'"
		its, err = r.othersPass(ctx, d)
	case e.Routine == "exec_stmt_raise", inParameter.MatchString(e.Where): // the trigger says so, or the value itself
	case strings.HasPrefix(e.Code, "22"), e.DataTypeName != "": // the second is the constraint of a domain
		why = "a row of NULLs has the same error: correct the default, policy or trigger that causes it"
		var answer error
		_, answer, err = d.sound(ctx, c.insert(1), make([]any, len(c.Columns)))
		its = details(answer).Message != e.Message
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

// beforeQuery asks whether all triggers for inserts into the table $1 and its partitions come before the constraints.
const beforeQuery = `SELECT NOT EXISTS (SELECT FROM pg_trigger WHERE NOT tgisinternal AND tgtype & 6 = 4
	AND (tgrelid = to_regclass($1) OR tgrelid IN (SELECT relid FROM pg_partition_tree(to_regclass($1)))))`

// othersPass reports whether the triggers let another row pass: one of NULLs, the last that was taken, or one that the
// target has. A trigger that objects to a row and one that is out of order raise the same error.
func (r *rows) othersPass(ctx context.Context, d *database) (pass bool, err error) {
	c := r.of
	for _, row := range [][]any{make([]any, len(c.Columns)), r.last, nil} {
		statement := c.insert(1)
		if row == nil {
			statement = fmt.Sprintf("INSERT INTO %s (%s) SELECT %[2]s FROM %[1]s LIMIT 1%[3]s", table(c.Table), quote(c.names()...), c.update())
		}
		var answer error
		pass, answer, err = d.sound(ctx, statement, row)
		if e := details(answer); e.Where == "" && e.TableName != "" && e.ColumnName+e.ConstraintName != "" { // it came as far as the constraints
			err = d.row(ctx, d.conn, beforeQuery, table(c.Table)).Scan(&pass)
		}
		if err != nil || pass {
			break
		}
	}
	return pass, err
}

// sound executes an insert and takes it back. It reports whether that wrote a row, or else the server's answer.
func (d *database) sound(ctx context.Context, statement string, row []any) (wrote bool, answer, err error) {
	tx, err := d.begin(ctx)
	if err != nil {
		return false, nil, err
	}
	n, answer := tx.count(statement, row...)
	if answer == nil {
		answer = tx.exec(checkNow)
	}
	if err = tx.tx.Rollback(); answer != nil && (again(answer) || sqlState(answer) == "") {
		return false, nil, answer
	}
	return n > 0 && answer == nil, answer, err
}

// list returns the names of the columns as the literal of an array.
func (c *Config) list() string {
	text, _ := columnType{array: true}.literal(reflect.ValueOf(c.names())) // strings have no errors
	return text
}
