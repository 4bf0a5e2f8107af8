package postgres_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

// newestWorld is newWorld with PostgreSQL 18.
func newestWorld(t *testing.T, schema string, settings ...string) *world {
	t.Parallel()
	return worldOf(t, pgtest.StartNewest(t, settings...), schema)
}

// replays waits until a standby has all that the primary has written.
func replays(standby, primary *world) {
	standby.Helper()
	end := primary.ask("SELECT pg_current_wal_flush_lsn()::text")
	standby.await("SELECT pg_last_wal_replay_lsn() >= '"+end+"'", "true")
}

// A job that goes on running finds the promoted standby by its connection string.
func TestFollowPromotion(t *testing.T) {
	suite.System(t)
	for name, c := range map[string]struct {
		synced bool
		lost   string // the standby does not get it
		want   string // the reason for another copy
	}{
		"synced":          {synced: true},
		"lacks other log": {synced: true, lost: "CREATE TABLE other AS SELECT generate_series(1, 10000)"},
		"lacks a change":  {synced: true, lost: "UPDATE t SET n = 99", want: "had not got all"},
		"no slot":         {want: "lost in a failover"},
	} {
		t.Run(name, func(t *testing.T) {
			w, v := newestWorld(t, pairs+publish), newView()
			primary := w.pg
			standby := worldOf(t, primary.Standby("hot_standby_feedback=on"), "")
			w.config.DSN = func() (string, error) { return primary.DSNOr(standby.pg), nil }
			var changes atomic.Int64
			j := w.start(func(db *postgres.Database) {
				into[pair](v)(db)
				if c.want == "" { // a stream survives it too
					counted(&changes)(db)
				}
			})
			j.shows(v, pairsText)
			if c.synced {
				j.until(func() string {
					w.exec("SELECT pg_log_standby_snapshot()") // so the slot catches up with the standby
					replays(standby, w)
					standby.ask("SELECT pg_sync_replication_slots()")
					return differs(standby.ask("SELECT synced AND NOT temporary FROM pg_replication_slots"), "true")
				})
			}
			w.exec("UPDATE t SET n = 1 WHERE id = 1")
			j.shows(v, pairsText)
			replays(standby, w)
			standby.pg.Promote()
			if c.lost != "" {
				w.exec(c.lost)
				j.shows(v, pairsText)
				j.answers("SELECT write_lsn >= '"+w.ask("SELECT pg_current_wal_flush_lsn()::text")+
					"' FROM pg_stat_replication WHERE application_name LIKE 'askback%'", "true")
			}
			primary.Kill()
			w.turnTo(standby.pg.DSN())
			w.exec("INSERT INTO t VALUES (3, 3)")
			j.shows(v, pairsText)
			j.answers("SELECT failover FROM pg_replication_slots WHERE slot_name = '"+slotName+"'", "true")
			if c.want != "" {
				j.says(c.want)
				w.copiedAgain(1)
				return
			}
			j.counts(&changes, 5)
			w.copiedAgain(0)
		})
	}
}

func TestFollowStandby(t *testing.T) {
	suite.System(t)
	w, v := newestWorld(t, pairs+publish), newView()
	standby := w.pg.Standby("hot_standby_feedback=on")
	w.config.DSN = func() (string, error) { return standby.DSN(), nil }
	w.config.AcceptLoss = true // the stream gets nothing for the rewrite
	var changes atomic.Int64
	declare := func(db *postgres.Database) {
		into[pair](v)(db)
		counted(&changes)(db)
	}
	j := w.start(declare)
	j.showsByStandby(v, "1 10;2 20")
	for _, statement := range []string{"UPDATE t SET n = 1", "ALTER TABLE t ALTER n TYPE int USING n + id"} {
		w.exec(statement)
		j.shows(v, pairsText)
	}
	standby.Kill()
	w.exec("DELETE FROM t WHERE id = 1")
	standby.Again()
	j.shows(v, pairsText)
	standby.Promote()
	w.turnTo(standby.DSN())
	w.exec("INSERT INTO t VALUES (3, 3)")
	j.shows(v, pairsText)
	j.stop()
	w.exec("INSERT INTO t VALUES (4, 4)")
	j = w.start(declare)
	j.shows(v, pairsText)
	j.counts(&changes, 8)
	w.copiedAgain(1) // for the rewrite
}

