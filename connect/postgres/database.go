package postgres

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/stored/rules"
)

// database is what one task does in the database besides its rows: it keeps the position.
type database struct {
	open      func() (*sql.DB, error)
	timeout   time.Duration
	positions string    // quoted
	task      bolt.Task // under its lasting name
	owner     string    // precedes its position, if it has moved; see positions.go
	remakes   bool      // it then makes its row again, if that is gone

	moreSettings string // continues the statement of settings

	db      *sql.DB
	conn    *sql.Conn // nil after an error
	options []any     // for the driver, before the values of each statement

	// refused is why this incarnation must not write, although the position was read: it is of an earlier run.
	refused error

	step func(doing string) // tests stop here, where a process may be killed
}

// retry repeats f for as long as the timeout while its error may pass. It stops when ctx ends.
func (d *database) retry(ctx context.Context, f func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	err := retry.Do(ctx, retry.Policy{Min: 10 * time.Millisecond, Max: time.Second, Again: again}, func() error {
		err := d.connect(ctx)
		if err == nil {
			err = f(ctx)
		}
		if err != nil && !refuses(err) {
			d.disconnect()
		}
		return err
	})
	if err != nil && again(err) {
		return fmt.Errorf("given up after %v: %w", d.timeout, err)
	}
	return err
}

// claim makes this incarnation the one that may write, and returns the position. It waits for a transaction of an
// earlier one that is about to commit: both write the same row.
//
// A position belongs to the run that its row names, or to the task that is restored from a snapshot that counts on it. Any other one is of
// an earlier run and refused, at whichever statement the incarnations before this one ended: at once by the first incarnation of a run, and
// by a later one, which may yet be restored, with its first row.
func (d *database) claim(ctx context.Context, restored bool) (position string, err error) {
	d.refused = nil
	if err := d.ready(ctx); err != nil {
		return "", err
	}
	if d.doing("claim"); d.owner != "" {
		return d.claimMoved(ctx)
	}
	run := int64(d.task.Run) // 0: it has a snapshot
	err = d.row(ctx, d.conn, "INSERT INTO "+d.positions+" AS p (topology, task, run, incarnation, position) VALUES ($1, $2, $3, $4, '') "+
		"ON CONFLICT (topology, task) DO UPDATE SET run = EXCLUDED.run, incarnation = EXCLUDED.incarnation "+
		"WHERE p.incarnation <= EXCLUDED.incarnation AND p.position NOT LIKE '@%' AND (split_part(p.position, '|', 1) = '' OR $5 OR p.run = EXCLUDED.run AND p.run <> 0) RETURNING position",
		d.task.Topology, d.task.Alias.String(), run, int64(d.task.Incarnation), restored).Scan(&position)
	if !errors.Is(err, sql.ErrNoRows) {
		d.doing("claimed")
		return position, err
	}
	var by, of int64
	err = d.row(ctx, d.conn, "SELECT run, incarnation, position FROM "+d.positions+" WHERE topology = $1 AND task = $2",
		d.task.Topology, d.task.Alias.String()).Scan(&of, &by, &position)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return "", errAgain{err} // the user has just deleted it
	case err != nil:
		return "", err
	case d.foreign(position, by) != nil:
		return "", d.foreign(position, by)
	case markOf(position) == "" || restored || of == run && run != 0:
		return "", d.fenced(by)
	}
	d.refused = bolt.Permanent(fmt.Errorf("postgres: task %v: %w: %s has rows of an earlier run of %s at %q: delete the topology's positions, and its rows, or choose another name",
		d.task.Alias, bolt.ErrOutputExists, d.positions, d.task.Topology, position))
	if d.task.Incarnation == 1 {
		return "", d.refused
	}
	return position, nil
}

// ready makes sure of the table of positions.
func (d *database) ready(ctx context.Context) error {
	if err := d.create(ctx, d.positions, "topology text, task text, run bigint NOT NULL, incarnation bigint NOT NULL, position text NOT NULL, "+
		"PRIMARY KEY (topology, task)"); err != nil {
		return err
	}
	return d.checkFormat(ctx)
}

// create creates a table unless it is there. Its name is quoted.
func (d *database) create(ctx context.Context, name, columns string) error {
	var there bool
	if err := d.row(ctx, d.conn, "SELECT to_regclass($1) IS NOT NULL", name).Scan(&there); err != nil || there {
		return err
	}
	d.doing("create " + name)
	err := d.exec(ctx, "CREATE TABLE IF NOT EXISTS "+name+" ("+columns+")")
	switch sqlState(err) {
	case "23505", "42P07", "42710":
		return errAgain{err} // two tasks created it at the same time; PostgreSQL reports that to one of them, in one of three ways
	}
	return err
}

