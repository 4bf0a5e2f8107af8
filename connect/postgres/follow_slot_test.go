package postgres_test

import (
	"context"
	"fmt"
	"maps"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// confirms waits until the slot has passed the present end of the log.
func (j *job) confirms() {
	j.Helper()
	j.answers("SELECT bool_and(confirmed_flush_lsn >= '"+j.ask("SELECT pg_current_wal_lsn()")+"') FROM pg_replication_slots", "true")
}

func TestFollowIdleTablesKeepNoLogAndShutdownGoesOn(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+publish+"CREATE TABLE other (n int)"), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	w.exec("INSERT INTO other SELECT generate_series(1, 10000)")
	j.confirms()
	w.exec("UPDATE t SET n = 1")
	w.shutsDown()
	w.pg.Again()
	j.answers("UPDATE t SET n = 2 WHERE id = 1 RETURNING n", "2")
	j.shows(v, pairsText)
}

// shutsDown expects a shutdown well within wal_sender_timeout.
func (w *world) shutsDown() {
	w.Helper()
	late := time.AfterFunc(30*time.Second, func() {
		w.Error("the source blocks the shutdown")
		w.pg.Kill()
	})
	w.pg.Shutdown()
	late.Stop()
}

func TestFollowBackpressure(t *testing.T) {
	suite.System(t)
	w := newWorld(t, "CREATE TABLE t (id int PRIMARY KEY, note text);"+publish)
	type row struct{ Note string }
	var got atomic.Int64
	var health askback.Health
	open, stop := context.WithCancel(t.Context())
	defer stop()
	w.config.NoCopy = true
	j := w.start(func(db *postgres.Database) {
		stream.To(postgres.Changes[row](db, "t"), "out", each[postgres.Change[row]](func(postgres.Change[row]) {
			<-open.Done()
			got.Add(1)
		}))
	}, askback.WithHealth(&health))
	j.answers("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'", "1")
	w.exec("INSERT INTO t SELECT i, repeat('x', 1000) FROM generate_series(1, 20000) i")
	j.answers("SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'walsender'", "WalSenderWriteData")
	j.until(func() string {
		page, lag := httptest.NewRecorder(), 0.0
		health.Metrics().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
		_, line, _ := strings.Cut(page.Body.String(), "\naskback_task_source_lag{")
		if _, err := fmt.Sscan(line, new(string), &lag); err != nil || lag < 20e6 {
			return fmt.Sprintf("the lag is %v (%v), want 20 MB", lag, err)
		}
		return ""
	})
	j.answers("SELECT reply_time > '"+w.ask("SELECT (now() + '1 s')::text")+"' FROM pg_stat_replication", "true")
	w.shutsDown()
	w.pg.Again()
	stop()
	j.until(func() string { return differs(fmt.Sprint(got.Load()), "20000") })
}

func TestFollowSavepointBehindTheSlot(t *testing.T) {
	suite.System(t)
	w, v, then := newWorld(t, pairs+publish), newView(), newView()
	both := func(db *postgres.Database) {
		into[pair](v)(db)
		stream.To(postgres.Changes[pair](db, "t"), "out", each[postgres.Change[pair]](func(postgres.Change[pair]) {}))
	}
	j := w.start(both)
	j.shows(v, pairsText)
	j.stop()
	saved, file := must.Get(jobdir.Open(t.Context(), w.dir)), filepath.Join(t.TempDir(), "savepoint")
	must.Get(saved.Save(t.Context(), savepoint.File(file)))
	must.Do(t, saved.Close())
	maps.Copy(then.rows, v.rows)
	j = w.start(both)
	w.exec("DELETE FROM t WHERE id = 1")
	j.confirms()

	w.dir = t.TempDir()
	holder := w.ask("SELECT active_pid FROM pg_replication_slots")
	twin := w.start(both, askback.WithSavepoint(file))
	twin.until(func() string {
		return differs(fmt.Sprint(strings.Contains(w.said.String(), "takes one reader")), "true")
	})
	j.answers("SELECT active_pid FROM pg_replication_slots", holder)
	j.stop()
	twin.fails("has gone on to", "FollowConfig.Slot") // its stream would have a gap

	w.dir = t.TempDir()
	w.start(into[pair](then), askback.WithSavepoint(file)).shows(then, pairsText)
}

func TestFollowSlotOfAnotherJob(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+publish), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	j.stop()
	w.dir = "" // a temporary one
	w.start(into[pair](newView())).fails("replication slot "+slotName+" exists", "pg_drop_replication_slot")
	w.config.Slot, v = "passing", newView()
	j = w.start(into[pair](v))
	j.shows(v, pairsText)
	j.stop()
	if got := w.ask("SELECT string_agg(slot_name, ' ') FROM pg_replication_slots"); got != slotName {
		t.Errorf("the slots are %q: a run without a directory must remove its own, and no other", got)
	}
}

func TestFollowZombieIsEvicted(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+publish), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	name := w.ask("SELECT application_name FROM pg_stat_replication")
	j.stop()
	for w.ask("SELECT active FROM pg_replication_slots") != "false" {
		time.Sleep(time.Millisecond)
	}
	zombie := must.Get(pgconn.Connect(t.Context(), w.pg.DSN()+" replication=database application_name='"+name+"'"))
	defer func() { _ = zombie.Close(t.Context()) }()
	must.Do(t, pglogrepl.StartReplication(t.Context(), zombie, slotName, 0, pglogrepl.StartReplicationOptions{PluginArgs: []string{"proto_version '1'", "publication_names 'askback'"}}))
	w.exec("UPDATE t SET n = 1")
	w.start(into[pair](v)).shows(v, pairsText)
	if log := w.said.String(); strings.Contains(log, "takes one reader") {
		t.Errorf("the job has waited for the zombie:\n%s", log)
	}
}

func TestFollowConfig(t *testing.T) {
	dsn := func(s string) func() (string, error) { return func() (string, error) { return s, nil } }
	for _, c := range []struct {
		config  postgres.FollowConfig
		declare func(*postgres.Database)
		want    string
	}{
		{postgres.FollowConfig{}, into[pair](nil), "DSN is missing"},
		{postgres.FollowConfig{DSN: dsn(""), Slot: "A"}, into[pair](nil), "FollowConfig.Slot"},
		{postgres.FollowConfig{DSN: dsn("")}, into[int](nil), "it is no struct"},
		{postgres.FollowConfig{DSN: dsn("password = hunter2 port=x")}, into[pair](nil), "no valid connection string"},
	} {
		w := &world{T: t, config: c.config}
		if text := w.start(c.declare).fails(c.want); strings.Contains(text, "hunter2") {
			t.Errorf("the password is in: %s", text)
		}
	}
}
