package postgres_test

import (
	"context"
	"crypto/md5"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

type account struct {
	ID, Bank, Cents int64
	Note            string
}

type bank struct{ ID, Cents int64 }

// large is an expression for a text that PostgreSQL stores out of line.
const large = "repeat(md5(random()::text), 100)"

// busy runs a function again and again until the returned one is called.
func busy(t *testing.T, f func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			f()
		}
	})
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func seeded(t *testing.T) *rand.Rand {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// killer returns a function that kills a task of a job: mostly the source.
func killer(r *rand.Rand, control chan *faults.Controller) func() {
	c := <-control
	return func() {
		ops := c.Plan().Operators
		op := ops[max(0, r.IntN(2*len(ops))-len(ops))]
		c.Kill(op.Tasks[r.IntN(len(op.Tasks))].Alias)
	}
}

// Money moves between accounts and banks, accounts change their keys and are replaced, and some have large notes.
func TestFollowTotalIsConstantUnderKills(t *testing.T) {
	suite.System(t)
	w := newWorld(t, `CREATE TABLE accounts (id bigint PRIMARY KEY, bank int NOT NULL, cents bigint NOT NULL, note text NOT NULL);
		ALTER TABLE accounts ALTER note SET STORAGE EXTERNAL;
		CREATE TABLE banks (id int PRIMARY KEY, cents bigint NOT NULL);
		INSERT INTO banks SELECT i, 0 FROM generate_series(0, 4) i;
		INSERT INTO accounts SELECT i, i % 5, 100, CASE WHEN i % 100 = 0 THEN `+large+` ELSE '' END FROM generate_series(0, 29999) i;
		CREATE PUBLICATION askback FOR TABLE accounts, banks`, "synchronous_commit=off")
	r, total, rows := seeded(t), newView(), newView()
	for range 2 {
		r := seeded(t)
		defer busy(t, func() {
			id, other, cents := r.IntN(300)*100, r.IntN(30000), r.IntN(50)
			statement := fmt.Sprintf("WITH a AS (UPDATE accounts SET cents = cents - %d WHERE abs(id) = %d AND id IN (%[2]d, -%[2]d) RETURNING 1) "+
				"UPDATE banks SET cents = cents + %[1]d * (SELECT count(*) FROM a) WHERE id = %[3]d", cents, []int{id, other}[r.IntN(2)], r.IntN(5))
			switch r.IntN(40) {
			case 0:
				statement = fmt.Sprintf("UPDATE accounts SET id = -id WHERE id IN (%d, -%[1]d)", id)
			case 1, 2:
				statement = fmt.Sprintf("WITH a AS (DELETE FROM accounts WHERE id IN (%d, -%[1]d) RETURNING *) INSERT INTO accounts SELECT -id, bank, cents, %s FROM a", id, large)
			case 3:
				statement = fmt.Sprintf("UPDATE accounts SET bank = (bank + 1) %% 5 WHERE id BETWEEN %d AND %[1]d + 300", other)
			}
			_, _ = w.db.Exec(statement) // the server may be down
			time.Sleep(2 * time.Millisecond)
		})()
	}
	control := make(chan *faults.Controller, 1)
	declare := func(db *postgres.Database) {
		accounts, banks := postgres.Table[account](db, "accounts").Parallel(2), postgres.Table[bank](db, "banks")
		held := table.Group(accounts, "held", func(a account) int64 { return a.Bank }, table.Sum(func(a account) int64 { return a.Cents }))
		type both = table.Pair[stream.Entry[int64, int64], bank]
		joined := table.Join(held, banks, func(e stream.Entry[int64, int64]) int64 { return e.Key }, func(b bank) int64 { return b.ID }).Inner("both")
		watch(total, "total", table.Group(joined, "sum", func(both) bool { return true }, table.Sum(func(p both) int64 { return p.Left.Value + p.Right.Cents })), plain)
		watch(rows, "rows", accounts, func(a account) string {
			return fmt.Sprintf("%d %d %d %x", a.ID, a.Bank, a.Cents, md5.Sum([]byte(a.Note)))
		})
	}
	j := w.start(declare, faults.Control(func(c *faults.Controller) { control <- c }))
	kill := killer(r, control)
	for i := range 16 {
		time.Sleep(time.Duration(r.IntN(400)) * time.Millisecond)
		if kill(); i%6 == 3 {
			w.pg.Kill()
			w.pg.Again()
		}
	}
	j.kill()
	j = w.start(declare)
	rounds := func() time.Time { rows.mu.Lock(); defer rows.mu.Unlock(); return rows.closed }
	for range 20 {
		was := rounds()
		j.until(func() string { return differs(fmt.Sprint(rounds().After(was)), "true") })
	}
	j.stop()
	j = w.start(declare)
	tx, err := w.db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback() }()
	if _, err := tx.Exec("LOCK accounts IN SHARE MODE"); err != nil { // the transfers wait
		t.Fatal(err)
	}
	w.exec("SELECT pg_logical_emit_message(true, 'flush', '')")
	j.shows(rows, "SELECT concat_ws(' ', id, bank, cents, md5(note)) FROM accounts")
	if got := total.rounds(); len(got) != 1 || got[0] != "true 3000000" {
		t.Errorf("the totals are %.300q, want only 3000000", got)
	}
}

// The sink writes each value once, so its table shows what the source has lost or repeated.
func TestFollowChangesComeOnceUnderKills(t *testing.T) {
	suite.System(t)
	w := newestWorld(t, `CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL); INSERT INTO t SELECT i, 0 FROM generate_series(1, 10000) i;
		CREATE TABLE got (place serial, op text, id int, n int);`+publish)
	type got struct {
		Op    string
		ID, N int64
	}
	r, control := seeded(t), make(chan *faults.Controller, 1)
	j := w.start(func(db *postgres.Database) {
		rows := stream.Map(postgres.Changes[pair](db, "t"), "rows", func(c postgres.Change[pair]) got { return got{c.Op.String(), c.New.ID, c.New.N} })
		stream.To(rows.Global(), "out", postgres.Sink[got](postgres.Config{Table: "got", Open: func() (*sql.DB, error) { return sql.Open("pgx", w.pg.DSN()) }}))
	}, faults.Control(func(c *faults.Controller) { control <- c }))
	kill := killer(r, control)
	for range 6 {
		time.Sleep(time.Duration(r.IntN(100)) * time.Millisecond)
		kill()
	}
	j.answers("SELECT concat_ws(' ', count(*), count(DISTINCT id)) FROM got", "10001 10001")
	for range 6 {
		w.exec("UPDATE t SET n = n + 1 WHERE id <= 5000")
		time.Sleep(time.Duration(r.IntN(100)) * time.Millisecond)
		kill()
	}
	w.exec("TRUNCATE t")
	j.answers("SELECT count(*) FROM got WHERE op = 'truncate'", "2")
	j.answers(`SELECT concat_ws(' ', count(*), count(DISTINCT (id, n)), bool_and(n >= before)) FROM
		(SELECT *, lag(n) OVER (ORDER BY place) AS before FROM got WHERE op = 'update') q`, "30000 30000 t")
}
