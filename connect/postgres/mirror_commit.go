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
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored/rules"
)

// A mirror is the sink.Conn of one task. The runtime cuts its batches anywhere, and each is one
// transaction with its position:
//
//	staged before │ batch
//	I I U D I I U │ D I Commit  U Commit  U D Commit  I I U
//	└─ applied from the stage ┘ └─ folded, applied ─┘ └ staged
//
// Invariant: the target is the table after a round, and the stage has the writes from there up to
// the serial of the ledger. All three change together, and only under the newest claim. A mirror
// that cannot rely on that is in doubt; see mirror_doubt.go. Under Together it has several targets,
// each with a stage. Their writes are one series, with one ledger.
type mirror struct {
	targets []*target
	of      *Config // that of the first target, with the names of all
	owns    string  // ledger.Owns, once a round is applied
	layout  layout  // of all targets, at the claim
	writer  *sink.Writer
	board   *board
	rules   rules.Rules
	claim   int64 // in the column run of its position

	added, queued, batch []write

	asks atomic.Uint64 // that of the stored ledger

	mu       sync.Mutex // for the rest, since Tend may run beside a call of the task
	db       database
	ledger   ledger
	position string // the text that was last read from the database or committed
	doubts   doubts
	counter  counter
	audits   scans
	tries    pace
	refused  error // the alert for the backlog
}

// mirrorSettings lift the server's limits on time, since a round is as large as it is. Floats
// are compared as text, which must have all their digits.
const mirrorSettings = `, set_config('statement_timeout', '0', true), set_config('extra_float_digits', '3', true),
	set_config('jit', 'off', true), CASE WHEN current_setting('transaction_timeout', true) <> '0'
		THEN set_config('transaction_timeout', '0', true) END`

// newMirror takes the settings of the connection from the first row.
func newMirror(rows []*mirrorRow, w *sink.Writer, b *board, task bolt.Task) *mirror {
	c, name := rows[0].Config, fnv.New64a()
	fmt.Fprint(name, task.Topology, " ", task.Alias)
	m := &mirror{
		of: &c, writer: w, board: b, rules: rules.Rules(task.Rules),
		db: database{
			open: c.Open, timeout: c.Timeout, positions: table(c.Positions), task: task, moreSettings: mirrorSettings,
		},
	}
	var names, stages, elements []string
	for _, r := range rows {
		names, stages = append(names, r.Table), append(stages, r.Held)
		elements = append(elements, `"`+arrayEscapes.Replace(table(r.Table))+`"`)
	}
	for i, r := range rows {
		m.targets = append(m.targets, &target{
			db: &m.db, of: &r.Config, row: r, stage: table(r.Held), id: int64(name.Sum64() >> 1),
			index: i, group: "{" + strings.Join(elements, ",") + "}",
		})
	}
	c.Table, c.Held, m.owns = strings.Join(names, " + "), strings.Join(stages, " or "), strings.Join(names, "\n")
	return m
}

// each calls f for the targets in turn, until it fails.
func (m *mirror) each(f func(*target) error) error {
	for _, t := range m.targets {
		if err := f(t); err != nil {
			return err
		}
	}
	return nil
}

// describe reads the targets.
func (m *mirror) describe(ctx context.Context) error {
	var shapes, types, forms, fields []string
	err := m.each(func(t *target) error {
		err := t.describe(ctx, m)
		shapes, types, forms = append(shapes, t.layout.Shape), append(types, t.layout.Types), append(forms, t.layout.Forms)
		fields = append(fields, t.layout.Fields)
		return err
	})
	m.layout = layout{
		strings.Join(shapes, "; "), strings.Join(types, "; "), strings.Join(forms, "; "), strings.Join(fields, ""),
	}
	return err
}

// sameTypes checks those of all targets, or only of those that were written.
func (m *mirror) sameTypes(tx transaction, all bool) error {
	return m.each(func(t *target) error {
		if !all && !t.written {
			return nil
		}
		return t.sameTypes(tx)
	})
}

// Claim implements sink.Conn.
func (m *mirror) Claim(ctx context.Context) (position string, err error) {
	d := &m.db
	m.claim = rand.Int64()
	claim := "INSERT INTO " + d.positions + " AS p (topology, task, run, incarnation, position) " +
		"VALUES ($1, $2, $3, 0, '') ON CONFLICT (topology, task) DO UPDATE SET run = $3 RETURNING position"
	err = d.retry(ctx, func(ctx context.Context) error {
		return inTurn(
			func() error { return m.describe(ctx) },
			func() error {
				return d.row(ctx, d.conn, claim, d.task.Topology, d.task.Alias.String(), m.claim).Scan(&position)
			})
	})
	if remedyFor(err) != "" && m.writer.Parked() { // a savepoint needs no table
		return "", bolt.Outage(failure.Flat(err))
	} else if err != nil {
		return "", m.of.in(d.task, err)
	}
	m.position = position
	stored, is := parseLedger(position)
	if is {
		m.ledger, position = stored, stored.Position
	}
	m.review()
	return position, nil // the runtime refuses any other text but ""
}

