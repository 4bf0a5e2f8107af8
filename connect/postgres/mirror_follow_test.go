package postgres_test

import (
	"database/sql"
	"database/sql/driver"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/table"
)

// This file has the life of a job from table t of a database to its table m.

func (w *world) open() (*sql.DB, error) { return sql.Open("pgx", must.Get(w.config.DSN())) }

// apart runs a test in a database of its own, with a slot of its own.
func apart(t *testing.T, pg *pgtest.Server, name, schema string, test func(*world)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		db := strings.NewReplacer(" ", "_", ",", "").Replace(strings.ToLower(name))
		w := worldOf(t, pg, "CREATE DATABASE "+db)
		w.turnTo(pg.DSN() + " dbname=" + db)
		w.config.Slot = db
		w.exec(schema)
		test(w)
	})
}

// startShared starts a server for several tests.
func startShared(t *testing.T, start func(testing.TB, ...string) *pgtest.Server) *pgtest.Server {
	t.Parallel()
	return start(t, "max_replication_slots=30", "max_wal_senders=30", "max_connections=150")
}

// differences returns a query for some rows that only one of two queries has.
func differences(got, want string) string {
	return fmt.Sprintf(`WITH g AS (SELECT q::text FROM (%s) q), w AS (SELECT q::text FROM (%s) q)
		SELECT string_agg(d, ' ') FROM (SELECT '+' || q FROM (TABLE g EXCEPT ALL TABLE w) g
		UNION ALL SELECT '-' || q FROM (TABLE w EXCEPT ALL TABLE g) w) d (d)`, got, want)
}

// equals waits until two queries have the same rows.
func (j *job) equals(got, want string) {
	j.Helper()
	j.answers(differences(got, want), "")
}

func (j *job) mirrored() {
	j.Helper()
	j.equals("SELECT id, v FROM m", "SELECT id, v FROM t")
}

type cell[V any] struct {
	ID int64
	V  V
}

// cells returns a schema in which m has a column of its own. Each row that m loses goes to the table lost.
func cells(from, to string) string {
	return fmt.Sprintf(`CREATE TABLE t (id int PRIMARY KEY, v %s); INSERT INTO t VALUES (1, '1'), (2, '2');
		CREATE TABLE m (id int PRIMARY KEY, v %s, note text); CREATE TABLE lost (id int);
		CREATE FUNCTION lose() RETURNS trigger LANGUAGE plpgsql
			AS 'BEGIN INSERT INTO lost VALUES (OLD.id); RETURN NULL; END';
		CREATE TRIGGER lose AFTER DELETE ON m FOR EACH ROW EXECUTE FUNCTION lose();`, from, to) + publish
}

func (w *world) lost(want string) {
	w.Helper()
	got := w.ask("SELECT string_agg(id::text, ' ' ORDER BY id) FROM lost")
	if got != want {
		w.Errorf("the target has lost the rows %q, want %q", got, want)
	}
}

// A route declares the way from a table to m.
type route struct {
	together bool
	open     func() (*sql.DB, error)
	timeout  time.Duration
}

func mapped[T, U any](r route, f func(T) U) func(*postgres.Database) {
	return func(db *postgres.Database) {
		rows := table.Map(postgres.Table[T](db, "t"), "f", f)
		c := postgres.Config{Table: "m", Key: []string{"id"}}
		if r.together {
			postgres.Together("out", postgres.Config{Open: r.open, Timeout: r.timeout}, postgres.Into(rows, c))
			return
		}
		c.Open, c.Timeout = r.open, r.timeout
		table.To(rows, "out", postgres.Mirror[U](c))
	}
}

func copied[T any](w *world) func(*postgres.Database) {
	return mapped(route{open: w.open}, func(row T) T { return row })
}

