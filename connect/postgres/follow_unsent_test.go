package postgres_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestChangesFailsForUnsentRows(t *testing.T) {
	suite.System(t)
	w := newWorld(t, pairs+publish+`
		CREATE TABLE p (id int PRIMARY KEY, n int NOT NULL) PARTITION BY RANGE (id);
		CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
		CREATE TABLE filled (LIKE p INCLUDING ALL);
		INSERT INTO filled VALUES (20, 0);
		ALTER PUBLICATION askback ADD TABLE p`)
	var last atomic.Int64
	declare := func(db *postgres.Database) {
		note := each[postgres.Change[pair]](func(c postgres.Change[pair]) { last.Store(c.New.ID) })
		stream.To(postgres.Changes[pair](db, "t"), "plain", note)
		stream.To(postgres.Changes[pair](db, "p"), "parted",
			each[postgres.Change[pair]](func(postgres.Change[pair]) {}))
	}
	j, id := w.start(declare), int64(100)
	// passes waits for a row, and for a second one, before which the source has read the catalog.
	passes := func() {
		for range 2 {
			id++
			w.exec(fmt.Sprintf("INSERT INTO t (id, n) VALUES (%d, 0)", id))
			j.until(func() string { return differs(fmt.Sprint(last.Load()), fmt.Sprint(id)) })
		}
	}
	passes()
	for _, c := range []struct {
		change      string
		fails, down bool
	}{
		{change: "ALTER TABLE t ADD other text DEFAULT 'a'"},
		{change: "VACUUM FULL t"},
		{change: "CREATE TABLE p2 PARTITION OF p FOR VALUES FROM (10) TO (20)"},
		{change: "INSERT INTO p VALUES (1, 1)"},
		{change: "VACUUM FULL p1", down: true},
		{change: "VACUUM FULL p1"},
		{change: "ALTER TABLE p ALTER n TYPE bigint; ALTER TABLE filled ALTER n TYPE bigint"},
		{change: "ALTER TABLE t ALTER id TYPE bigint"},
		{change: "ALTER TABLE t ALTER n TYPE bigint", down: true},
		{change: "TRUNCATE p"},
		{change: "TRUNCATE p", down: true},
		{change: "INSERT INTO p VALUES (1, 1), (11, 1)"},
		{change: "ALTER TABLE t ALTER n TYPE bigint USING n + 1", fails: true},
		{change: "ALTER TABLE t ALTER n TYPE numeric(9)"},
		{change: "ALTER TABLE t ALTER n TYPE numeric(9, -1)", fails: true},
		{change: "ALTER TABLE t DROP n, ADD n int DEFAULT 7", fails: true},
		{change: "ALTER TABLE p ATTACH PARTITION filled FOR VALUES FROM (20) TO (30)", fails: true},
		{change: "BEGIN; ALTER TABLE p ALTER n TYPE int USING n + 1; " +
			"SAVEPOINT later; GRANT SELECT ON p1, p2, filled TO PUBLIC; COMMIT", fails: true},
		{change: "TRUNCATE filled", fails: true},
		{change: "ALTER TABLE p DETACH PARTITION p1", fails: true, down: true},
	} {
		t.Log(c.change)
		if c.down {
			j.stop()
		}
		w.exec(c.change)
		if c.down {
			j = w.start(declare)
		}
		if c.fails {
			j.fails("emits nothing for rows", "FollowConfig.AcceptLoss")
			w.config.AcceptLoss = true
			j = w.start(declare)
			passes()
			j.stop()
			w.config.AcceptLoss = false
			j = w.start(declare)
		}
		passes()
	}
}
