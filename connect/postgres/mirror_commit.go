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
// that cannot rely on that is in doubt; see mirror_doubt.go.
type mirror struct {
	target
	of     *Config
	row    *mirrorRow
	writer *sink.Writer
	board  *board
	rules  rules.Rules
	stage  string // quoted
	id     int64  // marks its staged rows
	claim  int64  // in the column run of its position

	added, queued, batch []write

	asks atomic.Uint64 // that of the stored ledger

	mu sync.Mutex // for the rest, since Tend may run beside a call of the task
	ties
	db      database
	ledger  ledger
	hasDeed bool
	doubts  doubts
	counter counter
	tries   pace
	refused error // the alert for the backlog
}

var _ sink.Healer = (*mirror)(nil)

// mirrorSettings lift the server's limits on time, since a round is as large as it is. Floats
// are compared as text, which must have all their digits.
const mirrorSettings = `, set_config('statement_timeout', '0', true), set_config('extra_float_digits', '3', true),
	set_config('jit', 'off', true), CASE WHEN current_setting('transaction_timeout', true) <> '0'
		THEN set_config('transaction_timeout', '0', true) END`

func newMirror(r *mirrorRow, w *sink.Writer, b *board, task bolt.Task) *mirror {
	name := fnv.New64a()
	fmt.Fprint(name, task.Topology, " ", task.Alias)
	return &mirror{
		of: &r.Config, row: r, writer: w, board: b, rules: rules.Rules(task.Rules),
		stage: table(r.Held), id: int64(name.Sum64() >> 1),
		db: database{
			open: r.Open, timeout: r.Timeout, positions: table(r.Positions), task: task, moreSettings: mirrorSettings,
		},
	}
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
			func() error { return m.readDeed(ctx) },
			func() error {
				return d.row(ctx, d.conn, claim, d.task.Topology, d.task.Alias.String(), m.claim).Scan(&position)
			})
	})
	if remedyFor(err) != "" && m.writer.Parked() { // a savepoint needs no table
		return "", bolt.Outage(errors.New(err.Error()))
	} else if err != nil {
		return "", m.of.in(d.task, err)
	}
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
	err := m.swapping(func(swaps bool) error { return try(false, swaps) })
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
	if p.next.Asks != 0 {
		p.next.Step = m.writer.Step()
	}
	tries, began := m.tries, time.Now()
	if p.discards {
		tries = pace{}
	}
	tries.added = tries.added || p.extends
	catchesUp := p.next.Backlog.UpTo != 0 && !began.Before(tries.due())
	counts := p.rows >= 0 && began.After(m.counter.next)
	var refused error
	err := m.within(ctx, func(tx transaction, lift func() bool) (err error) {
		if err := m.store(tx, p.next); err != nil {
			return err
		}
		if catchesUp || counts || p.discards || p.staged.all()+int64(len(p.whole)+len(p.tail)) > ordinary {
			lift()
		}
		err = m.execute(tx, p, swaps)
		if err == nil && counts {
			err = m.recount(tx, p.rows, false)
		}
		if err == nil && catchesUp {
			began = time.Now()
			refused, err = m.catchUp(tx, &p.next)
		}
		if err == nil && catchesUp {
			err = m.store(tx, p.next)
		}
		if err == nil && p.next.Owns == m.of.Table {
			err = m.writeDeed(tx)
		}
		if err != nil {
			return err
		}
		return inTurn(func() error { return m.sameTypes(tx) }, tx.commit)
	})
	if err != nil {
		return err
	}
	m.ledger, m.tries, m.hasDeed = p.next, tries, m.hasDeed || p.next.Owns == m.of.Table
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

// store writes a ledger, and so locks the position.
func (m *mirror) store(tx transaction, l ledger) error {
	d := &m.db
	text, _ := json.Marshal(l) // it has no errors
	update := "UPDATE " + d.positions + " SET position = $4, incarnation = $5 " + whereClaimed
	n, err := tx.count(update,
		d.task.Topology, d.task.Alias.String(), m.claim, ledgerPrefix+string(text), int64(d.task.Incarnation))
	if err == nil && n == 0 {
		return m.fenced()
	}
	return err
}

const whereClaimed = "WHERE topology = $1 AND task = $2 AND run = $3"

func (m *mirror) fenced() error {
	return fmt.Errorf("%w: another task has claimed the position in %s, or it was removed", ErrFenced, m.db.positions)
}

func (m *mirror) execute(tx transaction, p plan, swaps bool) error {
	if p.discards {
		if err := tx.exec("DELETE FROM "+m.stage+" WHERE sink = $1 AND serial > $2", m.id, p.spared); err != nil {
			return err
		}
	}
	if p.discards && p.next.Begins { // before much is staged in vain
		if err := m.mayReplace(tx); err != nil {
			return err
		}
	}
	return inTurn(
		func() error { return m.applyRounds(tx, p, swaps) },
		func() error { return m.copy(tx, p.tail) })
}