func TestMirrorFollowsMigrations(t *testing.T) {
	suite.System(t)
	pg := startShared(t, pgtest.StartLogical)
	apart(t, pg, "a refused row is corrected", cells("text", "varchar(3)"), func(w *world) {
		j := w.start(copied[cell[string]](w))
		j.mirrored()
		w.exec("UPDATE t SET v = CASE id WHEN 1 THEN 'new' ELSE 'too long' END")
		j.says("refuses a row")
		j.says("(id)=(2)")
		j.answers("SELECT v FROM m WHERE id = 1", "1")
		j.kill()
		w.exec("UPDATE t SET v = 'ok' WHERE id = 2")
		w.start(copied[cell[string]](w)).mirrored()
	})
	apart(t, pg, "a field becomes nullable and a column is added", cells("text", "text"), func(w *world) {
		j := w.start(copied[cell[string]](w))
		j.mirrored()
		w.exec("UPDATE m SET note = 'kept'", "UPDATE t SET v = NULL WHERE id = 2")
		j.says("with key (2)")
		j.stop()
		j = w.start(copied[cell[*string]](w))
		j.mirrored()
		j.stop()
		w.exec("ALTER TABLE t ADD n int NOT NULL DEFAULT 3; ALTER TABLE m ADD n int")
		type wider struct {
			ID, N int64
			V     *string
		}
		w.start(copied[wider](w)).equals("TABLE m", "SELECT id, v, 'kept', n FROM t")
	})
	for name, together := range map[string]bool{"a document changes": false, "a document changes together": true} {
		apart(t, pg, name, cells("int", "jsonb"), func(w *world) {
			type (
				first struct{ A int64 }
				wider struct{ A, B int64 }
				other struct {
					A int64 `json:"a"`
					B int64 `json:",omitempty"`
				}
			)
			r := route{together: together, open: w.open}
			becomes := func(document string, declare func(*postgres.Database)) {
				j := w.start(declare)
				j.equals("SELECT id, v FROM m", "SELECT id, jsonb_build_object("+document+") FROM t")
				j.stop()
			}
			becomes("'A', v", mapped(r, func(c cell[int64]) cell[first] { return cell[first]{c.ID, first{c.V}} }))
			widen := func(c cell[int64]) cell[wider] { return cell[wider]{c.ID, wider{A: c.V}} }
			becomes("'A', v, 'B', 0", mapped(r, widen))
			becomes("'a', v", mapped(r, func(c cell[int64]) cell[other] { return cell[other]{c.ID, other{A: c.V}} }))
			w.lost("")
		})
	}
	apart(t, pg, "the target refers to the source", cells("text", "text"), func(w *world) {
		w.exec("ALTER TABLE m ADD FOREIGN KEY (id) REFERENCES t ON DELETE CASCADE")
		j := w.start(copied[cell[string]](w))
		j.mirrored()
		w.exec("DELETE FROM t WHERE id = 1", "INSERT INTO t VALUES (3, '3')")
		j.mirrored()
	})
	apart(t, pg, "the target refers to itself", cells("int", "int REFERENCES m ON DELETE CASCADE"), func(w *world) {
		j := w.start(copied[cell[int64]](w))
		j.mirrored()
		w.exec("UPDATE t SET v = 1")
		j.mirrored()
		w.exec("UPDATE t SET v = 3; UPDATE t SET id = 3 WHERE id = 1")
		j.mirrored()
		w.lost("1")
	})
	for name, key := range map[string][]string{"a label in the key": {"v"}, "a label without a key": nil} {
		const schema = `CREATE TYPE state AS ENUM ('new', 'paid'); CREATE TABLE m (v state PRIMARY KEY);
			CREATE TABLE t (id int PRIMARY KEY, v state); INSERT INTO t VALUES (1, 'new');`
		apart(t, pg, name+" is renamed", schema+publish, func(w *world) {
			type state struct{ V string }
			j := w.start(func(db *postgres.Database) {
				to := postgres.Mirror[state](postgres.Config{Open: w.open, Table: "m", Key: key})
				table.To(postgres.Table[state](db, "t"), "out", to)
			})
			j.equals("TABLE m", "SELECT v FROM t")
			w.exec("ALTER TYPE state RENAME VALUE 'new' TO 'open'", "INSERT INTO t VALUES (2, 'paid')")
			j.equals("TABLE m", "SELECT v FROM t")
		})
	}
	apart(t, pg, "a column of the target is made anew", cells("text", "text"), func(w *world) {
		j := w.start(copied[cell[string]](w))
		j.mirrored()
		w.exec("ALTER TABLE m RENAME v TO old; ALTER TABLE m ADD v text")
		j.mirrored()
		j.stop()
		w.exec("ALTER TABLE m DROP v; ALTER TABLE m ADD v text")
		w.start(copied[cell[string]](w)).mirrored()
		w.lost("")
	})
	apart(t, pg, "the stage is dropped", cells("text", "varchar(3)"), func(w *world) {
		j := w.start(copied[cell[string]](w))
		j.mirrored()
		w.exec("UPDATE t SET v = CASE id WHEN 1 THEN 'new' ELSE 'too long' END")
		j.says("refuses a row")
		w.exec("DROP TABLE m_round", "UPDATE t SET v = 'ok' WHERE id = 2")
		j.mirrored()
		w.exec("DROP TABLE m", "UPDATE t SET v = 'end'")
		j.fails(`relation "m" does not exist`, "create it")
	})
	apart(t, pg, "the target is from a backup", cells("text", "text"), func(w *world) {
		j := w.start(copied[cell[string]](w))
		j.mirrored()
		w.exec("CREATE TABLE old AS TABLE m; CREATE TABLE positions AS TABLE askback_positions", "UPDATE t SET v = 'new'")
		j.mirrored()
		w.exec("TRUNCATE m, askback_positions; INSERT INTO m TABLE old; INSERT INTO askback_positions TABLE positions")
		w.exec("INSERT INTO t VALUES (3, '3')")
		j.mirrored()
	})
	apart(t, pg, "the job is from a backup", cells("text", "text"), func(w *world) {
		j := w.start(copied[cell[string]](w))
		j.mirrored()
		j.stop()
		backup := w.TempDir()
		must.Do(w, os.CopyFS(backup, os.DirFS(w.dir)))
		w.exec("UPDATE t SET v = 'new'", "INSERT INTO t VALUES (3, '3')")
		j = w.start(copied[cell[string]](w))
		j.mirrored()
		j.stop()
		w.exec("DELETE FROM t WHERE id = 1")
		w.dir = backup
		w.start(copied[cell[string]](w)).mirrored()
		w.lost("1")
	})
}

