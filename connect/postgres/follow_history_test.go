package postgres_test

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// begin returns an open transaction that has executed a statement.
func (w *world) begin(statement string) *sql.Tx {
	tx := must.Get(w.db.Begin())
	w.Cleanup(func() { _ = tx.Rollback() })
	must.Get(tx.Exec(statement))
	return tx
}

func (j *job) says(text string) {
	j.Helper()
	told := func() bool { return strings.Contains(j.said.String()+j.problems.String(), text) }
	j.until(func() string { return differs(fmt.Sprint(told()), "true") })
}

// The files of the server are put back with the slot, and its new log passes the job's position.
func TestFollowRestoredServer(t *testing.T) {
	suite.System(t)
	for name, c := range map[string]struct{ lost, other string }{
		"lost":      {lost: "UPDATE t SET n = 1"},
		"skipped":   {other: "UPDATE t SET n = 2"},
		"only read": {lost: "ALTER TABLE t ALTER n TYPE int USING n + 1"},
		"harmless":  {},
	} {
		t.Run(name, func(t *testing.T) {
			const filler = "SELECT pg_logical_emit_message(true, 'x', repeat('x', %d));"
			w, v := newWorld(t, pairs+publish), newView()
			j := w.start(into[pair](v))
			j.shows(v, pairsText)
			j.stop()
			restore := w.pg.Freeze()
			j = w.start(into[pair](v))
			j.answers("SELECT count(*) FROM pg_stat_replication", "1")
			w.exec(fmt.Sprintf(filler, 50_000) + c.lost)
			if j.shows(v, pairsText); c.other != "" {
				j.confirms() // nothing else shows that the job has passed the filler
			}
			j.stop()
			restore()
			for w.ask("SELECT 1") != "1" { // the pool has dead connections
			}
			w.exec(c.other+";", fmt.Sprintf(filler, 500_000))
			j = w.start(into[pair](v))
			if name != "harmless" {
				j.says("put back to an earlier state")
			}
			w.exec("INSERT INTO t VALUES (3, 3)")
			j.shows(v, pairsText)
		})
	}
}

// The first chunk has 16 rows, and the next must begin where the index goes on.
func TestFollowKeysAcrossChunks(t *testing.T) {
	suite.System(t)
	keys := map[string]string{
		"pair": "(i % 3, CASE WHEN i % 2 = 0 THEN i::text END || 'x,\"', i)::pair", "feeling": "(enum_range(NULL::mood))[i]", "ext.citext": "chr(65 + i % 2 * 32 + i % 26) || i",
		`text COLLATE "und-x-icu"`: "chr(65 + i % 2 * 32 + i % 26) || i", "char(9)": "i", "real": "i / 7.0", "money": "i * 1000", "int[]": "ARRAY[i % 3, i]", "bytea": "int4send(i)",
		"timestamptz": "CASE i WHEN 16 THEN '-infinity' ELSE '0001-01-01'::timestamptz + (i - 30) * interval '1 y 0.1 s' END", "bit(8)": "i::bit(8)", "interval": "(i - 20) * interval '1 mon -1 s'",
	}
	var labels []string
	for i := range 40 {
		labels = append(labels, fmt.Sprintf("'%d'", 99-i))
	}
	w := newWorld(t, `CREATE SCHEMA ext; CREATE EXTENSION citext SCHEMA ext; CREATE TYPE pair AS (a int, b text, c int); CREATE TYPE mood AS ENUM (`+strings.Join(labels, ", ")+`);
		CREATE DOMAIN feeling AS mood; CREATE PUBLICATION askback FOR ALL TABLES; CREATE ROLE reader LOGIN REPLICATION IN ROLE pg_read_all_data;
		ALTER ROLE reader SET default_transaction_read_only = on; ALTER ROLE reader SET extra_float_digits = -5; ALTER ROLE reader SET standard_conforming_strings = off`)
	w.config.DSN = func() (string, error) { return w.pg.DSN() + " user=reader options='-c timezone=Asia/Tokyo'", nil }
	views := map[string]*view{}
	for kind, value := range keys {
		for _, key := range []string{"k", "g, k"} {
			name := fmt.Sprintf(`T'\%d`, len(views))
			views[name] = newView()
			w.exec(fmt.Sprintf(`CREATE TABLE "%s" (g int, k %s, id int, n int, PRIMARY KEY (%s)); INSERT INTO "%[1]s" SELECT 0, %[4]s, i, 0 FROM generate_series(1, 40) i`, name, kind, key, value))
		}
	}
	declare := func(db *postgres.Database) {
		for i := range len(views) {
			name := fmt.Sprintf(`T'\%d`, i)
			watch(views[name], fmt.Sprint("view", i), postgres.Table[pair](db, name), plain)
		}
	}
	_, script, _ := strings.Cut(w.start(declare).fails("search_path"), "start again:\n")
	w.exec(strings.Split(script, "\n")[0])
	j := w.start(declare)
	for _, statement := range []string{`SELECT FROM "%s"`, `UPDATE "%[1]s" SET n = 1; DELETE FROM "%[1]s" WHERE id > 30`} {
		for name := range views {
			w.exec(fmt.Sprintf(statement, name))
		}
		for name, v := range views {
			j.shows(v, `SELECT concat(id, ' ', n) FROM "`+name+`"`)
		}
	}
}

