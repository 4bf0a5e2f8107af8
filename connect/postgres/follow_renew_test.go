package postgres_test

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

const dropSlot = "SELECT pg_drop_replication_slot('" + slotName + "')"

// stopAndFree ends a job, and waits until the server has noticed.
func (j *job) stopAndFree() {
	j.Helper()
	j.stop()
	j.await("SELECT bool_or(active) FROM pg_replication_slots WHERE slot_type = 'logical'", "false")
}

// await is answers while no job runs.
func (w *world) await(query, want string) {
	w.Helper()
	(&job{world: w}).answers(query, want)
}

// copiedAgain checks how often the jobs have told of another copy.
func (w *world) copiedAgain(want int) {
	w.Helper()
	if got := strings.Count(w.said.String(), "copied again"); got != want {
		w.Errorf("%d warnings of another copy, want %d:\n%s", got, want, &w.said)
	}
}

// turnTo has the test's own statements, and jobs that start later, go to a database.
func (w *world) turnTo(dsn string) {
	must.Do(w, w.db.Close())
	w.db = must.Get(sql.Open("pgx", dsn))
	w.config.DSN = func() (string, error) { return dsn, nil }
}

// counted declares a stream of the changes of table t, and counts them.
func counted(n *atomic.Int64) func(*postgres.Database) {
	return func(db *postgres.Database) {
		count := func(postgres.Change[pair]) { n.Add(1) }
		stream.To(postgres.Changes[pair](db, "t"), "out", each[postgres.Change[pair]](count))
	}
}

func (j *job) counts(n *atomic.Int64, want int) {
	j.Helper()
	j.until(func() string { return differs(fmt.Sprint(n.Load()), fmt.Sprint(want)) })
}

func TestFollowLostSlot(t *testing.T) {
	suite.System(t)
	const fill = "SELECT pg_logical_emit_message(true, 'x', repeat('x', 5000000)); SELECT pg_switch_wal(); CHECKPOINT"
	for name, c := range map[string]struct{ lose, want string }{
		"dropped":     {dropSlot, "no replication slot " + slotName},
		"invalidated": {fill, "max_slot_wal_keep_size"},
		"replaced":    {"DROP PUBLICATION askback; UPDATE t SET n = 3;" + publish, "publication askback is not the one"},
		"renamed":     {"ALTER PUBLICATION askback RENAME TO other", "cannot be read"},
	} {
		t.Run(name, func(t *testing.T) {
			w, v := newWorld(t, pairs+publish, "max_slot_wal_keep_size=2MB"), newView()
			j := w.start(into[pair](v))
			j.shows(v, pairsText)
			j.stopAndFree()
			w.exec("DELETE FROM t WHERE id = 1", c.lose)
			if name == "renamed" { // the copy does not spare reading the log under the old name
				w.config.Publication = "other"
			}
			j = w.start(into[pair](v))
			j.shows(v, pairsText)
			w.exec("INSERT INTO t VALUES (5, 5)")
			j.shows(v, pairsText)
			j.says(c.want)
			if name != "renamed" {
				w.copiedAgain(1)
			}
			if len(v.rounds()) != 3 {
				t.Errorf("the rounds are %q, want three", v.rounds())
			}
			j.answers("SELECT string_agg(slot_name, ' ') FROM pg_replication_slots", slotName)
		})
	}
}

func TestFollowLostSlotFailsAStream(t *testing.T) {
	suite.System(t)
	w := newWorld(t, pairs+publish)
	var n atomic.Int64
	j := w.start(counted(&n))
	j.counts(&n, 3)
	j.answers("SELECT count(*) FROM pg_stat_replication", "1")
	j.stopAndFree()
	w.exec(dropSlot)
	w.start(counted(&n)).fails("no replication slot", "set FollowConfig.Slot to a new name")
	w.await("SELECT count(*) FROM pg_replication_slots", "0")
	w.config.Slot = "second"
	w.start(counted(&n)).counts(&n, 6)
}

// A running job outlasts a migration of several transactions.
func TestFollowWaitsForTheRestOfAMigration(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+publish), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	w.exec("DROP PUBLICATION askback", "DELETE FROM t WHERE id = 1")
	j.says("CREATE PUBLICATION")
	w.exec(publish)
	j.shows(v, pairsText)
}

func TestFollowAnotherDatabase(t *testing.T) {
	suite.System(t)
	const never = "CREATE TABLE u (id int PRIMARY KEY, n int); ALTER PUBLICATION askback ADD TABLE u;" // it has no rows
	w, v := newWorld(t, pairs+publish+never), newView()
	declare := func(db *postgres.Database) {
		into[pair](v)(db)
		watch(newView(), "other", postgres.Table[pair](db, "u"), plain)
	}
	j := w.start(declare)
	j.shows(v, pairsText)
	j.stop()

	other := pgtest.StartLogical(t)
	w.turnTo(other.DSN())
	w.exec("CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL);" + publish + never)
	j = w.start(declare) // the servers of tests have one identifier
	j.says("lost in a failover. Table t is empty here")
	j.stop()

	w.exec("CREATE DATABASE other")
	w.turnTo(other.DSN() + " dbname=other")
	w.exec(pairs+publish+never+"DELETE FROM t", "SELECT pg_create_logical_replication_slot('"+slotName+"', 'pgoutput')")
	const place = "SELECT confirmed_flush_lsn::text FROM pg_replication_slots"
	was := w.ask(place)
	j = w.start(declare)
	j.says("has a slot of that name")
	j.answers(place, was)
	j.stop()
	w.exec(dropSlot)
	j = w.start(declare)
	j.says("was read from. Table t is empty here")
	w.exec("INSERT INTO t VALUES (7, 7)")
	j.shows(v, pairsText)
	if got := v.rounds(); !slices.Equal(got, []string{"1 10;2 20", "7 7"}) {
		t.Errorf("the rounds are %q", got)
	}
}

func TestFollowCopiesDroppedRowsAgain(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+publish), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	j.stop()
	w.exec("UPDATE t SET n = 1 WHERE id = 1")
	w.start(into[pair](v), askback.WithDropState("t")).shows(v, pairsText)
}

// The backlog has more rows than a round takes, and the first round has them all.
func TestFollowFirstRoundIsOfThePresent(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+publish), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	j.stop()
	w.exec("DO $$ BEGIN FOR i IN 1..9000 LOOP UPDATE t SET n = i WHERE id = 1; END LOOP; END $$", "UPDATE t SET n = 0")
	w.start(into[pair](v)).shows(v, pairsText)
	if len(v.rounds()) != 2 {
		t.Errorf("the rounds are %q, want two", v.rounds())
	}
}
