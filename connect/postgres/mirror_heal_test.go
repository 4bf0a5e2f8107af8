package postgres

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	tables "github.com/askback/askback/table"
)

const everyRow = `SELECT string_agg(t::text, ' ' ORDER BY t::text COLLATE "C") FROM %s t`

// keyed makes a table, and claims it.
func keyed[T any](t *testing.T, w *world, columns string, key ...string) (Config, script[T]) {
	c := w.typed(t, columns, false)
	c.Key = key
	return c, claim[T](t, c, new(int64))
}

func TestMirrorTargets(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)

	t.Run("keys with NULL are found by the index", func(t *testing.T) {
		type row struct {
			A *int64
			B sql.NullString
			N int64
		}
		empty := sql.NullString{Valid: true}
		c, s := keyed[row](t, w, "a int, b text, n int, UNIQUE (a, b)", "a", "b")
		s.sendAll(t, row{N: 1}, row{B: empty, N: 2}, row{A: new(int64), N: 3}, row{new(int64), empty, 4})
		s.do(tables.Update, row{N: 5}, row{new(int64), empty, 6}).do(tables.Delete, row{B: empty})
		check(t, s.mark(tables.Commit, 3).send())
		w.is(t, c, everyRow, `(,,5) (0,"",6) (0,,3)`)

		w.exec(t, "INSERT INTO "+table(c.Table)+" SELECT NULL, n::text FROM generate_series(1, 5000) n")
		w.exec(t, "INSERT INTO "+table(c.Table)+" VALUES (NULL, NULL, 5); ANALYZE "+table(c.Table))
		var plan string
		rows := "unnest('{NULL}'::text[], '{7}'::text[]) s (c0, c1)"
		explain := "EXPLAIN (FORMAT YAML) DELETE FROM " + table(c.Table) + " t USING " + rows + " WHERE " + s.targets[0].match("10")
		check(t, w.db.QueryRow(explain).Scan(&plan))
		if strings.Contains(plan, "Seq Scan") {
			t.Error(plan)
		}
		s.sendAll(t, row{N: 5}, row{B: empty, N: 7}, row{A: new(int64), N: 8})
		w.is(t, c, everyRow, `(,"",7) (,,5) (0,,8)`)
	})
	t.Run("the missing side of a pair", func(t *testing.T) {
		type half struct{ ID, N int64 }
		type pair = tables.Pair[half, half]
		c := w.typed(t, "l int, r int, n int, zero int NOT NULL, UNIQUE (l, r)", false)
		c.Key, c.Columns = []string{"l", "r"}, []Column{{"l", "Left.ID"}, {"r", "Right.ID"}, {"n", "Right.N"}, {"zero", "Right.N"}}
		s := claim[pair](t, c, new(int64))
		alone, both := pair{Left: half{ID: 1}, HasLeft: true}, pair{Left: half{ID: 1}, HasLeft: true, HasRight: true}
		s.sendAll(t, alone)
		w.is(t, c, everyRow, "(1,,,0)")
		check(t, s.do(tables.Delete, alone).do(tables.Insert, both).mark(tables.Commit, 1).send())
		w.is(t, c, everyRow, "(1,0,0,0)")

		w.exec(t, "UPDATE "+c.Positions+` SET position = regexp_replace(position, '"types":.*"serial"', '"serial"')`)
		s = claim[pair](t, c, s.serial) // as release 0.3 has left it
		check(t, s.Tend(t.Context()))
		s.asksFor(t, alone)
		w.is(t, c, everyRow, "(1,,,0)")
	})
	t.Run("identity columns", func(t *testing.T) {
		type row struct{ ID, N int64 }
		const identity = " int GENERATED ALWAYS AS IDENTITY"
		c, s := keyed[row](t, w, "id"+identity+" PRIMARY KEY, n"+identity+", own"+identity, "id")
		s.sendAll(t, row{7, 8})
		check(t, s.do(tables.Update, row{7, 9}).mark(tables.Commit, 1).send())
		w.is(t, c, everyRow, "(7,9,1)")
		s.sendAll(t, row{7, 10})
		w.is(t, c, everyRow, "(7,10,1)")
	})
	t.Run("the server limits statements", func(t *testing.T) {
		type row struct{ ID int64 }
		c := w.typed(t, "id int PRIMARY KEY CHECK (current_setting('statement_timeout') = '0')", false)
		c.Key, c.Open = []string{"id"}, func() (*sql.DB, error) {
			config := must.Get(pgx.ParseConfig(w.pg.DSN()))
			config.RuntimeParams["statement_timeout"] = "1min"
			return stdlib.OpenDB(*config), nil
		}
		claim[row](t, c, new(int64)).sendAll(t, row{1})
		w.is(t, c, everyRow, "(1)")
	})
	t.Run("only the difference is written", func(t *testing.T) {
		type row struct {
			ID  int64
			Doc string
		}
		c, s := keyed[row](t, w, "id int PRIMARY KEY, doc json, note text", "id")
		s.sendAll(t, row{1, "1"}, row{2, "2"}, row{3, "3"})
		w.exec(t, fmt.Sprintf("UPDATE %s SET note = 'kept'; UPDATE %[1]s SET doc = '0' WHERE id = 2", table(c.Table)))
		s.sendAll(t, row{1, "1"}, row{2, "2"}, row{4, "4"})
		w.is(t, c, everyRow, "(1,1,kept) (2,2,kept) (4,4,)")
		w.is(t, c, "SELECT count(DISTINCT xmin::text) = 2 AND count(*) FILTER (WHERE id = 1 AND xmin::text::int = "+
			"(SELECT min(xmin::text::int) FROM %[1]s)) = 1 FROM %[1]s", "true")
	})
	t.Run("a wider type gets the values again", func(t *testing.T) {
		type row struct {
			ID int64
			V  float64
		}
		c, s := keyed[row](t, w, "id int PRIMARY KEY, v numeric(3, 1)", "id")
		s.sendAll(t, row{1, 1.26})
		failsWith(t, s.refused, "does not fit the type numeric(3,1)")
		w.exec(t, "ALTER TABLE "+table(c.Table)+" ALTER v TYPE numeric")
		s.tries = pace{}
		failsWith(t, s.Tend(t.Context()), "another type")
		s = claim[row](t, c, s.serial)
		check(t, s.Tend(t.Context()))
		s.asksFor(t, row{1, 1.26})
		w.is(t, c, everyRow, "(1,1.26)")
	})
	t.Run("a cascade", func(t *testing.T) {
		type row struct{ ID int64 }
		w.exec(t, "CREATE TABLE parents (id int PRIMARY KEY); INSERT INTO parents VALUES (1), (2)")
		c, s := keyed[row](t, w, "id int PRIMARY KEY REFERENCES parents ON DELETE CASCADE", "id")
		s.sendAll(t, row{1}, row{2})
		w.exec(t, "DELETE FROM parents WHERE id = 1")
		check(t, s.Tend(t.Context()))
		check(t, s.do(tables.Delete, row{1}).mark(tables.Commit, 1).send())
		check(t, s.Tend(t.Context()))
		if s.ledger.Asks != 0 || s.ledger.Sum != nil {
			t.Error("a delete that the job has followed puts the mirror in doubt, or leaves a wrong checksum")
		}
		s.sendAll(t, row{2})
		w.exec(t, "DELETE FROM parents; INSERT INTO parents VALUES (2)")
		check(t, s.Tend(t.Context()))
		check(t, s.Tend(t.Context()))
		s.asksFor(t, row{2})
		w.is(t, c, everyRow, "(2)")
	})
	t.Run("a doubt is seen from another process", func(t *testing.T) {
		type row struct{ ID int64 }
		c, s := keyed[row](t, w, "id int PRIMARY KEY", "id")
		far := newWatch(c, new(board), sinkName{s.db.task.Topology, "sink"})
		defer func() { check(t, far.Close()) }()
		check(t, s.do(tables.Insert, row{1}).send())
		for deadline := time.Now().Add(time.Minute); far.Asks() == 0 && time.Now().Before(deadline); {
			far.polls.Wait()
		}
		if far.Asks() == 0 || far.Asks() != s.asks.Load() {
			t.Errorf("the watch has %d, and the mirror %d", far.Asks(), s.asks.Load())
		}
	})

	type entry struct {
		ID   int64
		Word *string
		N    int64
	}
	const columns = "id int PRIMARY KEY, word varchar(6) NOT NULL, n smallint CHECK (n >= 0) DEFAULT 0"
	good := func(id int64) entry { return entry{id, new("good"), 0} }
	for name, c := range map[string]struct {
		bad    entry
		column string
	}{
		"too long": {entry{5, new("secret and long"), 0}, "word"},
		"NULL":     {entry{5, nil, 0}, "word"},
		"a NUL":    {entry{5, new("secret\x00"), 0}, "word"},
		"no UTF-8": {entry{5, new("secret\xff"), 0}, "word"},
		"a check":  {entry{5, new("secret"), -1}, "n"},
		"a range":  {entry{5, new("secret"), 1 << 20}, "n"},
	} {
		t.Run("a refused row: "+name, func(t *testing.T) {
			config, s := keyed[entry](t, w, columns, "id")
			const ids = "SELECT string_agg(id::text, ' ' ORDER BY id) FROM %s"
			s.sendAll(t, good(1), good(2))
			s.do(tables.Insert, good(3), good(4), c.bad, good(6)).do(tables.Delete, good(1))
			check(t, s.mark(tables.Commit, 5).send())
			failsWith(t, s.refused, config.Table, "(id)=(5)", fmt.Sprintf("column %q", c.column))
			public := withhold.Text(failure.Marked(s.refused, s.refused.Error()))
			if strings.Contains(public, "secret") || strings.Contains(public, "(5)") {
				t.Errorf("anybody may read %s", public)
			}
			s = claim[entry](t, config, s.serial)
			check(t, s.do(tables.Delete, good(3)).do(tables.Update, good(2), good(4)).mark(tables.Commit, 4).send())
			failsWith(t, s.Settle(t.Context()), "the input has ended", "(id)=(5)")
			w.is(t, config, ids, "1 2")
			w.is(t, Config{Table: config.Table + "_round"}, "SELECT count(*) FROM %s", "5")

			check(t, s.do(tables.Update, good(5)).mark(tables.Commit, 4).do(tables.Insert, good(7)).send())
			check(t, s.refused)
			w.is(t, config, ids, "2 4 5 6")
			check(t, s.mark(tables.Commit, 5).send())
			w.is(t, config, ids, "2 4 5 6 7")
		})
	}
	t.Run("the table is changed instead of the row", func(t *testing.T) {
		c, s := keyed[entry](t, w, columns, "id")
		s.sendAll(t, entry{1, new("good"), -1})
		w.exec(t, "ALTER TABLE "+table(c.Table)+" DROP CONSTRAINT "+quote(c.Table+"_n_check"))
		s.tries = pace{}
		check(t, s.Tend(t.Context()))
		w.is(t, c, everyRow, "(1,good,-1)")
	})
}
