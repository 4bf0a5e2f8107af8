package results

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A view is one of testdata/views, written in Go. The job mirrors it into the table of its name in the schema "got".
type view struct {
	name    string
	key     []string
	declare func(shop, postgres.Config)
}

var views []view

// register adds a view. The fields of its rows are called like its columns, and key names those that identify a row.
// All views share one job, so the names of their steps must differ.
func register[T any](name string, query func(shop) table.Table[T], key ...string) {
	views = append(views, view{name, key, func(s shop, c postgres.Config) {
		c.Table = "got." + name
		c.Key = key
		table.To(query(s), "mirror-"+name, postgres.Mirror[T](c))
	}})
}

// Run some of the views by -run 'TestViews/(headline|low_stock)'.
func TestViewsEqualPostgreSQL(t *testing.T) {
	suite.System(t)
	var chosen []view
	for _, v := range views {
		t.Run(v.name, func(*testing.T) { chosen = append(chosen, v) })
	}
	seed := rand.Uint64()
	t.Log("seed", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	w := newWorld(t, chosen)

	w.start()
	w.agrees("in the empty shop")
	w.exec(fmt.Sprintf("CALL fill(%d)", r.Int32()))
	w.agrees("after the fill")
	for i := range nightly.Seeds(40, 400) {
		w.changeAndKill(r)
		w.agrees(fmt.Sprint("after the changes and kills of turn ", i))
	}
	w.changeAndKill(r)
	w.stop()
	w.exec(fmt.Sprintf("CALL changes(%d, 50)", r.Int32()))
	w.start()
	w.agrees("after a new start")

	w.exec("UPDATE customers SET country = 'IS', referred_by = NULL WHERE id = (SELECT min(id) FROM customers)")
	w.agrees("with a NULL in the list of NOT IN")
	w.exec(`UPDATE customers SET email = ' Twin@a.example', country = CASE WHEN referred_by > 0 THEN 'IS' END
		WHERE country = 'IS' OR id % 5 = 0`)
	w.exec("UPDATE stock SET quantity = 0 WHERE product_id % 3 = 0")
	w.agrees("without that NULL")
	w.seesWrongRows()
	w.exec("DELETE FROM orders")
	w.agrees("without orders")
}

func TestEachFileHasItsView(t *testing.T) {
	for _, file := range must.Get(filepath.Glob("testdata/views/[0-9]*.sql")) {
		_, name, _ := strings.Cut(strings.TrimSuffix(filepath.Base(file), ".sql"), "_")
		if !slices.ContainsFunc(views, func(v view) bool { return v.name == name }) {
			t.Errorf("%s is not written in Go", file)
		}
	}
}

// A world is the shop's database, and the job that keeps some of its views.
type world struct {
	*testing.T
	views    []view
	dsn, dir string
	db       *sql.DB

	control *faults.Controller
	stop    func()
	ended   context.Context // its cause is the job's error
}

func newWorld(t *testing.T, views []view) *world {
	dsn := pgtest.StartLogical(t, "timezone=UTC", "jit=off", "max_connections=60").DSN()
	w := &world{T: t, views: views, dsn: dsn, dir: t.TempDir(), db: must.Get(sql.Open("pgx", dsn))}
	t.Cleanup(func() { _ = w.db.Close() })
	w.load("testdata/views/schema.sql")
	w.load("testdata/views/changes.sql")
	for _, file := range must.Get(filepath.Glob("testdata/views/[0-9]*.sql")) {
		w.load(file)
	}
	w.exec("CREATE PUBLICATION askback FOR TABLE " + published)
	w.exec("CREATE SCHEMA got")
	for _, v := range views {
		w.exec(fmt.Sprintf("CREATE TABLE got.%[1]s (LIKE public.%[1]s)", v.name))
		if len(v.key) > 0 {
			key := strings.Join(v.key, ", ")
			w.exec(fmt.Sprintf("CREATE UNIQUE INDEX ON got.%s (%s) NULLS NOT DISTINCT", v.name, key))
		}
	}
	// The mirror would fail at a result that shows half a transaction.
	w.exec("ALTER TABLE IF EXISTS got.books_balance ADD CHECK (difference = 0)")
	return w
}

// load runs a file. Its view becomes a plain one, which needs no refresh.
func (w *world) load(file string) {
	w.exec(strings.ReplaceAll(string(must.Get(os.ReadFile(file))), "MATERIALIZED VIEW", "VIEW"))
}

func (w *world) exec(statement string) {
	w.Helper()
	if _, err := w.db.Exec(statement); err != nil {
		w.Fatalf("%.200s: %v", statement, err)
	}
}

func (w *world) start() {
	job := stream.New("views")
	s := shopOf(postgres.Follow(job, "shop", postgres.FollowConfig{DSN: func() (string, error) { return w.dsn, nil }}))
	s.job = job
	for _, v := range w.views {
		v.declare(s, postgres.Config{Open: func() (*sql.DB, error) { return sql.Open("pgx", w.dsn) }})
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended, end := context.WithCancelCause(context.Background())
	started := make(chan *faults.Controller, 1)
	go func() {
		control := faults.Control(func(c *faults.Controller) { started <- c })
		_, err := askback.Run(ctx, job, askback.WithDir(w.dir), control)
		end(err)
	}()
	w.ended = ended
	w.stop = func() {
		cancel()
		<-ended.Done()
	}
	w.Cleanup(w.stop)
	select {
	case w.control = <-started:
	case <-ended.Done():
		w.Fatal(context.Cause(ended))
	}
}

// changeAndKill commits 200 transactions, and kills tasks while the job is busy with them.
func (w *world) changeAndKill(r *rand.Rand) {
	operators := w.control.Plan().Operators
	killed := 0
	for range 20 {
		w.exec(fmt.Sprintf("CALL changes(%d, 10)", r.Int32()))
		for range 2 {
			tasks := operators[r.IntN(len(operators))].Tasks
			if w.control.Kill(tasks[r.IntN(len(tasks))].Alias) {
				killed++
			}
		}
	}
	if killed == 0 {
		w.Fatalf("no task was there to kill: %v", context.Cause(w.ended))
	}
}

// seesWrongRows checks the test itself: each view has rows, and the comparison notices when a mirror lacks one.
func (w *world) seesWrongRows() {
	tx := must.Get(w.db.Begin())
	defer func() { must.Do(w, tx.Rollback()) }()
	for _, v := range w.views {
		_, err := tx.Exec(fmt.Sprintf("DELETE FROM got.%[1]s WHERE ctid = (SELECT min(ctid) FROM got.%[1]s)", v.name))
		must.Do(w, err)
		differences := w.differences(tx, v.name)
		if len(differences) != 1 {
			w.Errorf("without one row, %s differs by %q", v.name, differences)
		}
	}
}

// agrees waits until each mirror has the rows of its view.
func (w *world) agrees(when string) {
	w.Helper()
	began := time.Now()
	var differences []string
	suite.Eventually(200*time.Millisecond, func() bool {
		differences = nil
		for _, v := range w.views {
			differences = append(differences, w.differences(w.db, v.name)...)
		}
		return len(differences) == 0 || w.ended.Err() != nil
	})
	if w.ended.Err() != nil {
		w.Fatalf("%s the job has ended: %v", when, context.Cause(w.ended))
	}
	if len(differences) > 0 {
		w.Fatalf("%s:\n%s", when, strings.Join(differences, "\n"))
	}
	w.Logf("equal %s, in %v", when, time.Since(began).Round(time.Millisecond))
}

// A querier is a database or a transaction.
type querier interface {
	Query(string, ...any) (*sql.Rows, error)
}

// differences returns some rows in which a mirror differs from its view. It compares texts, so scales count too.
func (w *world) differences(in querier, name string) (lines []string) {
	rows, err := in.Query(fmt.Sprintf(`
		WITH want AS (SELECT ROW(%[2]s)::text AS r FROM public.%[1]s),
			got AS (SELECT ROW(%[2]s)::text AS r FROM got.%[1]s)
		(SELECT '%[1]s lacks ' || r FROM (TABLE want EXCEPT ALL TABLE got) d ORDER BY 1 LIMIT 3) UNION ALL
		(SELECT '%[1]s has   ' || r FROM (TABLE got EXCEPT ALL TABLE want) d ORDER BY 1 LIMIT 3)`,
		name, w.columns(name)))
	must.Do(w, err)
	defer rows.Close()
	for rows.Next() {
		var line string
		must.Do(w, rows.Scan(&line))
		lines = append(lines, line)
	}
	must.Do(w, rows.Err())
	return lines
}

// columns lists those of a view. It writes intervals in days, since 24 hours and 1 day are equal and have two texts.
func (w *world) columns(name string) (list string) {
	must.Do(w, w.db.QueryRow(`
		SELECT string_agg(format(CASE data_type WHEN 'interval' THEN 'justify_hours(%I)' ELSE '%I' END, column_name),
			', ' ORDER BY ordinal_position)
		FROM information_schema.columns WHERE table_schema = 'public' AND table_name = $1`, name).Scan(&list))
	return list
}
