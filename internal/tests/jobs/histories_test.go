package jobs

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

var (
	firstHistory = flag.Int("history", 1, "the seed of the first history")
	historyCount = flag.Int("histories", nightly.Seeds(16, 200), "how many histories run")
)

const length = 24 // events of a history

func TestHistories(t *testing.T) {
	suite.System(t)
	t.Parallel()
	shared := startServers(t)
	for seed := *firstHistory; seed < *firstHistory+*historyCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			newHistory(t, shared, seed).run()
		})
	}
}

// servers hold a database for each history.
type servers struct{ source, target *pgtest.Server }

func startServers(t *testing.T) servers {
	settings := []string{"max_connections=400", "max_wal_senders=50", "max_replication_slots=50", "autovacuum=off"}
	return servers{pgtest.StartNewest(t, settings...), pgtest.StartLogical(t, settings...)}
}

// A tableHistory is the two databases and the job of one seed. No choice of an event depends on timing.
type tableHistory struct {
	*testing.T
	r    *rand.Rand
	name string // of the job and its databases
	dir  string
	said said
	log  *slog.Logger

	source, target       *sql.DB
	sourceDSN, targetDSN string
	primary, standby     *pgtest.Server // nil without a promotion to come

	job      *historyJob // nil while it is stopped
	versions []version   // the last has run last
	declares bool        // the program has WithVersion, so a restart keeps its derived tables

	badRows   bool            // the source may have some
	refuses   bool            // the target has a constraint that the query violates
	hasBackup bool            // of the target
	marked    map[string]bool // see checkMarks
	serial    int             // see next
}

func newHistory(t *testing.T, shared servers, seed int) *tableHistory {
	h := &tableHistory{T: t, name: fmt.Sprint("h", seed), dir: t.TempDir(), marked: map[string]bool{}}
	h.r = rand.New(rand.NewPCG(uint64(seed), 0))
	h.log = slog.New(slog.NewTextHandler(&h.said, nil))
	h.declares = seed%3 == 0
	if seed%2 == 0 {
		h.startPair()
	} else {
		h.sourceDSN = h.createDatabase(shared.source)
		h.source = h.open(h.sourceDSN)
	}
	h.targetDSN = h.createDatabase(shared.target)
	h.target = h.open(h.targetDSN)
	t.Cleanup(func() {
		if t.Failed() || testing.Verbose() && *historyCount == 1 {
			t.Logf("repeat it with -run TestHistories$ -history %d -histories 1\n%s", seed, &h.said)
		}
	})
	h.exec(h.source, sourceSchema, anchors)
	h.exec(h.target, targetSchema)
	h.refill()
	return h
}

func (h *tableHistory) run() {
	v := basic
	for range h.r.IntN(4) {
		v = v.changed(h.r)
	}
	h.deploy(v)
	h.settle()
	promotion := h.r.IntN(length)
	for i := range length {
		if i == promotion && h.standby != nil {
			h.promote()
		}
		h.happen()
		h.pace()
	}
	h.correctRows()
	h.dropConstraint()
	h.resume()
	h.settle()
	h.drain()
	h.must(h.differences())
}

// pace lets the job get anywhere from no further to the end of its work.
func (h *tableHistory) pace() {
	for range h.r.IntN(3) {
		h.write()
	}
	switch n := h.r.IntN(6); {
	case h.job == nil || n < 2:
	case n < 5 || h.badRows || h.refuses:
		h.awaitRead()
	default:
		h.settle()
	}
}

// createDatabase returns the connection string of a new one. It is dropped with its slots.
func (h *tableHistory) createDatabase(pg *pgtest.Server) string {
	admin := h.open(pg.DSN())
	h.exec(admin, "CREATE DATABASE "+h.name+" STRATEGY file_copy")
	h.Cleanup(func() {
		suite.Eventually(20*time.Millisecond, func() bool {
			_, err := admin.Exec("DROP DATABASE " + h.name + " (FORCE)")
			return err == nil // not while a slot is in use
		})
	})
	return pg.DSN() + " dbname=" + h.name
}

func (h *tableHistory) open(dsn string) *sql.DB {
	db := must.Get(sql.Open("pgx", dsn+" application_name=test default_query_exec_mode=simple_protocol"))
	h.Cleanup(func() { _ = db.Close() })
	return db
}

// exec runs each text as a transaction. A migration can meet the job in a deadlock, and then tries again.
func (h *tableHistory) exec(db *sql.DB, texts ...string) {
	h.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, text := range texts {
		_, err := db.ExecContext(ctx, text)
		for err != nil && strings.Contains(err.Error(), "deadlock detected") {
			_, err = db.ExecContext(ctx, text)
		}
		if err != nil {
			h.Fatalf("%.300s: %v", text, err)
		}
	}
}

// ask returns the one value of a query, or its error.
func ask(db *sql.DB, query string) string {
	var answer sql.NullString
	if err := db.QueryRow(query).Scan(&answer); err != nil {
		return err.Error()
	}
	return answer.String
}

// until waits for a function to return "", which is otherwise what is missing.
func (h *tableHistory) until(missing func() string) {
	h.Helper()
	var last string
	pause := 5 * time.Millisecond
	suite.Eventually(0, func() bool {
		h.checkJob()
		last = missing()
		if last != "" {
			time.Sleep(pause)
			pause = min(2*pause, 200*time.Millisecond)
		}
		return last == ""
	})
	h.must(last)
}

// untilTrue waits for a query.
func (h *tableHistory) untilTrue(db *sql.DB, query string) {
	h.Helper()
	h.until(func() string { return unless(db, query) })
}

// unless returns "" if a query is true.
func unless(db *sql.DB, query string) string {
	answer := ask(db, query)
	if answer == "true" {
		return ""
	}
	return query + ": " + answer
}

func (h *tableHistory) must(missing string) {
	h.Helper()
	if missing != "" {
		h.Fatal(missing)
	}
}

// next returns a number that the history has not used.
func (h *tableHistory) next() int {
	h.serial++
	return h.serial
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// tell notes an event among the lines of the job's log.
func (h *tableHistory) tell(format string, args ...any) {
	h.log.Info("EVENT " + fmt.Sprintf(format, args...))
}

// said is that log.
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
