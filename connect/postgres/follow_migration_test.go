package postgres_test

import (
	"strings"
	"testing"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

type feeling struct {
	ID         int64
	Mood, Text string
	Moods      string
}

const (
	feelings = `CREATE TYPE mood AS ENUM ('sad');
		CREATE TABLE t (id serial PRIMARY KEY, mood mood NOT NULL DEFAULT 'sad', text varchar(3) NOT NULL,
			moods mood[] NOT NULL DEFAULT '{sad,NULL}', n int) PARTITION BY RANGE (id);
		CREATE TABLE p0 PARTITION OF t FOR VALUES FROM (0) TO (10); INSERT INTO t VALUES (1, 'sad', 'a');`
	feelingsText = "SELECT concat_ws(' ', id, mood, text, moods) FROM t"
)

func showFeelings(v *view) func(*postgres.Database) {
	return func(db *postgres.Database) {
		watch(v, "view", postgres.Table[feeling](db, "t"), func(f feeling) string {
			return strings.Join([]string{plain(f.ID), f.Mood, f.Text, f.Moods}, " ")
		})
	}
}

// onBothVersions runs a test on Debian's server and on the newest.
func onBothVersions(t *testing.T, schema string, test func(*world)) {
	t.Run("Debian", func(t *testing.T) { test(newWorld(t, schema)) })
	t.Run("18", func(t *testing.T) { test(newestWorld(t, schema)) })
}

func TestFollowHarmlessMigrations(t *testing.T) {
	suite.System(t)
	migrations := []string{
		"CREATE TABLE p1 PARTITION OF t FOR VALUES FROM (10) TO (20); INSERT INTO t VALUES (10, 'sad', 'b')",
		`ALTER TYPE mood ADD VALUE 'so "so", {so}' BEFORE 'sad'`,
		`INSERT INTO t VALUES (2, 'so "so", {so}', 'c', '[0:1]={sad,"so \"so\", {so}"}')`,
		"ALTER TABLE t ALTER text TYPE varchar(9); UPDATE t SET text = 'longer'",
		"CREATE TABLE p2 (LIKE t INCLUDING ALL); ALTER TABLE t ATTACH PARTITION p2 FOR VALUES FROM (20) TO (30)",
		"CREATE TABLE p3 PARTITION OF t FOR VALUES FROM (30) TO (40) PARTITION BY RANGE (id);" +
			"CREATE TABLE p30 PARTITION OF p3 DEFAULT; INSERT INTO t VALUES (30, 'sad', 'd')",
		"ALTER TABLE t ALTER text TYPE text; UPDATE t SET text = 'much longer than that'",
	}
	const whileRunning = 3
	onBothVersions(t, feelings+publish, func(w *world) {
		v := newView()
		j := w.start(showFeelings(v))
		j.shows(v, feelingsText)
		for _, migration := range migrations[:whileRunning] {
			w.exec(migration)
			j.shows(v, feelingsText)
		}
		j.stop()
		w.exec(migrations[whileRunning:]...)
		w.exec("ALTER TYPE mood ADD VALUE 'glad'", "UPDATE t SET mood = 'glad'")
		w.start(showFeelings(v)).shows(v, feelingsText)
		w.copiedAgain(0)
	})
}

// Each of these looks harmless in the catalog afterwards. The job is stopped meanwhile.
func TestFollowMigrationsThatOnlyLookHarmless(t *testing.T) {
	suite.System(t)
	onBothVersions(t, feelings+publish, func(w *world) {
		v := newView()
		j := w.start(showFeelings(v))
		j.shows(v, feelingsText)
		for _, statements := range [][]string{
			{"CREATE TABLE p1 PARTITION OF t FOR VALUES FROM (10) TO (20)", "INSERT INTO t VALUES (10, 'sad', 'b')",
				"DROP TABLE p1"},
			{"CREATE TABLE p1 PARTITION OF t FOR VALUES FROM (10) TO (20)", "INSERT INTO t VALUES (10, 'sad', 'b')",
				"TRUNCATE p1"},
			{"CREATE TABLE p2 (LIKE t INCLUDING ALL); INSERT INTO p2 VALUES (20, 'sad', 'c');" +
				"ALTER TABLE t ATTACH PARTITION p2 FOR VALUES FROM (20) TO (30)"},
			{"ALTER TYPE mood ADD VALUE 'gald'", "UPDATE t SET moods = '{sad,gald}'",
				"ALTER TYPE mood RENAME VALUE 'gald' TO 'glad'"},
			{"ALTER TYPE mood ADD VALUE 'mad'", "UPDATE t SET mood = 'mad'",
				"ALTER TYPE mood RENAME VALUE 'mad' TO 'angry'", "ALTER TYPE mood ADD VALUE 'mad'"},
		} {
			j.stop()
			w.exec(statements...)
			w.exec("UPDATE t SET text = (random() * 1e9)::int % 999 WHERE id = 1; DELETE FROM t WHERE id = 2",
				"INSERT INTO t VALUES (2, 'sad', 'x')")
			j = w.start(showFeelings(v))
			j.shows(v, feelingsText)
		}
		w.copiedAgain(5)
	})
}

// Each migration is taken back before the job starts again, so only the log shows it.
func TestFollowMigrationsThatWereTakenBack(t *testing.T) {
	suite.System(t)
	pg := startShared(t, pgtest.StartLogical)
	const (
		full    = "ALTER TABLE t REPLICA IDENTITY FULL;"
		dropKey = "ALTER TABLE t DROP CONSTRAINT t_pkey"
		addKey  = "ALTER TABLE t ADD PRIMARY KEY (id)"
		twin    = "INSERT INTO t VALUES (1, 0)"
		noTwin  = "DELETE FROM t WHERE n = 0"
	)
	for name, c := range map[string]struct {
		schema     string
		statements []string
		copies     int
	}{
		"no key":      {pairs + full, []string{dropKey, twin, noTwin, addKey}, 1},
		"a wider key": {pairs, []string{dropKey + ", ADD PRIMARY KEY (id, n)", twin, noTwin, dropKey, addKey}, 1},
		"another column": {pairs, []string{
			"ALTER TABLE t RENAME n TO old; ALTER TABLE t ADD n int", "UPDATE t SET n = 100 * old",
			"ALTER TABLE t DROP n; ALTER TABLE t RENAME old TO n",
		}, 1},
		"the identity of a partition": {partitions + "CREATE UNIQUE INDEX by_n ON low (n);", []string{
			"ALTER TABLE low REPLICA IDENTITY USING INDEX by_n", "DELETE FROM t WHERE id = 1",
			"ALTER TABLE low REPLICA IDENTITY DEFAULT",
		}, 1},
		"harmless": {pairs + full + "ALTER TABLE t ADD unread int;", []string{
			"UPDATE t SET n = 1", "ALTER TABLE t DROP unread, ALTER n SET DEFAULT 0, ADD later int",
			"REINDEX TABLE CONCURRENTLY t",
		}, 0},
	} {
		apart(t, pg, name, c.schema+publish, func(w *world) {
			v := newView()
			j := w.start(into[pair](v))
			j.shows(v, pairsText)
			j.stop()
			w.exec(c.statements...)
			w.exec("INSERT INTO t VALUES (3, 30)")
			w.start(into[pair](v)).shows(v, pairsText)
			w.copiedAgain(c.copies)
		})
	}
}

func TestFollowIdentityByUniqueIndex(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, `CREATE TABLE t (id int NOT NULL, n int NOT NULL); INSERT INTO t VALUES (1, 10), (2, 20);
		CREATE UNIQUE INDEX by_id ON t (id); ALTER TABLE t REPLICA IDENTITY USING INDEX by_id;`+publish), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	for _, statement := range []string{
		"UPDATE t SET id = id + 10",
		"ALTER TABLE t ADD PRIMARY KEY (n); UPDATE t SET n = n + 1",
		"ALTER TABLE t REPLICA IDENTITY DEFAULT; DELETE FROM t WHERE id = 11",
	} {
		w.exec(statement)
		j.shows(v, pairsText)
	}
	w.copiedAgain(1)
}