func parseLedger(position string) (l ledger, is bool) {
	text, is := strings.CutPrefix(position, ledgerPrefix)
	is = is && json.Unmarshal([]byte(text), &l) == nil
	return l, is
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
func (m *mirror) Close() error {
	m.board.leave(m)
	return m.db.close()
}

// Commit implements sink.Conn. After an outage it is not tried again: the next claim tells what has become of it.
func (m *mirror) Commit(ctx context.Context, position string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.commit(ctx, m.batch, position)
	clear(m.batch)
	m.batch = m.batch[:0]
	return m.classify(err)
}

// commit applies what it can of a batch. The rest goes to the backlog, or is passed over in doubt.
func (m *mirror) commit(ctx context.Context, batch []write, position string) error {
	m.reviewKeys(batch)
	try := func(defers, swaps bool) error {
		p := m.ledger.plan(batch, m.layout, defers)
		p.next.Position = position
		return m.transact(ctx, p, swaps)
	}
	err := swapping(func(swaps bool) error { return try(false, swaps) })
	if isRefusal(refusalOf(err)) {
		err = try(true, false)
	}
	var why misfit
	if errors.As(err, &why) {
		m.doubt(string(why))
		err = try(true, false)
	}
	return err
}

// classify says what an error means to the task.
func (m *mirror) classify(err error) error {
	switch {
	case err == nil:
		return nil
	case sqlState(err) == "42P01": // the next claim creates the mirror's own tables, or reports a missing target
		err = bolt.Outage(err)
	case bolt.IsPermanent(err), remedyFor(err) != "":
	case isRefusal(suspect(err)): // as for a character that the database's encoding lacks
		err = bolt.Permanent(fmt.Errorf("table %s cannot stage a round: %w", m.of.Held, err))
	default:
		err = bolt.Outage(err)
	}
	return m.of.in(m.db.task, err)
}

// ordinary is the most writes of a transaction that must end within Config.Timeout. A larger one
// must only begin within it.
const ordinary = 1000

// within calls f in a transaction, which f may commit. Config.Timeout holds until f calls lift.
func (m *mirror) within(ctx context.Context, f func(tx transaction, lift func() bool) error) (err error) {
	d := &m.db
	ctx, cancel := context.WithCancelCause(ctx)
	limit := time.AfterFunc(d.timeout, func() { cancel(fmt.Errorf("no answer within %v", d.timeout)) })
	defer func() {
		limit.Stop()
		if err != nil && ctx.Err() != nil {
			err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		cancel(nil)
	}()
	if err := d.connect(ctx); err != nil {
		return err
	}
	tx, err := d.begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.tx.Rollback() }() // after a commit there is nothing to roll back
	return f(tx, limit.Stop)
}

// transact carries a plan out, and tries the backlog if that is due.
func (m *mirror) transact(ctx context.Context, p plan, swaps bool) error {
	if p.rows >= 0 {
		p.next.Rows = new(p.rows)
	}
	tries, began := m.tries, time.Now()
	if p.discards {
		tries = pace{}
	}
	tries.added = tries.added || p.extends
	catchesUp := p.next.Backlog.UpTo != 0 && !began.Before(tries.due())
	counts := p.rows >= 0 && began.After(m.counter.next)
	var refused error
	position := m.position
	err := m.within(ctx, func(tx transaction, lift func() bool) (err error) {
		if err := m.store(tx, p.next, &position); err != nil {
			return err
		}
		if catchesUp || counts || p.discards || p.staged.all()+int64(len(p.whole)+len(p.tail)) > ordinary {
			lift()
		}
		err = m.execute(tx, &p, swaps)
		if err == nil && counts {
			err = m.recount(tx, p.rows, false)
		}
		if err == nil && counts {
			p.next.Suspects, err = m.audit(tx, p.next)
		}
		if err == nil && catchesUp {
			began = time.Now()
			refused, err = m.catchUp(tx, &p.next)
		}
		if err == nil && m.positionOf(p.next) != position {
			err = m.store(tx, p.next, &position)
		}
		if err == nil && p.next.Owns == m.owns {
			err = m.each(func(t *target) error { return t.writeDeed(tx) })
		}
		if err != nil {
			return err
		}
		return inTurn(func() error { return m.sameTypes(tx, counts || catchesUp) }, tx.commit)
	})
	if err != nil {
		return err
	}
	m.ledger, m.tries, m.position = p.next, tries, position
	for _, t := range m.targets {
		t.hasDeed = t.hasDeed || p.next.Owns == m.owns
	}
	if catchesUp {
		m.tried(refused, began)
	}
	m.stored(p)
	return nil
}

// tried notes the outcome of a try to apply the backlog.
func (m *mirror) tried(refused error, began time.Time) {
	if refused != nil {
		m.tries.failed(began)
	} else {
		m.tries, m.counter.shortSince = pace{}, time.Time{}
	}
	m.show(refused)
}

// show shows why the target does not follow the job; nil if it does.
func (m *mirror) show(alert error) {
	switch {
	case alert == nil && m.refused != nil:
		m.writer.BadRows(0, nil)
	case alert != nil && (m.refused == nil || m.refused.Error() != alert.Error()):
		m.writer.BadRows(1, alert)
	}
	m.refused = alert
}

// positionOf returns the stored form of a ledger.
func (m *mirror) positionOf(l ledger) string {
	if l.request() != 0 {
		l.Step = m.writer.Step()
	}
	text, _ := json.Marshal(l) // it has no errors
	return ledgerPrefix + string(text)
}

// store replaces a position by a ledger, and so locks it.
func (m *mirror) store(tx transaction, l ledger, position *string) error {
	d, was := &m.db, *position
	*position = m.positionOf(l)
	update := "UPDATE " + d.positions + " SET position = $5, incarnation = $6 " + whereClaimed
	n, err := tx.count(update, d.task.Topology, d.task.Alias.String(), m.claim, was, *position, int64(d.task.Incarnation))
	if err == nil && n == 0 {
		return m.fenced()
	}
	return err
}

// whereClaimed also compares the position, since a backup or a standby may have an earlier one under the same claim.
const whereClaimed = "WHERE topology = $1 AND task = $2 AND run = $3 AND position = $4"

func (m *mirror) fenced() error {
	const text = "%w: another task has claimed the position in %s, or it was removed or put back"
	return fmt.Errorf(text, ErrFenced, m.db.positions)
}
