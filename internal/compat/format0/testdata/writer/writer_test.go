// Package writer writes the fixtures of format 0. It compiles only in commit 3665355: see ../write.sh.
// It is a test since the PostgreSQL of that commit's tests needs one.
package writer

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"database/sql"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/sqlsink/pgtest"
	"github.com/askback/askback/channel/natschan/embed"
	"github.com/askback/askback/journal"
	"github.com/askback/askback/recovery"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// A fixture's name is its topology and its strategy.
var fixtures = []string{
	"words-backtrack", "words-barrier", "words-ack", "numbers-acker", "copied-backtrack", "table-backtrack", "table-barrier",
}

func TestMain(m *testing.M) {
	if name := os.Getenv("FIXTURE"); name != "" {
		run(name, os.Getenv("DSN"))
	}
	m.Run()
}

func TestWrite(t *testing.T) {
	for _, name := range fixtures {
		t.Run(name, func(t *testing.T) {
			cmd := exec.Command(get(os.Executable()))
			cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "FIXTURE="+name)
			var db *sql.DB
			if strings.HasPrefix(name, "table") {
				dsn := pgtest.Start(t).DSN()
				db, cmd.Env = get(sql.Open("pgx", dsn)), append(cmd.Env, "DSN="+dsn)
				defer db.Close()
				for db.Ping() != nil { // the server is starting up
					time.Sleep(50 * time.Millisecond)
				}
				get(db.Exec("CREATE TABLE numbers (n bigint)"))
			}
			if out, err := cmd.CombinedOutput(); fmt.Sprint(err) != "signal: killed" {
				t.Fatalf("%v\n%s", err, out)
			}
			if db != nil {
				do(os.WriteFile(filepath.Join(cmd.Dir, "tables.sql"), dump(db), 0o666))
			}
			var packed bytes.Buffer
			w := zip.NewWriter(&packed)
			do(w.AddFS(os.DirFS(cmd.Dir)))
			do(w.Close())
			do(os.WriteFile(filepath.Join(os.Getenv("FIXTURES"), name+".zip"), packed.Bytes(), 0o666))
		})
	}
}

// limit is how far the spouts go, in percent of their input.
var limit atomic.Int64

func halting(s spout.Source) spout.Source {
	return spout.Gate(s, func(s spout.Spout, _ int) bool {
		done, total := s.(spout.Progresser).Progress()
		if total == 0 { // an endless stream counts messages
			total = size / 10
		}
		return done*100 >= total*limit.Load()
	})
}

// run runs a topology in steps, and kills its process. The first two steps are in snapshots, the
// second one as an increment. The third one is only in determinants and in the sinks' output.
func run(name, dsn string) {
	kind, strategy, _ := strings.Cut(name, "-")
	do(os.Mkdir("out", 0o777))
	options := []askback.Option{
		askback.WithStrategy(strategy), askback.WithSettings(recovery.Config{SnapshotEvery: 1000, AckWindow: 256}),
	}
	var b *topology.Builder
	switch kind {
	case "words":
		writeInput()
		b = words()
	case "numbers":
		b = numbers(bolt.Func(appendNumber))
	case "table":
		b = numbers(table(dsn, strategy == "barrier"))
	}
	if kind == "copied" {
		s := get(embed.Start(embed.Options{Dir: "store", Listen: "127.0.0.1:0"}))
		b, options = copied(push(s.URL())), append(options, askback.WithServer(s.URL()), askback.WithKeep())
	} else {
		options = append(options, askback.WithDir("store"))
	}
	go func() {
		for _, percent := range []int64{10, 30} {
			limit.Store(percent)
			time.Sleep(5300 * time.Millisecond)
		}
		limit.Store(50)
		time.Sleep(200 * time.Millisecond)
		do(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}()
	_, err := askback.Run(context.Background(), b, options...)
	panic(fmt.Sprint("the run has ended before the kill: ", err))
}

func writeInput() {
	var text, packed bytes.Buffer
	for n := range size {
		fmt.Fprintln(&text, line(n))
	}
	w := gzip.NewWriter(&packed)
	get(w.Write(text.Bytes()))
	do(w.Close())
	do(os.Mkdir("in", 0o777))
	do(os.WriteFile("in/a.txt", text.Bytes(), 0o666))
	do(os.WriteFile("in/b.txt.gz", packed.Bytes(), 0o666))
}

// push fills a journal with the numbers below size, and makes the stream for their copy. Neither
// expires while the fixture is in use.
func push(url string) *nats.Conn {
	const long = 100 * 365 * 24 * time.Hour
	ctx, nc := context.Background(), get(nats.Connect(url))
	get(get(jetstream.New(nc)).CreateStream(ctx, jetstream.StreamConfig{Name: "copy", Duplicates: long}))
	j := get(journal.Open(ctx, nc, journal.Options{Stream: "pushed", MaxAge: long, Window: long, MaxBytes: 1 << 20}))
	for first := 0; first < size; first += 10 {
		var body bytes.Buffer
		for n := range 10 {
			fmt.Fprintln(&body, first+n)
		}
		request, answer := httptest.NewRequest("POST", "/", &body), httptest.NewRecorder()
		request.Header.Set("Idempotency-Key", fmt.Sprint("from-", first))
		if j.Handler().ServeHTTP(answer, request); answer.Code != 200 {
			panic(answer.Body.String())
		}
	}
	return nc
}

// dump returns statements that make all tables again, with their primary keys and rows.
func dump(db *sql.DB) (text []byte) {
	rows := get(db.Query(`SELECT relname, format('CREATE TABLE %I (%s%s)', relname,
		(SELECT string_agg(format('%I %s%s', attname, format_type(atttypid, atttypmod), CASE WHEN attnotnull THEN ' NOT NULL' END), ', ' ORDER BY attnum)
			FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0),
		(SELECT ', ' || pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'))
		FROM pg_class c WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace`))
	for rows.Next() {
		var name, create, content string
		do(rows.Scan(&name, &create))
		do(db.QueryRow("SELECT quote_literal(coalesce(json_agg(t), '[]')) FROM " + name + " t").Scan(&content))
		text = fmt.Appendf(text, "%s;\nINSERT INTO %s SELECT * FROM json_populate_recordset(null::%[2]s, %s);\n", create, name, content)
	}
	do(rows.Err())
	return text
}

func do(err error) {
	if err != nil {
		panic(err)
	}
}

func get[V any](v V, err error) V {
	do(err)
	return v
}
