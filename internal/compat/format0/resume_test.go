package format0

import (
	"archive/zip"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/nats-io/nats.go"
	js "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

func TestWords(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier, strategy.Ack} {
		for _, again := range []bool{false, true} {
			t.Run(fmt.Sprintf("%v/stopped again %v", s, again), func(t *testing.T) {
				unpack(t, "words-"+s.String())
				if again {
					stopAgain(t, s)
				}
				resume(t, words(unhalted), s)
				want, seen := map[string]int{}, map[string]int{}
				add := func(text string) {
					if text == "bad" {
						want["91a3626164"]++ // the tuple in msgpack
						return
					}
					for word := range strings.FieldsSeq(text) {
						seen[word]++
						want[fmt.Sprintf("%s\t%d", word, seen[word])]++
					}
				}
				for n := range size {
					for _, text := range []string{line(n), line(n), line(n), line(n % (size / 3))} {
						add(text)
					}
				}
				compare(t, output(), want, s.Guarantee() == strategy.ExactlyOnce)
			})
		}
	}
}

// stopAgain runs until the sink has committed a part, and stops with input left. The log then has
// snapshots of both formats.
func stopAgain(t *testing.T, s strategy.Strategy) {
	parts := func() int { return len(must.Get(filepath.Glob("out/counts.0*"))) }
	before := parts()
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	b := words(func(source spout.Source) spout.Source {
		return spout.Gate(source, func(s spout.Spout, _ int) bool {
			done, total := s.(spout.Progresser).Progress()
			return done*10 >= total*8
		})
	})
	_, err := askback.Run(ctx, b, askback.WithDir("store"), askback.WithStrategy(s), askback.WithAckWindow(256),
		askback.WithSnapshotEvery(20*time.Millisecond), askback.OnProgress(func(askback.Progress) {
			if parts() > before {
				stop()
			}
		}))
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("the run was to be stopped half-way: %v", err)
	}
}

func TestAcker(t *testing.T) {
	unpack(t, "numbers-acker")
	resume(t, numbers(bolt.Func(appendNumber)), strategy.Acker)
	compare(t, output(), eachNumber(), false)
}

func TestJournalToStream(t *testing.T) {
	unpack(t, "copied-backtrack")
	server := must.Get(embed.Start(embed.Options{Dir: "store", Listen: "127.0.0.1:0"}))
	defer func() { must.Do(t, server.Stop()) }()
	nc := must.Get(nats.Connect(server.URL()))
	defer nc.Close()
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	r, err := askback.Run(ctx, copied(nc), askback.WithServer(server.URL()), askback.WithKeep(),
		askback.WithSnapshotEvery(20*time.Millisecond), askback.OnProgress(func(p askback.Progress) {
			if p.Done == size/10 && published(t, nc).CachedInfo().State.Msgs >= size {
				stop()
			}
		}))
	if !errors.Is(err, context.Canceled) || r.Tasks[0].ResumedAt == 0 {
		t.Fatalf("want a resumed run that copies all: %v, %+v", err, r)
	}
	got, copies := map[string]int{}, published(t, nc)
	for seq := range copies.CachedInfo().State.LastSeq {
		got[string(must.Get(copies.GetMsg(t.Context(), seq+1)).Data)]++
	}
	compare(t, got, eachNumber(), true)
}

func published(t *testing.T, nc *nats.Conn) js.Stream {
	return must.Get(must.Get(js.New(nc, js.WithDefaultTimeout(patience))).Stream(t.Context(), "copy"))
}

func TestTables(t *testing.T) {
	suite.System(t)
	dsn := pgtest.Start(t).DSN()
	db := must.Get(sql.Open("pgx", dsn))
	defer db.Close()
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		t.Run(s.String(), func(t *testing.T) {
			unpack(t, "table-"+s.String())
			must.Get(db.Exec("DROP SCHEMA public CASCADE; CREATE SCHEMA public; " + string(must.Get(os.ReadFile("tables.sql")))))
			b := numbers(table(dsn, s == strategy.Barrier))
			must.Get(db.Exec("COMMENT ON TABLE askback_positions IS 'askback.format=1000'"))
			if _, err := askback.Run(t.Context(), b, askback.WithDir("store"), askback.WithStrategy(s)); !errors.Is(err, askback.ErrNewerFormat) {
				t.Fatalf("a table of a newer format: %v", err)
			}
			must.Get(db.Exec("COMMENT ON TABLE askback_positions IS NULL"))
			resume(t, b, s)
			var all, distinct int
			must.Do(t, db.QueryRow("SELECT count(*), count(DISTINCT n) FROM numbers").Scan(&all, &distinct))
			if all != size || distinct != size {
				t.Errorf("%d rows with %d numbers, want %d", all, distinct, size)
			}
		})
	}
}

func TestOtherTopologyIsRefused(t *testing.T) {
	unpack(t, "words-backtrack")
	for name, tasks := range map[string]int{"fewer tasks": 1, "more tasks": 3} {
		_, err := askback.Run(t.Context(), words(unhalted).Override(map[string]int{"count": tasks}), askback.WithDir("store"))
		if !errors.Is(err, askback.ErrOtherPlan) {
			t.Errorf("%s: %v", name, err)
		}
	}
	_, err := askback.Run(t.Context(), words(unhalted), askback.WithDir("store"), askback.WithStrategy(strategy.Ack))
	if !errors.Is(err, askback.ErrOtherPlan) {
		t.Errorf("another strategy: %v", err)
	}
	for _, task := range resume(t, words(unhalted), strategy.Backtrack).Tasks {
		if task.Incarnation != 3 { // 2 has drained the log under its own rules
			t.Errorf("%v has incarnation %d: a refused run wrote to the log", task.Alias, task.Incarnation)
		}
	}
}

const patience = 2 * time.Minute

func unhalted(s spout.Source) spout.Source { return s }

// unpack makes a copy of a fixture the working directory: positions hold the paths of input files.
func unpack(t *testing.T, name string) {
	packed := must.Get(zip.OpenReader(filepath.Join("testdata", name+".zip")))
	defer packed.Close()
	t.Chdir(t.TempDir())
	must.Do(t, os.CopyFS(".", packed))
}

// resume runs to the end, and checks that each spout went on from the middle of its input.
func resume(t *testing.T, b *topology.Builder, s strategy.Strategy) *askback.Report {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), patience)
	defer stop()
	r, err := askback.Run(ctx, b, askback.WithDir("store"), askback.WithStrategy(s), askback.WithAckWindow(256))
	must.Do(t, err)
	for _, task := range r.Tasks {
		if task.Total > 0 && task.ResumedAt == 0 {
			t.Errorf("%v began anew", task.Alias)
		}
	}
	return r
}

// output counts the lines of all files in out.
func output() map[string]int {
	lines := map[string]int{}
	for _, name := range must.Get(filepath.Glob("out/*")) {
		for text := range strings.Lines(string(must.Get(os.ReadFile(name)))) {
			lines[strings.TrimSuffix(text, "\n")]++
		}
	}
	return lines
}

func eachNumber() map[string]int {
	all := map[string]int{}
	for n := range size {
		all[fmt.Sprint(n)] = 1
	}
	return all
}

func compare(t *testing.T, got, want map[string]int, exactly bool) {
	t.Helper()
	for text, n := range want {
		if got[text] < n || exactly && got[text] > n {
			t.Fatalf("%q is there %d times, want %d", text, got[text], n)
		}
	}
	if exactly && len(got) != len(want) {
		t.Fatalf("%d different lines, want %d", len(got), len(want))
	}
}