// A new partition does not inherit REPLICA IDENTITY FULL.
func TestFollowPartitionsOfSeveralIdentities(t *testing.T) {
	suite.System(t)
	const full = "ALTER TABLE t REPLICA IDENTITY FULL; ALTER TABLE low REPLICA IDENTITY FULL;"
	w, v := newWorld(t, partitions+full+publish), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	for _, statement := range []string{"UPDATE t SET n = 1", "UPDATE t SET id = id * 4 - 4", "DELETE FROM t WHERE id = 4"} {
		w.exec(statement)
		j.shows(v, pairsText)
	}
}

func TestFollowOneNameInTwoDatabases(t *testing.T) {
	suite.System(t)
	w := newWorld(t, pairs+publish)
	west := worldOf(t, pgtest.StartLogical(t), pairs+publish+"UPDATE t SET n = 0")
	ofEast, ofWest := newView(), newView()
	j := w.startAll(func(top *stream.Topology, db *postgres.Database) {
		into[pair](ofEast)(db)
		watch(ofWest, "other", postgres.Table[pair](postgres.Follow(top, "west", west.config), "t"), plain)
	})
	j.shows(ofEast, pairsText)
	j.shows(ofWest, "VALUES ('1 0'), ('2 0')")
}

// Source, program and target change, and no start has a flag. The target's own column keeps its values.
func TestFollowMigrationsOfTheProgram(t *testing.T) {
	suite.System(t)
	const schema = nullable + "CREATE TABLE m (id int PRIMARY KEY, n int, own text DEFAULT 'new');"
	type (
		optional struct {
			ID int64
			N  *int64
		}
		wider struct {
			ID  int64
			N   *string
			Tag string
		}
	)
	onBothVersions(t, schema, func(w *world) {
		const rows = "SELECT string_agg(m::text, ' ' ORDER BY id) FROM m"
		j := w.start(mirrored[pair](w))
		j.answers(rows, "(1,10,new) (2,20,new)")
		w.exec("UPDATE m SET own = 'kept'", "UPDATE t SET n = NULL WHERE id = 2")
		j.says("make the field a pointer")
		j.stop()

		j = w.start(mirrored[optional](w))
		j.answers(rows, "(1,10,kept) (2,,kept)")
		j.stop()

		w.exec("ALTER TABLE t ALTER n TYPE text USING n || 'x', ADD tag text NOT NULL DEFAULT 'a'",
			"ALTER TABLE m ALTER n TYPE text, ADD tag text", "INSERT INTO t VALUES (3, 'c')")
		w.start(mirrored[wider](w)).answers(rows, "(1,10x,kept,a) (2,,kept,a) (3,c,new,a)")
	})
}

// mirrored declares a job that keeps table m equal to table t.
func mirrored[T any](w *world) func(*postgres.Database) {
	return func(db *postgres.Database) { mirrorTo(w, postgres.Table[T](db, "t")) }
}

// The text of money depends on a setting, and the log does not tell when that changes.
func TestFollowMoneyInAnotherLocale(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+publish), newView()
	w.exec("ALTER TABLE t ADD price money DEFAULT 1", "ALTER ROLE ALL SET lc_monetary = 'C'")
	type priced struct{ Price string }
	j := w.start(into[priced](v))
	j.shows(v, "SELECT '$1.00 again'")
	j.stop()
	w.exec("ALTER ROLE ALL SET lc_monetary = 'C.UTF-8'", "UPDATE t SET price = id")
	w.start(into[priced](v)).shows(v, "VALUES ('$1.00'), ('$2.00')")
	w.copiedAgain(1)
}
