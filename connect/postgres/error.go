package postgres

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/msgid"
)

var (
	// ErrFenced occurs when a later incarnation of the task has taken over, or another run of the topology writes with
	// the same name. The write had no effect.
	ErrFenced = errors.New("postgres: fenced")
	// ErrLost occurs when the database lacks what a snapshot counts on.
	ErrLost = errors.New("postgres: rows that were committed are gone")
)

// A RejectedError names a row that the database refuses.
type RejectedError struct {
	Table string
	ID    msgid.ID // of the tuple; of a typed sink with Config.Hold the number of the value, with the task as source and target
	Row   string   // its values, shortened for reading
	Err   error    // the database's answer
}

// Error names the table, the tuple and its row.
func (e *RejectedError) Error() string {
	if e.ID.Channel.Source == e.ID.Channel.Target {
		return fmt.Sprintf("postgres: table %s refuses row %s, value %d of task %v: %v", e.Table, e.Row, e.ID.Seq, e.ID.Channel.Target, e.Err)
	}
	return fmt.Sprintf("postgres: table %s refuses tuple %v with row %s: %v", e.Table, e.ID, e.Row, e.Err)
}

// Unwrap returns the database's answer.
func (e *RejectedError) Unwrap() error { return e.Err }

// publicPhrases returns the text without the row and the database's answer, which may quote the row.
func (e *RejectedError) publicPhrases() []string {
	if e.ID.Channel.Source == e.ID.Channel.Target {
		return []string{
			fmt.Sprintf("postgres: table %s refuses row", e.Table),
			fmt.Sprintf("value %d of task %v", e.ID.Seq, e.ID.Channel.Target),
		}
	}
	return []string{fmt.Sprintf("postgres: table %s refuses tuple %v with row", e.Table, e.ID)}
}

// refuses reports whether rows are, or may be, to blame for an error.
func refuses(err error) bool {
	return errors.As(err, new(*RejectedError)) || isRefusal(err)
}

// in names where an error happened, and marks it as an outage or as permanent if it is one. A refusal stays as it is.
func (c *Config) in(task bolt.Task, err error) error {
	if refuses(err) {
		return err
	}
	where := fmt.Sprintf("postgres: task %v, table %s", task.Alias, c.Table)
	err = failure.Declare(fmt.Errorf("%s: %w", where, err), where)
	switch {
	case bolt.IsOutage(err), bolt.IsPermanent(err):
		return err
	case errors.Is(err, bolt.ErrOutputExists), errors.Is(err, ErrLost):
		return bolt.Permanent(err)
	case remedyFor(err) != "":
		return bolt.Permanent(failure.Setting.Errorf("%w: %s, or correct the Config", err, remedyFor(err)))
	case again(err), sqlState(err) != "": // an administrator can mend it meanwhile
		return bolt.Outage(err)
	}
	return err
}

// whole marks the refusal of a row as permanent where it comes too late for the row alone to fail.
func (c *Config) whole(err error) error {
	rejected, is := errors.AsType[*RejectedError](err)
	if !is || bolt.IsPermanent(err) {
		return err
	}
	err = failure.Declare(err, rejected.publicPhrases()...)
	const remedy = "repair the table or the program and resume, or give the sink DeadLetters or Drop"
	return bolt.Permanent(failure.WithRemedy(err, remedy))
}

// errAgain marks an error that the same transaction may not meet again.
type errAgain struct{ error }

func (e errAgain) Unwrap() error { return e.error }

// sqlState returns the SQLSTATE of a database's error, "" if it is none.
func sqlState(err error) string {
	var state interface{ SQLState() string }
	if errors.As(err, &state) && len(state.SQLState()) == 5 {
		return state.SQLState()
	}
	return ""
}

// again reports whether to try the same transaction again: the connection is lost, the server restarts, is full or only
// read at the moment, or other transactions were in the way.
func again(err error) bool {
	switch {
	case errors.As(err, new(errAgain)), errors.As(err, new(net.Error)), errors.Is(err, driver.ErrBadConn), errors.Is(err, sql.ErrConnDone),
		errors.Is(err, sql.ErrTxDone), errors.Is(err, pgconn.ErrConnClosed),
		errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, context.DeadlineExceeded):
		return true
	}
	code := sqlState(err)
	if code == "" {
		return errors.As(err, new(*pgconn.ConnectError)) // such as: each of the hosts is a standby
	}
	switch code[:2] {
	case "08", "40", "53", "57", "58": // connection, rollback, resources, intervention, system
		return true
	}
	return code == "55P03" || code == "25P03" || code == "25006" // lock not available; idle for too long; read-only
}

// remedyFor returns what to do if the database lacks what the Config names, or cannot write it; else "". What a
// trigger lacks is not of the Config.
func remedyFor(err error) string {
	switch code := sqlState(err); {
	case details(err).Where != "":
	case slices.Contains([]string{"42P01", "42703", "42P10", "3D000", "3F000"}, code): // the table, a column, the key's index, the database
		return "create it"
	case slices.Contains([]string{"42701", "428C9", "42809", "0A000"}, code): // a column twice, a generated one, something that is no table
		return "change the table"
	}
	return ""
}
