package postgres_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A world is a server, and the directory of a job that follows it.
type world struct {
	*testing.T
	pg     *pgtest.Server
	db     *sql.DB
	config postgres.FollowConfig
	dir    string
	said   said
	// problems has the texts of the jobs' problems. Unlike the log, they quote keys.
	problems said
}

func newWorld(t *testing.T, schema string, settings ...string) *world {
	t.Parallel()
	return worldOf(t, pgtest.StartLogical(t, settings...), schema)
}

func worldOf(t *testing.T, pg *pgtest.Server, schema string) *world {
	w := &world{T: t, pg: pg, dir: t.TempDir(), db: must.Get(sql.Open("pgx", pg.DSN()))}
	w.config.DSN = func() (string, error) { return pg.DSN(), nil }
	t.Cleanup(func() { _ = w.db.Close() })
	w.exec(schema)
	return w
}

func (w *world) exec(statements ...string) {
	w.Helper()
	for _, s := range statements {
		if _, err := w.db.Exec(s); err != nil {
			w.Fatalf("%.200s: %v", s, err)
		}
	}
}

// ask returns the one value of a query, or its error.
func (w *world) ask(query string) string {
	var answer sql.NullString
	if err := w.db.QueryRow(query).Scan(&answer); err != nil {
		return err.Error()
	}
	return answer.String
}

// said is the log of the jobs.
type said struct {
	sync.Mutex
	text strings.Builder
}

func (s *said) Write(b []byte) (int, error) {
	s.Lock()
	defer s.Unlock()
	return s.text.Write(b)
}

func (s *said) String() string {
	s.Lock()
	defer s.Unlock()
	return s.text.String()
}

// A job is a run beside the test.
type job struct {
	cancel func() // kills it, and does not wait
	*world
	drain func()
	kill  func()
	done  chan struct{}
	err   error
}

func (w *world) start(declare func(*postgres.Database), options ...askback.Option) *job {
	return w.startAll(func(_ *stream.Topology, db *postgres.Database) { declare(db) }, options...)
}

func (w *world) startAll(declare func(*stream.Topology, *postgres.Database), options ...askback.Option) *job {
	top, drain := stream.New("job"), make(chan struct{})
	declare(top, postgres.Follow(top, "db", w.config))
	ctx, cancel := context.WithCancel(context.Background())
	j := &job{world: w, drain: sync.OnceFunc(func() { close(drain) }), done: make(chan struct{})}
	j.cancel, j.kill = cancel, func() { cancel(); <-j.done }
	options = append(options, askback.WithDrain(drain, time.Minute), askback.WithSnapshotEvery(200*time.Millisecond),
		askback.WithLogger(slog.New(slog.NewTextHandler(&w.said, &slog.HandlerOptions{Level: slog.LevelWarn}))))
	note := askback.OnProgress(func(p askback.Progress) {
		for _, problem := range p.Problems() {
			if !strings.Contains(w.problems.String(), problem.Text) {
				fmt.Fprintln(&w.problems, problem.Text)
			}
		}
	})
	options = append([]askback.Option{note}, options...)
	if w.dir != "" {
		options = append(options, askback.WithDir(w.dir))
	}
	go func() {
		defer close(j.done)
		_, j.err = askback.Run(ctx, top, options...)
	}()
	w.Cleanup(j.kill)
	return j
}

