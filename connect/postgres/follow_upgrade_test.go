package postgres_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/suite"
)

// A running job goes on with the slot that pg_upgrade has kept, and its stream misses nothing.
func TestFollowPgUpgrade(t *testing.T) {
	suite.System(t)
	w, v := newestWorld(t, pairs+publish), newView()
	var changes atomic.Int64
	var away atomic.Bool
	w.config.DSN = func() (string, error) {
		if away.Load() {
			return "", errors.New("the database is away")
		}
		return w.pg.DSN(), nil
	}
	declare := func(db *postgres.Database) {
		into[pair](v)(db)
		counted(&changes)(db)
	}
	j := w.start(declare)
	j.shows(v, pairsText)
	j.counts(&changes, 3)
	j.confirms()
	away.Store(true)
	w.pg.Upgrade()
	j.answers("UPDATE t SET n = 1 WHERE id = 1 RETURNING n", "1") // before the source is back
	away.Store(false)
	j.counts(&changes, 4)
	j.shows(v, pairsText)
	j.stop()
	w.exec("DELETE FROM t WHERE id = 2")
	j = w.start(declare)
	j.shows(v, pairsText)
	j.counts(&changes, 5)
	w.copiedAgain(1)
}

// The state of a stopped job may be older than the slot was. Its tables are copied again, even an empty one.
func TestFollowPgUpgradeWhileStopped(t *testing.T) {
	suite.System(t)
	w, v := newestWorld(t, pairs+publish), newView()
	streams := worldOf(t, w.pg, "")
	streams.config.Slot = "streams"
	var changes atomic.Int64
	j, other := w.start(into[pair](v)), streams.start(counted(&changes))
	j.shows(v, pairsText)
	other.counts(&changes, 3)
	j.confirms()
	j.stop()
	other.stop()
	w.pg.Upgrade()
	w.await("WITH gone AS (DELETE FROM t) SELECT 1", "1")
	w.start(into[pair](v)).shows(v, pairsText)
	w.copiedAgain(1)
	streams.start(counted(&changes)).fails("pg_upgrade has replaced the server while the job was stopped")
}