// showsByStandby waits for rows that come through a new slot on a standby, which waits for a quiet primary.
func (j *job) showsByStandby(v *view, want string) {
	j.Helper()
	j.until(func() string {
		j.exec("SELECT pg_log_standby_snapshot()")
		return differs(v.String(), want)
	})
}

// Without hot_standby_feedback, a vacuum of the primary's catalog takes what the slot needs.
func TestFollowStandbyInvalidatesTheSlot(t *testing.T) {
	suite.System(t)
	w, v := newestWorld(t, pairs+publish), newView()
	standby := worldOf(t, w.pg.Standby(), "")
	w.config.DSN = standby.config.DSN
	j := w.start(into[pair](v))
	j.showsByStandby(v, "1 10;2 20")
	j.stop()
	w.exec("UPDATE t SET n = 1", "CREATE TABLE other ()", "DROP TABLE other", "VACUUM pg_class",
		"DELETE FROM t WHERE id = 2")
	standby.await("SELECT conflicting FROM pg_replication_slots", "true")
	j = w.start(into[pair](v))
	j.showsByStandby(v, "1 1")
	j.says("hot_standby_feedback")
}

// A job that has read a primary takes a standby for one that is yet to be promoted.
func TestFollowMovesToAStandbyOnlyByANewSlot(t *testing.T) {
	suite.System(t)
	w, v := newestWorld(t, pairs+publish), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	j.stop()
	w.exec("DELETE FROM t WHERE id = 2")
	w.config.DSN = worldOf(t, w.pg.Standby("hot_standby_feedback=on"), "").config.DSN
	j = w.start(into[pair](v))
	j.says("the server is a standby")
	j.stop()
	w.config.Slot = "second"
	w.start(into[pair](v)).showsByStandby(v, "1 10")
}

// Release 0.3 has made slots without the mark.
func TestFollowMarksItsSlotForFailover(t *testing.T) {
	suite.System(t)
	w, v := newestWorld(t, pairs+publish), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	j.stopAndFree()
	w.exec("SELECT pg_copy_logical_replication_slot('"+slotName+"', 'kept')", dropSlot,
		"SELECT pg_copy_logical_replication_slot('kept', '"+slotName+"')", "SELECT pg_drop_replication_slot('kept')")
	w.await("SELECT failover FROM pg_replication_slots", "false")
	w.start(into[pair](v)).answers("SELECT failover FROM pg_replication_slots", "true")
	w.copiedAgain(0)
}

// The copy waits for a lock for longer than any limit of the role allows, and the other connections idle.
func TestFollowUnderTimeLimits(t *testing.T) {
	suite.System(t)
	w, v := newestWorld(t, pairs+publish+"CREATE ROLE reader LOGIN SUPERUSER"), newView()
	for _, limit := range []string{"statement", "lock", "idle_session", "idle_in_transaction_session", "transaction"} {
		w.exec("ALTER ROLE reader SET " + limit + "_timeout = '500ms'")
	}
	w.exec("ALTER ROLE reader SET wal_sender_timeout = '100ms'")
	w.config.DSN = func() (string, error) { return w.pg.DSN() + " user=reader", nil }
	open := w.begin("UPDATE t SET n = 1")
	j := w.start(into[pair](v))
	j.answers("SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%pg_create_logical%' AND usename = 'reader' "+
		"AND now() - query_start > '1.5 s'", "1")
	if err := open.Commit(); err != nil {
		t.Fatal(err)
	}
	j.shows(v, pairsText)
	j.answers("SELECT now() - backend_start > '1.5 s' FROM pg_stat_replication", "true")
	if said := w.said.String(); strings.Contains(said, "timeout") {
		t.Errorf("a limit has struck:\n%s", said)
	}
}

// mend starts a job, and runs each line of the SQL that it asks for.
func (w *world) mend(declare func(*postgres.Database), with ...string) {
	w.Helper()
	_, script, _ := strings.Cut(w.start(declare).fails(with...), "start again:\n")
	for line := range strings.Lines(script) {
		if !strings.HasPrefix(line, "--") && !strings.Contains(line, "(...)") {
			w.exec(line[:strings.LastIndex(line, ";")])
		}
	}
}