// until waits for a function to return "", which is otherwise what is missing.
func (j *job) until(missing func() string) {
	j.Helper()
	for deadline := time.Now().Add(time.Minute); missing() != ""; {
		select {
		case <-j.done:
			j.Fatalf("the job has ended with %v, and %.1000s", j.err, missing())
		case <-time.After(10 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			j.Fatalf("%.1000s\n%.3000s", missing(), &j.said)
		}
	}
}

func differs(got, want string) string {
	if got == want {
		return ""
	}
	return fmt.Sprintf("got %.400q, want %.400q", got, want)
}

func (j *job) answers(query, want string) {
	j.Helper()
	j.until(func() string { return differs(j.ask(query), want) })
}

// shows waits for a view to have the rows of a query with one column.
func (j *job) shows(v *view, query string) {
	j.Helper()
	want := j.ask(`SELECT string_agg(r, ';' ORDER BY r COLLATE "C") FROM (` + query + `) q (r)`)
	j.until(func() string { return differs(v.String(), want) })
}

func (j *job) stop() {
	j.Helper()
	j.drain()
	if <-j.done; j.err != nil {
		j.Fatal(j.err)
	}
}

// fails waits for the end of the job, and returns its error, which has some texts.
func (j *job) fails(with ...string) string {
	j.Helper()
	select {
	case <-j.done:
	case <-time.After(time.Minute):
		j.Fatalf("the job goes on, want a failure with %q\n%.3000s", with, &j.said)
	}
	for _, text := range with {
		if !strings.Contains(fmt.Sprint(failure.Reveal(j.err)), text) {
			j.Fatalf("the job has ended with: %v\nwant %q", j.err, text)
		}
	}
	return j.err.Error()
}

// A view is a table after its last round, with each row as text. It takes a round only once, also if a restored sink repeats it.
type view struct {
	mu      sync.Mutex
	rows    map[string]int64
	open    map[string]int64
	closed  time.Time
	history []string // the table after each round, while it is small
	shown   string   // the result of text, or "" if a round has closed since
}

func newView() *view { return &view{rows: map[string]int64{}, open: map[string]int64{}} }

func (v *view) String() string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.text()
}

// text sorts the table at most once a round. Tests poll it with the lock held, which would starve the sink otherwise.
func (v *view) text() string {
	if v.shown != "" {
		return v.shown
	}
	var all []string
	for _, row := range slices.Sorted(maps.Keys(v.rows)) {
		all = append(all, row+strings.Repeat(" again", int(max(v.rows[row]-1, 1-v.rows[row]))))
	}
	v.shown = strings.Join(all, ";")
	return v.shown
}

func (v *view) rounds() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.history)
}

func (v *view) take(row string, n int64, at time.Time, last bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !at.After(v.closed) {
		return
	}
	if v.open[fmt.Sprint(n > 0, "|", row)] = n; !last {
		return
	}
	for change, n := range v.open {
		_, row, _ := strings.Cut(change, "|")
		if v.rows[row] += n; v.rows[row] == 0 {
			delete(v.rows, row)
		}
	}
	v.shown = ""
	if v.closed, v.open = at, map[string]int64{}; len(v.rows) < 20 {
		v.history = append(v.history, v.text())
	}
}

type each[T any] func(T)

func (f each[T]) New() stream.Writer[T] { return f }

func (f each[T]) Write(_ context.Context, v T) error {
	f(v)
	return nil
}

func watch[T any](v *view, name string, t table.Table[T], text func(T) string) {
	stream.To(table.Changes(t, name).Global(), name+"-out", each[table.Change[T]](func(c table.Change[T]) { v.take(text(c.Row), c.N, c.At, c.Last) }))
}

// plain returns the fields of a row, separated by spaces.
func plain[T any](row T) string { return strings.Trim(fmt.Sprint(row), "{}") }

func asJSON[T any](row T) string { return string(must.Get(json.Marshal(row))) }

// into declares a job that shows table t in a view.
func into[T any](v *view) func(*postgres.Database) {
	return func(db *postgres.Database) { watch(v, "view", postgres.Table[T](db, "t"), plain) }
}

type pair struct{ ID, N int64 }

const (
	pairs     = "CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL); INSERT INTO t VALUES (1, 10), (2, 20);"
	publish   = "CREATE PUBLICATION askback FOR TABLE t WITH (publish_via_partition_root = true);"
	pairsText = "SELECT concat(id, ' ', n) FROM t"
	slotName  = "askback_job_db"
)