// advance moves the position, together with what also does. When the position is where it should go, an earlier try
// was committed although its answer was lost, and there is nothing to do. From a position to itself it makes sure
// that this incarnation is the newest one until the transaction ends.
func (d *database) advance(ctx context.Context, from, to string, also func(transaction) error) error {
	tx, err := d.begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.tx.Rollback() }() // after a commit there is nothing to roll back
	// The row is locked from here on, so a later incarnation waits, and reads the position that is true then.
	n, err := tx.count("UPDATE "+d.positions+" SET position = $4 WHERE topology = $1 AND task = $2 AND incarnation = $3 AND position = $5",
		d.task.Topology, d.task.Alias.String(), int64(d.task.Incarnation), d.owner+to, d.owner+from)
	switch {
	case err != nil:
		return err
	case n == 0:
		return d.look(ctx, tx.tx, from, to)
	}
	if err := also(tx); err != nil {
		return err
	}
	return tx.commit()
}

// look finds out why the position was not where it was expected.
func (d *database) look(ctx context.Context, tx querier, from, to string) error {
	var by int64
	var position string
	err := d.row(ctx, tx, "SELECT incarnation, position FROM "+d.positions+" WHERE topology = $1 AND task = $2",
		d.task.Topology, d.task.Alias.String()).Scan(&by, &position)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return fmt.Errorf("%w: %s has no position of it any more", ErrLost, d.positions)
	case err != nil:
		return err
	case d.foreign(position, by) != nil:
		return d.foreign(position, by)
	case by != int64(d.task.Incarnation):
		return d.fenced(by)
	case position != d.owner+to:
		return fmt.Errorf("%w: %s is at %q, want %q: does another run of %s write to it?", ErrFenced, d.positions, position, d.owner+from, d.task.Topology)
	}
	return nil
}

func (d *database) fenced(by int64) error {
	return fmt.Errorf("%w: incarnation %d has been replaced by %d; if no such task runs, %s is from another run of %s",
		ErrFenced, d.task.Incarnation, by, d.positions, d.task.Topology)
}

// refusesRisks is that of the task's rules.
func (d *database) refusesRisks() bool { return rules.Rules(d.task.Rules).RefusesRisks() }

func (d *database) doing(what string) {
	if d.step != nil {
		d.step(what)
	}
}

// claimMoved is claim for a task that has taken its position over.
func (d *database) claimMoved(ctx context.Context) (position string, err error) {
	if d.remakes {
		if err := d.exec(ctx, "INSERT INTO "+d.positions+" (topology, task, run, incarnation, position) VALUES ($1, $2, 0, 0, $3) ON CONFLICT DO NOTHING",
			d.task.Topology, d.task.Alias.String(), d.owner); err != nil {
			return "", err
		}
	}
	err = d.row(ctx, d.conn, "UPDATE "+d.positions+" SET incarnation = $3 WHERE topology = $1 AND task = $2 AND incarnation <= $3 AND position LIKE $4 RETURNING position",
		d.task.Topology, d.task.Alias.String(), int64(d.task.Incarnation), d.owner+"%").Scan(&position)
	if !errors.Is(err, sql.ErrNoRows) {
		d.doing("claimed")
		return strings.TrimPrefix(position, d.owner), err
	}
	return "", cmp.Or[error](d.look(ctx, d.conn, "", ""), errAgain{sql.ErrNoRows})
}

// foreign returns the error of a position that is not of this task's plan, or nil.
func (d *database) foreign(position string, incarnation int64) error {
	switch moved := strings.HasPrefix(position, "@"); {
	case moved == (d.owner != "") && strings.HasPrefix(position, d.owner):
		return nil
	case d.owner != "" && (!moved || incarnation < int64(d.task.Incarnation)) && !strings.HasPrefix(position, sealed):
		return bolt.Permanent(failure.OutputDiffers.Errorf("%w: %s is at %.200q, which another run of %s has written: was it put back to an older state, or has a job begun from a savepoint? "+
			"Go on with that job, or start from a savepoint with --write-again", ErrFenced, d.positions, position, d.task.Topology))
	}
	return bolt.Permanent(failure.OutputDiffers.Errorf("%w: %w: %s is at %.200q: a job that has begun from a savepoint of %s has taken the output over. "+
		"Go on with that job, or start from a savepoint with --write-again; to begin afresh, delete the topology's positions, and its rows",
		ErrFenced, bolt.ErrOutputExists, d.positions, position, d.task.Topology))
}
