package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/lineage"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
)

// A carrier takes a task's position from plan to plan; see package lineage. A cell is a row of positions.
//
// A task that has moved writes its run before its position: "@<run> ". Each write compares the whole text,
// so no task of another start can write. The first task that takes over also seals all other rows of the
// sink, which stops each task of the earlier job at once.
type carrier struct {
	lineage lineage.Lineage
	db      database
	config  *Config

	reclaim  func(restored bool) error                    // the sink's, which reads the position anew
	describe func(context.Context) error                  // reads what the sink must know of its table
	discard  func(tx transaction, task msgid.Alias) error // what an earlier owner has left besides; may be nil
	probeOwn func(context.Context) error                  // checks the rights on what the sink writes besides; may be nil
	stands   func() (position string, settled bool)

	inspected bool
}

// sealed precedes the position of a row that its next owner has yet to take over.
const sealed = "@sealed "

func ownedBy(run uint64) string { return "@" + strconv.FormatUint(run, 16) + " " }

// open claims the position of a task of the job's first plan. Another one does not know its name yet.
func (c *carrier) open(ctx bolt.Context, of *Config) error {
	if err := of.normalize(); err != nil {
		return bolt.Permanent(err)
	}
	c.config, c.db.open, c.db.timeout, c.db.positions = of, of.Open, of.Timeout, table(of.Positions)
	c.lineage.Prepare(ctx, "postgres", c)
	if c.name(); c.lineage.Moved() {
		return nil
	}
	return c.reclaim(false)
}

func (c *carrier) name() {
	if c.db.task, c.db.owner = c.lineage.Task(), ""; c.lineage.Moved() {
		c.db.owner = ownedBy(c.lineage.Run)
	}
}

// restore returns the sink's own part of a snapshot, and has the position claimed unless the task is pending.
func (c *carrier) restore(data []byte) ([]byte, error) {
	claimed := !c.lineage.Moved() && c.db.refused == nil
	data, err := c.lineage.Unwrap(data)
	if c.name(); err != nil || claimed && !c.lineage.Moved() || c.lineage.Pending != nil {
		return data, err
	}
	return data, c.reclaim(true) // the position is this run's, since it has a snapshot
}

// Leave implements savepoint.Carrier.
func (c *carrier) Leave() ([]byte, error) {
	return c.lineage.Leave(func(*lineage.Legacy) (*string, error) {
		position, settled := c.stands()
		if c.db.refused != nil {
			return nil, c.db.refused
		} else if !settled {
			return nil, c.lineage.Unsettled()
		}
		return new(c.db.owner + position), nil
	})
}

// Enter implements savepoint.Carrier.
func (c *carrier) Enter(left [][]byte, again bool) error {
	_, err := c.lineage.Enter(left, again)
	c.name()
	return err
}

// LastingName implements savepoint.Named.
func (c *carrier) LastingName() string { return c.lineage.Name }

// Inspect implements gather.Heir.
func (c *carrier) Inspect(ctx context.Context) error {
	if c.lineage.Pending == nil || c.inspected {
		return nil
	}
	err := c.db.retry(ctx, func(ctx context.Context) error {
		if err := c.db.ready(ctx); err != nil {
			return err
		}
		if err := c.describe(ctx); err != nil {
			return err
		}
		if err := c.mayWrite(ctx); err != nil {
			return err
		}
		found, err := c.read(ctx, c.db.conn, "")
		if err != nil {
			return err
		}
		return c.judge(found)
	})
	if c.inspected = err == nil; err != nil {
		return c.config.in(c.db.task, err)
	}
	return nil
}

// sequencesQuery lists the sequences that fill other columns than $2 of the table $1, and that this role may not use.
const sequencesQuery = `SELECT s.oid::regclass::text FROM pg_attrdef
JOIN pg_class t ON t.oid = adrelid JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum
JOIN pg_depend ON classid = 'pg_attrdef'::regclass AND objid = pg_attrdef.oid AND refclassid = 'pg_class'::regclass JOIN pg_class s ON s.oid = refobjid
WHERE adrelid = to_regclass($1) AND NOT t.relhasrules AND attname <> ALL ($2::text[]) AND pg_get_expr(adbin, adrelid) LIKE 'nextval(%'
	AND CASE s.relkind WHEN 'S' THEN NOT has_sequence_privilege(s.oid, 'USAGE, UPDATE') END`