func TestFollowSwappedSchema(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+"CREATE SCHEMA next; CREATE TABLE next.t (LIKE t INCLUDING ALL); INSERT INTO next.t VALUES (7, 7); CREATE PUBLICATION askback FOR TABLE t, next.t"), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	w.exec("ALTER SCHEMA public RENAME TO old; ALTER SCHEMA next RENAME TO public")
	j.shows(v, "SELECT '7 7'")
}

// A table that its publication does not name can leave it for a time.
func TestFollowGapsInThePublication(t *testing.T) {
	suite.System(t)
	const leaf = `CREATE TABLE top (id int PRIMARY KEY, n int NOT NULL) PARTITION BY RANGE (id); CREATE TABLE t PARTITION OF top DEFAULT; INSERT INTO t VALUES (1, 1);
		CREATE PUBLICATION askback FOR TABLE top`
	for schema, statements := range map[string][]string{
		pairs + "CREATE SCHEMA away; CREATE PUBLICATION askback FOR TABLES IN SCHEMA public": {"ALTER TABLE t SET SCHEMA away; UPDATE away.t SET n = 2; ALTER TABLE away.t SET SCHEMA public"},
		leaf: {
			"ALTER TABLE top DETACH PARTITION t; UPDATE t SET n = 2; ALTER TABLE top ATTACH PARTITION t DEFAULT",
			"ALTER PUBLICATION askback DROP TABLE top; UPDATE t SET n = 3; ALTER PUBLICATION askback ADD TABLE top",
		},
	} {
		t.Run("", func(t *testing.T) {
			w, v := newWorld(t, schema), newView()
			j := w.start(into[pair](v))
			j.shows(v, pairsText)
			for _, statement := range statements {
				w.exec(statement)
				j.shows(v, pairsText)
			}
		})
	}
}

// A script that goes on after an error must not publish a table that has no usable key.
func TestFollowAdviceBreaksNoUpdate(t *testing.T) {
	suite.System(t)
	w := newWorld(t, "")
	for _, schema := range []string{"CREATE TABLE t (id int, n int)", "CREATE TABLE t (id int PRIMARY KEY DEFERRABLE, n int)", pairs + "CREATE TABLE child () INHERITS (t)"} {
		w.dir = t.TempDir()
		w.exec("DROP TABLE IF EXISTS t CASCADE;" + schema)
		for line := range strings.Lines(w.start(into[pair](newView())).fails("not ready")) {
			w.ask(line)
		}
		w.exec("UPDATE t SET n = 1")
	}
}

func TestFollowChangesWithoutTheirKey(t *testing.T) {
	suite.System(t)
	w := newWorld(t, pairs+publish+"CREATE UNIQUE INDEX by_n ON t (n)")
	var got atomic.Int64
	declare := func(db *postgres.Database) {
		stream.To(postgres.Changes[pair](db, "t"), "out", each[postgres.Change[pair]](func(postgres.Change[pair]) { got.Add(1) }))
	}
	j := w.start(declare)
	j.until(func() string { return differs(fmt.Sprint(got.Load()), "3") })
	w.exec("ALTER TABLE t REPLICA IDENTITY USING INDEX by_n; DELETE FROM t; ALTER TABLE t REPLICA IDENTITY DEFAULT")
	j.fails("does not have its primary key", "FollowConfig.Slot")
}

