package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/askback/askback/internal/base/failure"
)

// The sink keeps nothing in its session, neither a setting nor a prepared statement. A pooler may give each transaction
// another session, and that session to other clients afterwards.

func (d *database) connect(ctx context.Context) (err error) {
	if d.conn != nil {
		return nil
	}
	if d.db == nil {
		if d.db, err = d.open(); err != nil {
			return failure.Unknown.Errorf("open: %w", withoutDSN(err))
		}
	}
	if d.conn, err = d.db.Conn(ctx); err != nil {
		return failure.Unknown.Errorf("connect: %w", withoutDSN(err))
	}
	// By default pgx prepares each statement under a name, and keeps it. We try the option against that, rather than look at
	// the driver's type, which may be a wrapper. To another driver it is one parameter too many.
	d.options = []any{pgx.QueryExecModeExec}
	if err = d.exec(ctx, "SELECT 1"); err != nil && !again(err) {
		d.options = nil
		err = d.exec(ctx, "SELECT 1")
	}
	return err
}

// withoutDSN replaces the error of an invalid connection string. It quotes that string, and in an invalid
// one nobody can tell where the password is.
func withoutDSN(err error) error {
	if _, is := errors.AsType[*pgconn.ParseConfigError](err); !is {
		return err
	}
	return failure.New(failure.Setting,
		"Config.Open gives no valid connection string, or one that names a file which cannot be read")
}

func (d *database) disconnect() {
	if d.conn != nil {
		_ = d.conn.Close() // it is given up because of an error already
		d.conn = nil
	}
}

func (d *database) close() error {
	d.disconnect()
	if d.db == nil {
		return nil
	}
	err := d.db.Close()
	d.db = nil
	return err
}

func (d *database) arguments(values []any) []any {
	return append(d.options[:len(d.options):len(d.options)], values...)
}

// exec executes a statement outside of a transaction.
func (d *database) exec(ctx context.Context, statement string, args ...any) error {
	_, err := d.conn.ExecContext(ctx, statement, slices.Concat(d.options, args)...)
	return err
}

// A querier is the connection, or a transaction on it.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// row asks for one row.
func (d *database) row(ctx context.Context, q querier, query string, values ...any) *sql.Row {
	return q.QueryRowContext(ctx, query, d.arguments(values)...)
}

// each scans each row of an answer into the same places, and calls f.
func (d *database) each(ctx context.Context, q querier, query string, values, places []any, f func()) error {
	found, err := q.QueryContext(ctx, query, d.arguments(values)...)
	if err != nil {
		return err
	}
	for found.Next() {
		if err := found.Scan(places...); err != nil {
			return errors.Join(err, found.Close())
		}
		f()
	}
	return found.Err()
}

// A transaction executes statements.
type transaction struct {
	ctx context.Context
	tx  *sql.Tx
	d   *database
}

// settings end with the transaction.
//   - A transaction of a paused process holds its position's row. Its successor must not wait for it for long.
//   - A commit must be durable when it is answered, whatever the default of the role or the database is.
//   - A session that names no encoding has that of the database, and would take each byte of Go's UTF-8 for a character.
const settings = `SELECT set_config('idle_in_transaction_session_timeout', $1, true),
	CASE WHEN current_setting('synchronous_commit') = 'off' THEN set_config('synchronous_commit', 'on', true) END,
	CASE WHEN pg_client_encoding() = getdatabaseencoding() AND getdatabaseencoding() NOT IN ('UTF8', 'SQL_ASCII')
		THEN set_config('client_encoding', 'UTF8', true) END`

// begin begins a transaction, which the caller must end.
func (d *database) begin(ctx context.Context) (transaction, error) {
	d.doing("begin")
	tx, err := d.conn.BeginTx(ctx, nil)
	if err != nil {
		return transaction{}, errAgain{err}
	}
	idle := min(max(1, d.timeout.Milliseconds()/2), 1<<31-1)
	if _, err := tx.ExecContext(ctx, settings+d.moreSettings, d.arguments([]any{strconv.FormatInt(idle, 10)})...); err != nil {
		_ = tx.Rollback() // the first error is the one that tells
		return transaction{}, err
	}
	return transaction{ctx, tx, d}, nil
}

func (t transaction) commit() error {
	t.d.doing("commit")
	if err := t.tx.Commit(); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	t.d.doing("committed")
	return nil
}

func (t transaction) exec(statement string, values ...any) error {
	_, err := t.count(statement, values...)
	return err
}

// count executes a statement and returns how many rows it concerned.
func (t transaction) count(statement string, values ...any) (int64, error) {
	t.d.doing(statement)
	res, err := t.tx.ExecContext(t.ctx, statement, t.d.arguments(values)...)
	if err != nil {
		return 0, err
	}
	return res.RowsAffected()
}

// attempt calls f so that the transaction can go on after a refusal. The work of f stays if it succeeds and keep is set.
func (t transaction) attempt(keep bool, f func() error) error {
	if err := t.exec("SAVEPOINT askback"); err != nil {
		return err
	}
	refused := f()
	if refused != nil && !isRefusal(refused) {
		return refused
	}
	if refused != nil || !keep {
		if err := t.exec("ROLLBACK TO askback"); err != nil {
			return err
		}
	}
	if err := t.exec("RELEASE askback"); err != nil {
		return err
	}
	return refused
}