// mayWrite returns the error that the first write would have for a lack of rights, while the earlier program can still go on.
// Describe has checked the target. We have the server plan statements rather than read the grants: it knows of columns,
// views and roles. As at a write, each such error is an outage.
func (c *carrier) mayWrite(ctx context.Context) error {
	d := &c.db
	var readOnly bool
	if err := d.row(ctx, d.conn, "SELECT current_setting('transaction_read_only')::boolean").Scan(&readOnly); err != nil {
		return err
	} else if readOnly {
		return errAgain{errors.New("the server allows only a read-only transaction: connect to the primary, or turn default_transaction_read_only off")}
	}
	err := d.exec(ctx, "EXPLAIN INSERT INTO "+d.positions+" AS p (topology, task, run, incarnation, position) VALUES ('', '', 0, 0, '') "+
		"ON CONFLICT (topology, task) DO UPDATE SET run = 0, incarnation = 0, position = '' WHERE p.position = ''")
	if err != nil {
		return needs(err, "SELECT, INSERT and UPDATE")
	}
	if c.probeOwn != nil {
		if err := c.probeOwn(ctx); err != nil {
			return needs(err, "SELECT, INSERT and DELETE")
		}
	}
	var sequence string
	err = d.row(ctx, d.conn, sequencesQuery, table(c.config.Table), c.config.list()).Scan(&sequence)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	return bolt.Outage(fmt.Errorf("permission denied for sequence %s, which fills a column: grant USAGE on it", sequence))
}

// needs adds the remedy to the error of a missing permission on a table.
func needs(err error, rights string) error {
	if sqlState(err) != "42501" {
		return err
	}
	return fmt.Errorf("%w: grant %s on it", err, rights)
}

// cells are the sink's rows of positions, by index.
type cells struct {
	positions    map[int]string
	incarnations map[int]int64
}

func (c *carrier) read(ctx context.Context, q querier, lock string) (cells, error) {
	found := cells{map[int]string{}, map[int]int64{}}
	var task, position string
	var incarnation int64
	err := c.db.each(ctx, q, "SELECT task, incarnation, position FROM "+c.db.positions+" WHERE topology = $1 AND split_part(task, '.', 1) = $2 ORDER BY task"+lock,
		[]any{c.db.task.Topology, c.lineage.Name}, []any{&task, &incarnation, &position}, func() {
			if a, err := msgid.ParseAlias(task); err == nil {
				found.positions[a.Index], found.incarnations[a.Index] = position, incarnation
			}
		})
	return found, err
}

func (c *carrier) judge(found cells) error {
	l := &c.lineage
	for _, cell := range l.Cells(l.Marks, found.positions) {
		position, by := found.positions[cell], found.incarnations[cell]
		if strings.HasPrefix(position, c.db.owner) {
			if by > int64(c.db.task.Incarnation) {
				return c.db.fenced(by)
			}
			continue
		}
		f := lineage.Finding{Cell: cell, Where: "table " + c.config.Positions, Mark: strings.TrimPrefix(position, sealed), Incarnation: msgid.Incarnation(min(by, math.MaxInt32))}
		f.Less = before(f.Mark, l.Marks[cell], f.Incarnation <= l.Floor)
		if err := l.Judge(f); err != nil {
			return err
		}
	}
	return nil
}

// before reports whether a position precedes the one that is wanted. Old decides if their owners differ.
func before(position, want string, old bool) bool {
	owner, position := cutOwner(position)
	wantOwner, want := cutOwner(want)
	if owner != wantOwner {
		return old
	}
	if n, err := parseBatch(want); err == nil {
		has, _ := parseBatch(position)
		return has < n
	}
	has, _ := msgid.ParseSet(position)
	wanted, _ := msgid.ParseSet(want)
	return !wanted.Minus(has).Empty()
}

func cutOwner(text string) (owner, position string) {
	if owner, position, _ = strings.Cut(text, " "); !strings.HasPrefix(text, "@") {
		return "", text
	}
	return owner, position
}

// own precedes each row, since the task cannot reach a sink whose wrapper passes on another context. No
// row is to blame for its error.
func (c *carrier) own(ctx context.Context) error {
	if c.lineage.Pending == nil {
		return nil
	}
	err := c.TakeOver(ctx)
	if err == nil || bolt.IsPermanent(err) {
		return err
	}
	return bolt.Outage(err)
}