// The order of the keys changes between two chunks.
func TestFollowOrderChangesDuringCopy(t *testing.T) {
	suite.System(t)
	w := newWorld(t, `CREATE TABLE t (id text COLLATE "C" PRIMARY KEY); INSERT INTO t SELECT chr(c + i) FROM generate_series(0, 25) i, unnest('{65,97}'::int[]) c;`+publish)
	var rows atomic.Int64
	gate = func() {
		gate = nil
		go func() { w.ask(`ALTER TABLE t ALTER id TYPE text COLLATE "und-x-icu"`) }()
		for w.ask("SELECT attcollation::regcollation FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum = 1") == `"C"` {
			time.Sleep(time.Millisecond)
		}
	}
	j := w.start(func(db *postgres.Database) {
		stream.To(postgres.Changes[struct{ ID gated }](db, "t"), "out", each[postgres.Change[struct{ ID gated }]](func(c postgres.Change[struct{ ID gated }]) {
			if rows.Add(1); c.Op == postgres.Truncate {
				rows.Store(0)
			}
		}))
	})
	j.answers("SELECT count(*) FROM pg_stat_replication", "1")
	j.until(func() string { return differs(fmt.Sprint(rows.Load()), "52") })
}

// A gated text calls gate when it is decoded.
type gated string

var gate func()

func (g *gated) Scan(v any) error {
	if *g = gated(v.(string)); gate != nil {
		gate()
	}
	return nil
}

// The first commit is in the log, and waits unseen for a standby. The others are open when the copy begins.
func TestFollowTransactionsAroundTheCopy(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+publish, "synchronous_standby_names=*", "max_prepared_transactions=1", "synchronous_commit=local"), newView()
	other := func(db *postgres.Database) {
		watch(newView(), "other", postgres.Table[struct{ ID int }](db, "u"), plain)
	}
	w.exec("CREATE TABLE u (id int PRIMARY KEY); ALTER PUBLICATION askback ADD TABLE u")
	j := w.start(other)
	j.says("synchronous_standby_names")
	j.answers("SELECT count(*) FROM pg_stat_replication", "1")
	j.stop()
	go w.ask("WITH u AS (UPDATE t SET n = 11 WHERE id = 1) SELECT set_config('synchronous_commit', 'on', true)")
	const waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
	for w.ask("SELECT count(*) "+waiting) != "1" {
		time.Sleep(time.Millisecond)
	}
	w.exec("BEGIN; UPDATE t SET id = 0 WHERE id = 2; PREPARE TRANSACTION 'p'")
	open := w.begin("INSERT INTO t VALUES (3, 30)")
	j = w.start(func(db *postgres.Database) { other(db); into[pair](v)(db) })
	j.answers("SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%FROM pg_locks%' AND application_name = 'askback'", "1")
	must.Do(t, open.Commit())
	w.exec("COMMIT PREPARED 'p'", "SELECT pg_cancel_backend(pid) "+waiting)
	j.shows(v, "VALUES ('0 20'), ('1 11'), ('3 30')")
}

// The mirror must not go on to cut values to the type that a column had at its start.
func TestFollowIntoWidenedColumn(t *testing.T) {
	suite.System(t)
	w := newWorld(t, "CREATE TABLE t (id int PRIMARY KEY, n float8); INSERT INTO t VALUES (1, 1); CREATE TABLE m (id int PRIMARY KEY, n int);"+publish)
	type row struct {
		ID int64
		N  float64
	}
	j := w.start(func(db *postgres.Database) { mirrorTo(w, postgres.Table[row](db, "t")) })
	j.answers("SELECT n FROM m", "1")
	w.exec("ALTER TABLE m ALTER n TYPE numeric", "UPDATE t SET n = 2.5")
	j.answers("SELECT n FROM m", "2.5")
}

func mirrorTo[T any](w *world, t table.Table[T]) {
	table.To(t, "out", postgres.Mirror[T](postgres.Config{Table: "m", Key: []string{"id"}, Batch: 100, Open: func() (*sql.DB, error) { return sql.Open("pgx", w.pg.DSN()) }}))
}