func TestFollowGeneratedColumn(t *testing.T) {
	suite.System(t)
	w := newestWorld(t, "CREATE TABLE t (id int PRIMARY KEY, m int, n int GENERATED ALWAYS AS (2 * m) STORED);"+
		"INSERT INTO t VALUES (1, 1);"+publish)
	v := newView()
	w.mend(into[pair](v), "publish_generated_columns")
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	for _, statement := range []string{"UPDATE t SET m = 4", "ALTER TABLE t ALTER n SET EXPRESSION AS (3 * m)"} {
		w.exec(statement)
		j.shows(v, pairsText)
	}
}

// After the printed SQL the application can still update its tables. Where the source can then follow, it does.
func TestFollowPrintedSQL(t *testing.T) {
	suite.System(t)
	const (
		other   = "CREATE TABLE other (n int); INSERT INTO other VALUES (1);"
		full    = "ALTER TABLE t REPLICA IDENTITY FULL;"
		stored  = "ALTER TABLE t ADD twice int GENERATED ALWAYS AS (2 * n) STORED;"
		virtual = "ALTER TABLE t ADD twice int GENERATED ALWAYS AS (2 * n) VIRTUAL;"
		all     = "CREATE PUBLICATION askback FOR ALL TABLES"
		listed  = "CREATE PUBLICATION askback FOR TABLE t (id, n)"
		derived = "CREATE TABLE t (m int, id int GENERATED ALWAYS AS (m) STORED PRIMARY KEY, n int);" +
			"INSERT INTO t (m, n) VALUES (1, 10);"
	)
	w := newestWorld(t, "")
	for schema, follows := range map[string]bool{
		pairs + stored + full:                                true,
		pairs + stored + full + "CREATE PUBLICATION askback": true,
		partitions + all:                                     true,
		pairs + "ALTER TABLE t SET UNLOGGED;" + all:          true,
		derived + listed + " WHERE (id > 0)":                 true,
		pairs + full + "ALTER TABLE t ADD unread int;" + listed + " WITH (publish = 'insert')": false,
		pairs + virtual + full:                                                                    false,
		"CREATE UNLOGGED TABLE t (id int, n int);" + all:                                          false,
		pairs + other + all + " WITH (publish = 'insert')":                                        false,
		pairs + other + "CREATE PUBLICATION askback FOR TABLE t, other WITH (publish = 'insert')": false,
	} {
		t.Log(schema)
		w.dir = ""
		w.exec("DROP PUBLICATION IF EXISTS askback; DROP TABLE IF EXISTS t, more, other;" + schema)
		v := newView()
		w.mend(into[pair](v), "not ready")
		w.exec("UPDATE t SET n = 1")
		if strings.Contains(schema, other) {
			w.exec("UPDATE other SET n = 2")
		}
		if follows {
			j := w.start(into[pair](v))
			j.shows(v, pairsText)
			j.stop()
		}
	}
}

// A partition does not inherit the replica identity, so only a primary key makes the next one safe.
func TestFollowPrintedSQLAndLaterPartitions(t *testing.T) {
	suite.System(t)
	w := newWorld(t, "CREATE TABLE t (id int, n int) PARTITION BY RANGE (id);"+
		"CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (2)")
	w.config.NoCopy = true
	w.mend(counted(new(atomic.Int64)), "not ready")
	w.exec("CREATE TABLE high PARTITION OF t DEFAULT; INSERT INTO t VALUES (1, 1), (2, 2)", "UPDATE t SET n = 3")

	w.exec("ALTER TABLE t REPLICA IDENTITY FULL; ALTER TABLE low REPLICA IDENTITY FULL;" +
		"ALTER TABLE high REPLICA IDENTITY FULL;" + publish)
	w.start(counted(new(atomic.Int64))).answers("SELECT state FROM pg_stat_replication", "streaming")
}

// Only the replica identity needs a lock that a query of the application prevents. The script goes on, as in psql.
func TestFollowPrintedSQLAfterAFailedLine(t *testing.T) {
	suite.System(t)
	w := newWorld(t, pairs+"ALTER TABLE t REPLICA IDENTITY NOTHING")
	_, script, _ := strings.Cut(w.start(into[pair](newView())).fails("REPLICA IDENTITY"), "start again:\n")
	reading := w.begin("TABLE t")
	session := must.Get(w.db.Conn(t.Context()))
	for line := range strings.Lines("SET lock_timeout = 1;\n" + script) {
		_, _ = session.ExecContext(t.Context(), line)
	}
	must.Do(t, session.Close())
	must.Do(t, reading.Rollback())
	w.exec("UPDATE t SET n = 1")
}
