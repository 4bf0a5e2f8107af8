package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
)

// A mirror is in doubt if the job's changes may not fit its target. It then passes over all writes,
// and asks for the whole table by a number in its ledger; see watch. The next Begin ends the doubt.

// doubts is what a mirror knows of its doubt besides the ledger.
type doubts struct {
	why     string // of one that is not stored yet
	unsaved bool   // the ledger has changed since it was stored
	since   time.Time
	warned  time.Time
	oldKeys bool // release 0.3 has written the ledger
}

const (
	warnEvery = 10 * time.Minute
	// unanswered is how long a mirror is in doubt before that is an alert.
	unanswered = time.Minute
)

// review compares a ledger that has been claimed with the target as it is now.
func (m *mirror) review() {
	if m.db.task.Alias.Index != 0 { // it gets no writes
		return
	}
	l := &m.ledger
	m.doubts.oldKeys = l.Shape != "" && l.Types == ""
	hasAll := l.Begins || l.Backlog.Whole
	if l.Asks == 0 && l.Shape != "" && l.Fields != m.layout.Fields {
		m.renew()
	}
	if l.request() != 0 {
		m.doubts.unsaved = true // the step may have another name
	}
	switch {
	case l.Asks != 0, l.Shape == "":
	case l.Shape != m.layout.Shape && m.targets[0].row.packing != "":
		m.doubt("the job has other targets now, or other keys, columns or types for them")
	case l.Shape != m.layout.Shape:
		m.doubt(fmt.Sprintf("it was written as %s, and the job now has %s", l.Shape, m.layout.Shape))
	case l.Types == "" && slices.Contains(m.targets[0].nullsSide, true):
		m.doubt("it may have zero values for the missing side of a join")
	case l.Types == "", hasAll && l.Forms == m.layout.Forms && !l.Flawed && !l.Backlog.Flawed:
		l.layout = m.layout
	case l.Types != m.layout.Types:
		m.doubt(fmt.Sprintf("its columns had the types %s, and now have %s", l.Types, m.layout.Types))
	}
	m.board.enter(sinkName{m.db.task.Topology, m.writer.Step()}, m)
}

// renew asks for the whole table, whose rows are right but may have another form. Rounds are applied meanwhile.
func (m *mirror) renew() {
	l := &m.ledger
	if !m.rules.RefusesRisks() {
		m.layout.Fields = l.Fields // the start under the latest rules renews them
		return
	}
	if l.Fields == "" { // release 0.4 stored none, so the form may well be the same
		l.Sum = nil
	}
	l.Fields, l.Suspects = m.layout.Fields, rand.Uint64()|1
}

// reviewKeys looks for a key that release 0.3 has made without zeroMark. Its row would be deleted
// and inserted, and lose the values of the target's own columns.
func (m *mirror) reviewKeys(batch []write) {
	if m.doubts.oldKeys && slices.ContainsFunc(batch, write.hasZeroMark) {
		m.doubts.oldKeys = false
		m.doubt("its keys have an earlier format")
	}
}

// Doubt implements sink.Healer.
func (m *mirror) Doubt(why string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.db.task.Alias.Index != 0 {
		return
	}
	if m.ledger.Owns == "" {
		var owned []string
		for _, t := range m.targets {
			if t.hasDeed {
				owned = append(owned, t.of.Table)
			}
		}
		m.ledger.Owns = strings.Join(owned, "\n")
	}
	m.doubt(why)
}

// doubt begins one. The next transaction stores it.
func (m *mirror) doubt(why string) {
	m.ledger = m.ledger.doubted()
	m.doubts.why, m.doubts.unsaved = why, true
}

// stored follows each transaction that has written the ledger.
func (m *mirror) stored(p plan) {
	d, now := &m.doubts, time.Now()
	why := cmp.Or(p.doubt, d.why)
	d.why, d.unsaved = "", false
	m.asks.Store(m.ledger.request())
	if why != "" && now.Sub(d.warned) > warnEvery {
		d.warned = now
		const text = "postgres: the mirror compares table %s with all rows, and corrects it: %s"
		m.writer.Notice(fmt.Sprintf(text, m.of.Table, why))
	}
	switch {
	case m.ledger.request() == 0:
		d.since = time.Time{}
	case d.since.IsZero(), why != "":
		d.since = now
	}
	m.showDoubt()
}

// showDoubt shows a doubt that the job does not answer.
func (m *mirror) showDoubt() {
	const waits = "postgres: table %s stays as it is until the job sends all its rows: %s"
	switch {
	case m.ledger.Asks == 0:
	case !m.rules.MirrorsHeal():
		m.show(fmt.Errorf(waits, m.of.Table, "drain the job and start it again, which upgrades its log"))
	case time.Since(m.doubts.since) > unanswered:
		m.show(fmt.Errorf(waits, m.of.Table, "it does so once it has computed them, unless a type wraps the mirror"))
	}
}

// scans says when the targets are read in full, so that it takes 0.2 % of the time at most.
type scans struct {
	next time.Time
	took time.Duration // the last one
}

// done follows a scan, which has begun at a time. One slow scan may have waited for a lock.
func (s *scans) done(began time.Time) {
	took := time.Since(began)
	s.next = time.Now().Add(max(2*time.Second, 500*min(took, s.took)))
	s.took = took
}