// Values come back as they were, by the copy and by the log, and through the stage and through parameters.
func TestFollowAndMirrorKeepValues(t *testing.T) {
	suite.System(t)
	type row struct {
		ID        int64
		Text, Pad *string
		Blob      []byte
		Words     []*string
		Real      float64
		At, Day   time.Time
		Took      time.Duration
		Doc       json.RawMessage
	}
	const insert = `INSERT INTO t SELECT i, (ARRAY[NULL, '', 'NULL', E'\\.\n\t\r"é,{}\\N', ' '])[i %% 5 + 1], 'a', (ARRAY[NULL, '', '\x005c']::bytea[])[i %% 3 + 1], ARRAY['NULL', NULL, E'\\"\n', ''],
		('{NaN,-Infinity,1e308,5e-324}'::float8[])[i %% 4 + 1], ('{0044-03-15 12:00:00.000001Z BC,20000-01-01Z,1890-01-01Z}'::timestamptz[])[i %% 3 + 1], '0001-12-31 BC',
		('{-0.5 s,-1 day +2 h,100000 h}'::interval[])[i %% 3 + 1], '{"a": "\\\n"}' FROM generate_series(%d, %d) i`
	w := newWorld(t, `CREATE TABLE t (id int PRIMARY KEY, text text, pad char(3), blob bytea, words text[], real float8, at timestamptz, day date, took interval, doc jsonb);
		CREATE TABLE m (LIKE t INCLUDING ALL, twice int GENERATED ALWAYS AS (2 * id) STORED, serial int GENERATED ALWAYS AS IDENTITY) PARTITION BY HASH (id);
		CREATE TABLE m0 PARTITION OF m FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE m1 PARTITION OF m FOR VALUES WITH (MODULUS 2, REMAINDER 1);`+publish+fmt.Sprintf(insert, 1, 300),
		"timezone=Europe/Amsterdam", "datestyle=SQL,DMY", "intervalstyle=sql_standard")
	j := w.start(func(db *postgres.Database) { mirrorTo(w, postgres.Table[row](db, "t")) })
	const wrong = "SELECT min(d::text) FROM (TABLE t EXCEPT SELECT id, text, pad, blob, words, real, at, day, took, doc FROM m) d"
	j.answers(wrong, "")
	w.exec(fmt.Sprintf(insert, 301, 330))
	j.answers(wrong, "")
}

func TestFollowTextThatIsNoUnicode(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, "CREATE DATABASE raw TEMPLATE template0 ENCODING 'SQL_ASCII' LOCALE 'C'"), newView()
	w.config.DSN = func() (string, error) { return w.pg.DSN() + " dbname=raw", nil }
	must.Do(t, w.db.Close())
	w.db = must.Get(sql.Open("pgx", must.Get(w.config.DSN())))
	w.exec("CREATE TABLE t (id int PRIMARY KEY, n int, note text); INSERT INTO t VALUES (1, 1, 'é');" + publish)
	j := w.start(into[struct{ Note string }](v))
	j.shows(v, "SELECT 'é'")
	w.exec(`UPDATE t SET note = E'\xe9'`)
	j.says("correct the value, and the copy goes on")
	w.exec("UPDATE t SET note = 'e'")
	j.shows(v, "SELECT 'e'")
}

// The job's own writes are in the log that it reads. The target gets a column and a foreign key while it runs.
func TestFollowIntoTheSameDatabase(t *testing.T) {
	suite.System(t)
	w := newWorld(t, pairs+"CREATE TABLE m (id int PRIMARY KEY, n int UNIQUE); CREATE PUBLICATION askback FOR ALL TABLES")
	j := w.start(func(db *postgres.Database) { mirrorTo(w, postgres.Table[pair](db, "t").Parallel(2)) })
	const swap = "UPDATE t SET n = 30 - n WHERE id < 3"
	w.exec("INSERT INTO t SELECT i, i FROM generate_series(100, 999) i")
	j.answers("SELECT count(*) FROM m", "902")
	w.exec("ALTER TABLE m ADD note text; UPDATE m SET note = id", swap)
	j.answers("SELECT concat_ws(' ', n, note) FROM m WHERE id = 1", "20 1")
	w.exec("CREATE TABLE child (id int PRIMARY KEY REFERENCES m ON DELETE CASCADE); INSERT INTO child VALUES (1)", swap)
	j.says("DEFERRABLE")
	if got := w.ask("SELECT count(*) FROM child"); got != "1" {
		t.Errorf("the mirror has left %s rows of another table, want 1", got)
	}
	w.exec("ALTER TABLE m DROP CONSTRAINT m_n_key, ADD UNIQUE (n) DEFERRABLE INITIALLY DEFERRED")
	j.answers("SELECT concat_ws(' ', n, note) FROM m JOIN child USING (id)", "10 1")
}