// The mirror asks for all rows, and the job has none to give: their type has changed, and the new ones are not ready.
func TestMirrorWaitsForAWholeResult(t *testing.T) {
	suite.System(t)
	pg := startShared(t, pgtest.StartLogical)
	doubting := func(w *world) {
		j := w.start(copied[cell[string]](w))
		j.mirrored()
		j.stop()
		w.exec("ALTER TABLE m ALTER v TYPE int USING v::int")
	}
	// stays waits for the doubt, and for as long as the step before the mirror takes to see it twice.
	stays := func(j *job) {
		j.says("compares table")
		j.answers("SELECT count(*) FROM askback_positions, pg_sleep(2.5) WHERE position LIKE '%asks%'", "1")
		j.equals("SELECT id, v FROM m", "VALUES (1, 1), (2, 2)")
	}
	apart(t, pg, "a bad row", cells("text", "text"), func(w *world) {
		doubting(w)
		w.exec("INSERT INTO t VALUES (3, 'three')")
		j := w.start(copied[cell[int64]](w))
		j.says("with key (3)")
		stays(j)
		w.exec("UPDATE t SET v = '3' WHERE id = 3")
		j.mirrored()
		w.lost("")
	})
	apart(t, pg, "a bad row and rows of the earlier program", cells("text", "text"), func(w *world) {
		doubting(w)
		w.exec("INSERT INTO t VALUES (3, NULL)")
		j := w.start(copied[cell[string]](w))
		j.says("with key (3)")
		stays(j)
		w.exec("UPDATE t SET v = '3' WHERE id = 3")
		j.mirrored()
		w.lost("")
	})
	apart(t, pg, "a table is being copied", cells("text", "text"), func(w *world) {
		doubting(w)
		lock := w.begin("LOCK t")
		j := w.start(copied[cell[int64]](w))
		stays(j)
		must.Do(w, lock.Rollback())
		w.exec("INSERT INTO t VALUES (3, '3')")
		j.mirrored()
		w.lost("")
	})
}

// The mirror is down when its program is replaced, so the savepoint has writes of the old type in flight.
func TestMirrorDeployWithWritesInFlight(t *testing.T) {
	suite.System(t)
	pg := startShared(t, pgtest.StartLogical)
	type in = cell[int64]
	type wider struct {
		ID, V int64
		Note  string
	}
	type program func(route) func(*postgres.Database)
	numbers := func(r route) func(*postgres.Database) { return mapped(r, func(c in) in { return c }) }
	texts := func(r route) func(*postgres.Database) {
		return mapped(r, func(c in) cell[string] { return cell[string]{c.ID, fmt.Sprint(c.V)} })
	}
	notes := func(r route) func(*postgres.Database) {
		return mapped(r, func(c in) wider { return wider{c.ID, c.V, "note"} })
	}
	const both = "UPDATE t SET v = 7; DELETE FROM t WHERE id = 1"
	for name, c := range map[string]struct {
		old, next    program
		change, lost string
		together     bool
	}{
		"another type": {texts, numbers, both, "1", false},
		"no row left":  {texts, numbers, "DELETE FROM t", "1 2", false},
		"a field more": {numbers, notes, both, "1", false},
		"a field less": {notes, numbers, both, "1", false},
		"together":     {texts, numbers, both, "1", true},
	} {
		apart(t, pg, name, cells("int", "int"), func(w *world) {
			up := route{together: c.together, open: w.open}
			j := w.start(c.old(up))
			j.mirrored()
			w.exec(`CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
				CREATE TRIGGER no_room BEFORE UPDATE OR DELETE ON m EXECUTE FUNCTION no_room()`, c.change)
			j.says("disk_full")
			j.kill()
			down := route{c.together, func() (*sql.DB, error) { return nil, driver.ErrBadConn }, 50 * time.Millisecond}
			w.start(c.old(down), askback.WithPark()).stop()
			w.exec("DROP FUNCTION no_room CASCADE; INSERT INTO t VALUES (3, 3)")
			w.start(c.next(up)).mirrored()
			w.lost(c.lost)
		})
	}
}
