package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/sink"
	tables "github.com/askback/askback/table"
)

// A mirror is the sink.Conn of one task. The runtime cuts its batches anywhere, and each is one
// transaction with its position:
//
//	staged before │ batch
//	I I U D I I U │ D I Commit  U Commit  U D Commit  I I U
//	└─ applied from the stage ┘ └─ folded, applied ─┘ └ staged
//
// Invariant: the target is the table after a round, and the stage has the writes from there up to
// the serial of the ledger. All three change together, and only under the newest claim.
type mirror struct {
	rows   // only for its Config and types
	row    *mirrorRow
	writer *sink.Writer
	db     database
	stage  string // quoted
	id     int64  // marks its staged rows
	shape  string

	others, qualified string // the columns that it does not write; see othersQuery
	linked            bool   // a delete from the target changes rows that refer to it

	claim   int64 // in the column run of its position
	ledger  ledger
	recount time.Time // when the rows of the target are counted next

	added, queued, batch []write
}

// A ledger is what the table of positions has for a mirror, as JSON after ledgerPrefix.
type ledger struct {
	Position string `json:"position"`        // the runtime's
	Owns     string `json:"owns,omitempty"`  // the table to which a round was last applied
	Shape    string `json:"shape,omitempty"` // the table, key and columns at the last Begin
	Serial   int64  `json:"serial,omitempty"`
	Staged   counts `json:"staged"`
	Begins   bool   `json:"begins,omitempty"` // the staged round is the whole table
}

// ledgerPrefix makes a Sink take the position for that of an earlier run.
const ledgerPrefix = "mirror|"

// counts are numbers of writes, by op from Insert on.
type counts [3]int64

func (c counts) all() int64 { return c[0] + c[1] + c[2] }

func newMirror(r *mirrorRow, w *sink.Writer, task bolt.Task) *mirror {
	name := fnv.New64a()
	fmt.Fprint(name, task.Topology, " ", task.Alias)
	return &mirror{rows: rows{of: &r.Config}, row: r, writer: w, stage: table(r.Held), id: int64(name.Sum64() >> 1),
		shape: fmt.Sprintf("table %s, key %v, columns %v", r.Table, r.Key, r.Columns),
		db:    database{open: r.Open, timeout: r.Timeout, positions: table(r.Positions), task: task}}
}

// Claim implements sink.Conn.
func (m *mirror) Claim(ctx context.Context) (position string, err error) {
	d := &m.db
	m.claim = rand.Int64()
	err = d.retry(ctx, func(ctx context.Context) error {
		if err := m.describe(ctx); err != nil {
			return err
		}
		return d.row(ctx, d.conn, "INSERT INTO "+d.positions+" AS p (topology, task, run, incarnation, position) VALUES ($1, $2, $3, 0, '') "+
			"ON CONFLICT (topology, task) DO UPDATE SET run = $3 RETURNING position", d.task.Topology, d.task.Alias.String(), m.claim).Scan(&position)
	})
	if remedyFor(err) != "" && m.writer.Parked() { // a savepoint needs no table
		return "", bolt.Outage(errors.New(err.Error()))
	} else if err != nil {
		return "", m.of.in(d.task, err)
	}
	if text, is := strings.CutPrefix(position, ledgerPrefix); is && json.Unmarshal([]byte(text), &m.ledger) == nil {
		return m.ledger.Position, nil
	}
	return position, nil // the runtime refuses any but ""
}

// Queue implements sink.Conn.
func (m *mirror) Queue() {
	m.queued = append(m.queued, m.added...)
	clear(m.added)
	m.added = m.added[:0]
}

// Take implements sink.Conn.
func (m *mirror) Take(n int) {
	m.batch = append(m.batch[:0], m.queued[:n]...)
	m.queued = slices.Delete(m.queued, 0, n)
}

// Close implements sink.Conn.
func (m *mirror) Close() error { return m.db.close() }

// A plan is the work of one transaction, in this order.
type plan struct {
	discards bool    // the staged rows are void
	replaces bool    // the rows of the target are
	staged   counts  // of the round that ends, with head; none if it is all in whole
	from     int64   // the serial of its first write
	head     []write // its end
	whole    []write // rounds
	rows     int64   // in the target after them; -1 if no round ends
	tail     []write
	next     ledger
}

// plan checks that a batch continues the ledger, and divides it.
func (l ledger) plan(batch []write, shape, target string) (plan, error) {
	p, open := plan{rows: -1}, 0 // the round that has not ended begins at batch[open]
	for i, w := range batch {
		switch {
		case w.op == tables.Begin:
			p, open = plan{discards: true, rows: -1}, i+1
			l.Shape, l.Staged, l.Begins = shape, counts{}, true
		case l.Shape == "":
			return p, errors.New("the job sends changes to rows that it has written, and the database has no record of these")
		case l.Shape != shape:
			return p, fmt.Errorf("the job sends changes to rows that it has written with %s, and now it has %s", l.Shape, shape)
		case i == 0 && w.serial != l.Serial+1 && w.serial == l.Serial+1-l.Staged.all(): // the job has gone back to the round's beginning
			p.discards, l.Staged = true, counts{}
		case w.serial != l.Serial+1:
			return p, fmt.Errorf("it has the writes up to number %d, and the job goes on with number %d: one of them has gone back to an older state", l.Serial, w.serial)
		}
		if l.Serial = w.serial; w.changes() {
			l.Staged[w.op-tables.Insert]++
		} else if w.op == tables.Commit {
			if l.Staged.all() > int64(i-open) {
				p.staged, p.from, p.head = l.Staged, w.serial-l.Staged.all(), batch[open:i]
			} else {
				p.whole = append(p.whole, batch[open:i]...)
			}
			p.replaces, p.rows, open = p.replaces || l.Begins, w.rows, i+1
			l.Staged, l.Begins = counts{}, false
		}
	}
	if p.rows >= 0 {
		l.Owns = target
	}
	p.tail, p.next = batch[open:], l
	return p, nil
}

