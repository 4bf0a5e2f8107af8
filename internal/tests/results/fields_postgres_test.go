package results

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	tables "github.com/askback/askback/table"
)

// postgresConnectors declare the steps for a type of rows.
type postgresConnectors struct {
	sink   func(top *stream.Topology, c postgres.Config, rows []sample[any])
	source func(db *postgres.Database, table string, take func(row any))
}

func connectorsOf[T any]() postgresConnectors {
	sink := func(top *stream.Topology, c postgres.Config, rows []sample[any]) {
		indexes := stream.From(top, c.Table+"-in", stream.Generate(int64(len(rows)), func(i int64) int64 { return i }))
		values := stream.Map(indexes, c.Table+"-rows", func(i int64) T { return rows[i].value.(T) })
		stream.To(values, c.Table, postgres.Sink[T](c))
	}
	source := func(db *postgres.Database, table string, take func(any)) {
		stream.ForEach(postgres.Changes[T](db, table), table, func(_ context.Context, c postgres.Change[T]) error {
			if c.Op == postgres.Copy {
				take(c.New)
			}
			return nil
		})
	}
	return postgresConnectors{sink, source}
}

// A server is PostgreSQL, and the warnings of the jobs that use it.
type server struct {
	t   *testing.T
	dsn string
	db  *sql.DB

	mu       sync.Mutex
	warnings strings.Builder
}

func newServer(t *testing.T) *server {
	t.Parallel()
	s := &server{t: t, dsn: pgtest.StartLogical(t, "timezone=UTC").DSN()}
	s.db = must.Get(s.open())
	t.Cleanup(func() { _ = s.db.Close() })
	s.exec("CREATE PUBLICATION askback FOR ALL TABLES WITH (publish_via_partition_root = true)")
	return s
}

func (s *server) open() (*sql.DB, error) { return sql.Open("pgx", s.dsn) }

func (s *server) exec(statement string) {
	s.t.Helper()
	_, err := s.db.Exec(statement)
	must.Do(s.t, err)
}

func (s *server) ask(query string) string {
	s.t.Helper()
	var answer sql.NullString
	must.Do(s.t, s.db.QueryRow(query).Scan(&answer))
	return answer.String
}

func (s *server) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if strings.Contains(string(line), "loses") {
		s.warnings.Write(line)
	}
	return len(line), nil
}

func (s *server) follow(top *stream.Topology) *postgres.Database {
	return postgres.Follow(top, "db", postgres.FollowConfig{DSN: func() (string, error) { return s.dsn, nil }})
}

// run runs a job until it ends, or until done, if that is given, reports true.
func (s *server) run(top *stream.Topology, done func() bool) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	defer cancel()
	drain, ended := make(chan struct{}), make(chan error)
	log := slog.New(slog.NewTextHandler(s, &slog.HandlerOptions{Level: slog.LevelWarn}))
	go func() {
		_, err := askback.Run(ctx, top, askback.WithLogger(log), askback.WithDrain(drain, time.Minute))
		ended <- err
	}()
	for {
		select {
		case err := <-ended:
			return err
		case <-time.After(10 * time.Millisecond):
		}
		if done != nil && done() {
			close(drain)
			return <-ended
		}
	}
}

func TestEachTypeInPostgreSQL(t *testing.T) {
	suite.System(t)
	s := newServer(t)
	writing, reading := stream.New("write"), stream.New("read")
	db := s.follow(reading)
	var read sync.Map // each row, by its table and ID
	kept := map[string]entry{}
	for i, e := range fieldsTable() {
		name := fmt.Sprint("t", i)
		s.exec(fmt.Sprintf("CREATE TABLE %s (id int8 PRIMARY KEY, %q %s)", name, e.column, e.sqlType))
		c := postgres.Config{Open: s.open, Table: name}
		if strings.Contains(e.refusing, "PostgreSQL") {
			sink, source := stream.New(name+"-sink"), stream.New(name+"-source")
			e.sink(sink, c, e.rows)
			e.source(s.follow(source), name, func(any) {})
			e.checkRefusal(t, "PostgreSQL", s.run(sink, nil))
			e.checkRefusal(t, "PostgreSQL", s.run(source, nil))
			continue
		}
		kept[name] = e
		e.sink(writing, c, e.rows)
		e.source(db, name, func(row any) { read.Store(fmt.Sprint(name, " ", reflect.ValueOf(row).Field(0)), row) })
	}
	must.Do(t, s.run(writing, nil))
	must.Do(t, s.run(reading, func() bool {
		for name, e := range kept {
			if _, has := read.Load(fmt.Sprint(name, " ", len(e.rows))); !has {
				return false
			}
		}
		return true
	}))
	for name, e := range kept {
		for i, row := range e.rows {
			stored := s.ask(fmt.Sprintf("SELECT coalesce(%q::text, 'NULL') FROM %s WHERE id = %d", e.column, name, i+1))
			got, _ := read.Load(fmt.Sprint(name, " ", i+1))
			if stored != row.stored || !reflect.DeepEqual(got, row.value) {
				t.Errorf("%v: %+v is stored as %s, and read as %+v", &e, row.value, stored, got)
			}
		}
	}
	if s.warnings.Len() > 0 {
		t.Errorf("the jobs warn: %s", &s.warnings)
	}
}

// A mirror finds its columns in any spelling, and a document passes through a table's state with all its digits.
func TestCopyOfTable(t *testing.T) {
	suite.System(t)
	type tagging struct {
		UserIDs string
		TagIDs  []int64
		Payment map[string]any
		Extra   any
	}
	s := newServer(t)
	s.exec(`CREATE TABLE src (user_ids text PRIMARY KEY, tag_ids int[], payment jsonb, extra jsonb);
		CREATE TABLE plural (LIKE src INCLUDING ALL);
		CREATE TABLE released (user_i_ds text PRIMARY KEY, tag_i_ds int[], payment jsonb, extra jsonb);
		INSERT INTO src
		VALUES ('a', '{2}', '{"id": 1790123456789012345, "rate": [0.12345678901234567890, 0.5]}', '1e30')`)
	top := stream.New("copy")
	rows := postgres.Table[tagging](s.follow(top), "src")
	for target, key := range map[string]string{"plural": "user_ids", "released": "user_i_ds"} {
		c := postgres.Config{Open: s.open, Table: target, Key: []string{key}}
		tables.To(rows, target, postgres.Mirror[tagging](c))
	}
	text := func(table string) string { return s.ask("SELECT min(r::text) FROM " + table + " r") }
	must.Do(t, s.run(top, func() bool { return text("plural") != "" && text("released") != "" }))
	for _, target := range []string{"plural", "released"} {
		if text(target) != text("src") {
			t.Errorf("table %s has %s, want %s", target, text(target), text("src"))
		}
	}
}