// TakeOver implements gather.Heir.
func (c *carrier) TakeOver(ctx context.Context) error {
	l := &c.lineage
	if l.Pending == nil {
		return nil
	}
	if err := c.Inspect(ctx); err != nil {
		return err
	}
	var own []int
	err := c.db.retry(ctx, func(ctx context.Context) (err error) {
		own, err = c.seize(ctx)
		return err
	})
	if err != nil {
		return c.config.in(c.db.task, err)
	}
	if err := c.reclaim(true); err != nil {
		return err
	}
	l.Taken(own, func(int) string { return c.db.owner })
	return nil
}

// seize takes the task's cells over in one transaction, and returns them.
func (c *carrier) seize(ctx context.Context) (own []int, err error) {
	l, d := &c.lineage, &c.db
	tx, err := d.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = tx.tx.Rollback() }() // after a commit there is nothing to roll back
	found, err := c.read(ctx, tx.tx, " FOR UPDATE")
	if err == nil && !l.Pending.Again {
		err = c.judge(found)
	}
	if err != nil {
		return nil, err
	}
	own = l.Cells(l.Marks, found.positions)
	for _, cell := range own {
		was, task := found.positions[cell], l.TaskOf(cell).Alias
		if strings.HasPrefix(was, d.owner) {
			continue
		}
		n, err := tx.count("INSERT INTO "+d.positions+" AS p (topology, task, run, incarnation, position) VALUES ($1, $2, 0, $3, $4) "+
			"ON CONFLICT (topology, task) DO UPDATE SET run = 0, incarnation = $3, position = $4 WHERE p.position = $5",
			d.task.Topology, task.String(), int64(d.task.Incarnation), d.owner, was)
		if err == nil && n == 0 {
			err = errAgain{errors.New("another task has just made the position")}
		}
		if err == nil && c.discard != nil {
			err = c.discard(tx, task)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, cell := range slices.Sorted(maps.Keys(l.Marks)) {
		if was, there := found.positions[cell]; there && !l.Has(cell) && was == l.Marks[cell] {
			err := tx.exec("UPDATE "+d.positions+" SET position = $3 WHERE topology = $1 AND task = $2", d.task.Topology, l.TaskOf(cell).Alias.String(), sealed+was)
			if err != nil {
				return nil, err
			}
		}
	}
	d.doing("commit")
	if err := tx.tx.Commit(); err != nil {
		return nil, fmt.Errorf("commit: %w", err)
	}
	d.doing("committed")
	return own, nil
}

// claimMoved is claim for a task that has taken its position over.
func (d *database) claimMoved(ctx context.Context) (position string, err error) {
	err = d.row(ctx, d.conn, "UPDATE "+d.positions+" SET incarnation = $3 WHERE topology = $1 AND task = $2 AND incarnation <= $3 AND position LIKE $4 RETURNING position",
		d.task.Topology, d.task.Alias.String(), int64(d.task.Incarnation), d.owner+"%").Scan(&position)
	if !errors.Is(err, sql.ErrNoRows) {
		d.doing("claimed")
		return strings.TrimPrefix(position, d.owner), err
	}
	if err = d.look(ctx, d.conn, "", ""); err == nil {
		err = errAgain{sql.ErrNoRows}
	}
	return "", err
}

// foreign returns the error of a position that is not of this task's plan, or nil.
func (d *database) foreign(position string, incarnation int64) error {
	switch moved := strings.HasPrefix(position, "@"); {
	case moved == (d.owner != "") && strings.HasPrefix(position, d.owner):
		return nil
	case d.owner != "" && (!moved || incarnation < int64(d.task.Incarnation)) && !strings.HasPrefix(position, sealed):
		return bolt.Permanent(fmt.Errorf("%w: %s is at %.200q, which another run of %s has written: was it put back to an older state, or has a job begun from a savepoint? "+
			"Go on with that job, or start from a savepoint with --write-again", ErrFenced, d.positions, position, d.task.Topology))
	}
	return bolt.Permanent(fmt.Errorf("%w: %w: %s is at %.200q: a job that has begun from a savepoint of %s has taken the output over. "+
		"Go on with that job, or start from a savepoint with --write-again; to begin afresh, delete the topology's positions, and its rows",
		ErrFenced, bolt.ErrOutputExists, d.positions, position, d.task.Topology))
}

var (
	_ savepoint.Carrier = (*carrier)(nil)
	_ savepoint.Named   = (*carrier)(nil)
	_ gather.Heir       = (*carrier)(nil)
)