// fold returns the net writes of several rounds, by op from Insert on.
func fold(writes []write) (net [3][]write) {
	type history struct{ first, last int }
	keys := make(map[string]history, len(writes))
	for i, w := range writes {
		h, known := keys[w.key]
		if !known {
			h.first = i
		}
		keys[w.key] = history{h.first, i}
	}
	for i, w := range writes {
		h := keys[w.key]
		switch was, is := writes[h.first].op != tables.Insert, w.op != tables.Delete; {
		case h.last != i, !was && !is:
			continue
		case !was:
			w.op = tables.Insert
		case is:
			w.op = tables.Update
		}
		net[w.op-tables.Insert] = append(net[w.op-tables.Insert], w)
	}
	return net
}

// Commit implements sink.Conn. It is not tried again: the next claim tells what has become of it.
func (m *mirror) Commit(ctx context.Context, position string) error {
	defer clear(m.batch)
	p, err := m.ledger.plan(m.batch, m.shape, m.of.Table)
	if err != nil {
		return m.of.in(m.db.task, m.differs(err))
	}
	p.next.Position = position
	if err = m.transact(ctx, p, false); errors.As(err, new(collision)) && !m.linked {
		err = m.transact(ctx, p, true)
	}
	switch {
	case err == nil:
		m.ledger = p.next
		return nil
	case bolt.IsPermanent(err), remedyFor(err) != "":
	case isRefusal(suspect(err)):
		err = m.refused(err)
	default:
		err = bolt.Outage(err)
	}
	return m.of.in(m.db.task, err)
}

// differs is the error of a target that the writes do not fit.
func (m *mirror) differs(why error) error {
	return bolt.Permanent(fmt.Errorf("the table is no copy of the job's rows: %w. %s", why, rebuild(m.writer.Step())))
}

func (m *mirror) refused(err error) error {
	remedy := "Change the table and resume, or correct the program"
	if errors.As(err, new(collision)) {
		remedy += ". If rows only swap values, make the constraint DEFERRABLE INITIALLY DEFERRED: other tables refer to them, so they cannot be deleted and inserted"
	} else if sqlState(err) == "23505" {
		remedy += ". If that is the key, someone else has inserted the row, or the table takes two keys of the program for one"
	}
	return bolt.Permanent(fmt.Errorf("it refuses a round: %w. %s %s. %s", err, details(err).Detail, remedy, rebuild(m.writer.Step())))
}

// ordinary is the most writes of a transaction that must end within Config.Timeout. A larger one
// must only begin within it.
const ordinary = 1000

func (m *mirror) transact(ctx context.Context, p plan, swaps bool) (err error) {
	d, net := &m.db, fold(p.whole)
	text, _ := json.Marshal(p.next) // it has no errors
	ctx, cancel := context.WithCancelCause(ctx)
	limit := time.AfterFunc(d.timeout, func() { cancel(fmt.Errorf("no answer within %v", d.timeout)) })
	defer func() {
		if limit.Stop(); err != nil && ctx.Err() != nil {
			err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		cancel(nil)
	}()
	tx, err := d.begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.tx.Rollback() }() // after a commit there is nothing to roll back
	n, err := tx.count("UPDATE "+d.positions+" SET position = $4, incarnation = $5 WHERE topology = $1 AND task = $2 AND run = $3",
		d.task.Topology, d.task.Alias.String(), m.claim, ledgerPrefix+string(text), int64(d.task.Incarnation))
	if err != nil {
		return err
	} else if n == 0 {
		return fmt.Errorf("%w: another task has claimed the position in %s, or it was removed", ErrFenced, d.positions)
	}
	count := p.rows >= 0 && (p.replaces || time.Now().After(m.recount))
	if count || p.discards || p.staged.all()+int64(len(m.batch)) > ordinary {
		limit.Stop()
	}
	if err := m.execute(tx, p, net, swaps); err != nil {
		return err
	}
	if count {
		if err := m.count(tx, p.rows); err != nil {
			return err
		}
	}
	return tx.commit()
}

// count compares the number of rows: in the first transaction, and then for 0.2 % of the time at most.
func (m *mirror) count(tx transaction, want int64) error {
	var n int64
	began := time.Now()
	if err := m.db.row(tx.ctx, tx.tx, "SELECT count(*) FROM "+table(m.of.Table)).Scan(&n); err != nil {
		return err
	}
	if m.recount = time.Now().Add(max(time.Second, 500*time.Since(began))); n != want {
		return m.differs(fmt.Errorf("after this round it would have %d rows, and the job has %d", n, want))
	}
	return nil
}
