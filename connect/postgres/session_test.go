package postgres

import (
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// The sink works through a pooler with the driver's defaults, and leaves nothing in the sessions.
func TestBouncer(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	for _, sessions := range []int{1, 3} {
		through := w.pg.Bouncer(sessions)
		modes(t, fmt.Sprint(sessions, " sessions"), func(t *testing.T, hold bool) {
			other, err := sql.Open("pgx", through+" default_query_exec_mode=exec")
			check(t, err)
			defer other.Close()
			var open []*sql.Tx // so that the pooler has all its sessions
			for range sessions {
				tx, err := other.Begin()
				check(t, err)
				open = append(open, tx)
			}
			for _, tx := range open {
				check(t, tx.Rollback())
			}

			c := w.typed(t, "n bigint", hold)
			c.Open, c.Batch = opener(through), 3
			source, top := &gate{end: 100}, stream.New("pooled")
			source.open.Store(50)
			stream.To(stream.From(top, "in", source), "out", Sink[number](c)).Drop()
			var control atomic.Pointer[faults.Controller]
			wait := start(t, top, askback.WithSnapshotEvery(50*time.Millisecond), faults.Control(control.Store))
			w.until(t, "SELECT count(*) = 50 FROM "+table(c.Table))
			control.Load().Kill(msgid.Alias{Operator: "out"})
			source.open.Store(100)
			_, err = wait()
			check(t, err)
			w.is(t, c, "SELECT count(*) || ' ' || sum(n) FROM %s", "100 4950")
			for range sessions {
				var left string
				check(t, other.QueryRow("SELECT (SELECT count(*) FROM pg_settings WHERE source = 'session' AND setting <> reset_val) || ' ' || count(*) FROM pg_prepared_statements").Scan(&left))
				if left != "0 0" {
					t.Errorf("settings and statements left in a session: %s", left)
				}
			}
		})
	}
}

// Ticks write batches of any size.
func TestSessionMemory(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	s := w.task(t, w.table(t, "n bigint, word text"), 1)
	plans := func() (n int) {
		check(t, s.db.row(t.Context(), s.db.conn, "SELECT count(*) FROM pg_backend_memory_contexts WHERE name = 'CachedPlanSource'").Scan(&n))
		return n
	}
	before, seq := plans(), 0
	for size := range 30 {
		for range size {
			seq++
			row(t, s, seq, seq, "x")
		}
		finish(t, s)
	}
	if after := plans(); after > before {
		t.Errorf("the session keeps %d plans, and had %d", after, before)
	}
}

// After a failover to a replica that lacks the last commits, each row is there once, or the run fails with ErrLost.
func TestFailover(t *testing.T) {
	suite.System(t)
	t.Parallel()
	for _, every := range []time.Duration{100 * time.Millisecond, time.Hour} {
		modes(t, fmt.Sprint("snapshots every ", every), func(t *testing.T, hold bool) {
			w := newWorld(t)
			c := w.typed(t, "n bigint", hold)
			var dsn atomic.Value
			dsn.Store(w.pg.DSN())
			c.Open, c.Batch, c.Timeout = func() (*sql.DB, error) { return sql.Open("pgx", dsn.Load().(string)) }, 50, time.Second
			source, top := &gate{end: 300}, stream.New("failover")
			stream.To(stream.From(top, "in", source), "out", Sink[number](c))
			wait := start(t, top, askback.WithSnapshotEvery(every))
			reach := func(n int64) {
				source.open.Store(n)
				from := table(c.Table)
				if hold && every == time.Hour {
					w.until(t, "SELECT to_regclass('"+table(c.Table+"_held")+"') IS NOT NULL")
					from += " UNION ALL SELECT n FROM " + table(c.Table+"_held")
				}
				w.until(t, fmt.Sprintf("SELECT count(*) = %d FROM (SELECT n FROM %s) r", n, from))
			}
			reach(100)
			replica := w.pg.Copy()
			reach(200)
			dsn.Store(w.pg.DSNOr(replica))
			w.pg.Stop()
			source.open.Store(300)
			_, err := wait()
			db, opened := sql.Open("pgx", replica.DSN())
			check(t, opened)
			defer db.Close()
			var all, distinct int
			check(t, db.QueryRow("SELECT count(*), count(DISTINCT n) FROM "+table(c.Table)).Scan(&all, &distinct))
			if all != distinct || !errors.Is(err, ErrLost) && (err != nil || all != 300) {
				t.Errorf("%d rows, %d distinct, error %v", all, distinct, err)
			}
		})
	}
}