// A counter says when the rows of the target are counted.
type counter struct {
	scans
	shortSince time.Time // since when each count has found too few rows in a target with a cascade
	shortOf    int64     // the serial at the last such count
}

// count counts the rows of each target.
func (m *mirror) count(tx transaction) (rows []int64, err error) {
	began := time.Now()
	err = m.each(func(t *target) error {
		rows = append(rows, 0)
		return m.db.row(tx.ctx, tx.tx, "SELECT count(*) FROM "+table(t.of.Table)).Scan(&rows[len(rows)-1])
	})
	m.counter.done(began)
	return rows, err
}

// recount compares the number of rows. A cascade deletes rows before the job hears of that, so the
// job has time to follow: until a second count without a write in between, or for half a minute.
func (m *mirror) recount(tx transaction, want int64, idle bool) error {
	c := &m.counter
	rows, err := m.count(tx)
	var n int64
	for _, some := range rows {
		n += some
	}
	if err != nil {
		return err
	}
	if n == want {
		c.shortSince = time.Time{}
		return m.sameFiles(tx)
	}
	if err := m.each(func(t *target) error { return t.readTies(tx.ctx, tx.tx) }); err != nil {
		return err
	}
	cascades := slices.ContainsFunc(m.targets, func(t *target) bool { return t.cascades })
	first := c.shortSince.IsZero()
	if first {
		c.shortSince = time.Now()
	}
	still := !first && idle && c.shortOf == m.ledger.Serial
	c.shortOf = m.ledger.Serial
	if n < want && cascades && !still && time.Since(c.shortSince) < 30*time.Second {
		return nil
	}
	return misfit(fmt.Sprintf("it has %d rows, and should have %d", n, want))
}

// files returns a text that changes when a target is emptied, rewritten or replaced, or a column that the mirror
// writes is made anew. A partitioned table has no file.
func (m *mirror) files(tx transaction) (text string, err error) {
	const query = `SELECT coalesce(string_agg(coalesce(pg_relation_filenode(t), t::oid)::text, ' '), '')
		FROM unnest($1::text[]) name, to_regclass(name) t`
	err = m.db.row(tx.ctx, tx.tx, query, m.targets[0].group).Scan(&text)
	if err != nil {
		return "", err
	}
	err = m.each(func(t *target) error {
		columns, err := m.db.declarations(tx.ctx, tx.tx, t.of)
		for _, c := range columns {
			text += fmt.Sprint(" ", c.number)
		}
		return err
	})
	return text, err
}

// sameFiles notices an old copy of a target, which may have the right number of rows.
func (m *mirror) sameFiles(tx transaction) error {
	if m.ledger.Files == "" {
		return nil
	}
	now, err := m.files(tx)
	if err != nil || now == m.ledger.Files {
		return err
	}
	return misfit("it was emptied, rewritten or replaced, or one of its columns was")
}

// Due implements sink.Healer.
func (m *mirror) Due() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.doubts.unsaved:
		return time.Time{}
	case m.ledger.Backlog.UpTo != 0:
		return m.tries.due()
	}
	return m.counter.next
}

// Tend implements sink.Healer. It stores a doubt, tries the backlog, or looks at the target.
func (m *mirror) Tend(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.refuseUnheard(); err != nil {
		return err
	}
	if !m.doubts.unsaved && m.ledger.Backlog.UpTo == 0 {
		m.counter.next = time.Now().Add(2 * time.Second)
		m.showDoubt()
		err := m.within(ctx, m.look)
		var why misfit
		switch {
		case errors.As(err, &why):
			m.doubt(string(why))
		case errors.Is(err, ErrFenced), errors.Is(err, errAltered):
			return m.classify(err)
		case err != nil: // nothing waits to be written, so it is no outage
			m.db.disconnect()
			return nil
		case !m.doubts.unsaved:
			return nil
		}
	}
	return m.classify(m.commit(ctx, nil, m.ledger.Position))
}

// look checks the position and the target while no write comes. It changes nothing in the database.
func (m *mirror) look(tx transaction, lift func() bool) error {
	d := &m.db
	query := "SELECT FROM " + d.positions + " " + whereClaimed
	n, err := tx.count(query, d.task.Topology, d.task.Alias.String(), m.claim, m.position)
	if n == 0 && (err == nil || sqlState(err) == "42P01") {
		return m.fenced()
	}
	if err != nil || m.ledger.Rows == nil {
		return err
	}
	if err := m.sameTypes(tx, true); err != nil {
		return err
	}
	lift()
	if err := m.recount(tx, *m.ledger.Rows, true); err != nil {
		return err
	}
	suspects, err := m.audit(tx, m.ledger)
	if err == nil && suspects != m.ledger.Suspects {
		m.ledger.Suspects, m.doubts.unsaved = suspects, true
	}
	return err
}

// Settle implements sink.Healer.
func (m *mirror) Settle(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ledger.Backlog.UpTo != 0 {
		m.tries = pace{}
		if err := m.commit(ctx, nil, m.ledger.Position); err != nil {
			return m.classify(err)
		}
	}
	switch {
	case m.ledger.Backlog.UpTo != 0:
		return bolt.Permanent(fmt.Errorf("the input has ended: %w", m.refused))
	case m.ledger.Asks != 0:
		return bolt.Permanent(fmt.Errorf("postgres: table %s may differ from the job's rows, and the input has ended: "+
			"run the job afresh, with Config.TakeOver", m.of.Table))
	}
	return nil
}
