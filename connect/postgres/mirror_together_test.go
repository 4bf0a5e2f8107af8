package postgres_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

type (
	client struct {
		ID    int64
		Email string
		Best  *int64 // one of its orders
	}
	sale struct{ ID, Client, Cents int64 }
)

// shop has targets with foreign keys in a cycle, none of which is deferrable, and one without a key.
func shop(onDelete string) string {
	return `CREATE TABLE clients (id int PRIMARY KEY, email text NOT NULL, best int);
		CREATE TABLE sales (id int PRIMARY KEY, client int NOT NULL, cents int NOT NULL);
		INSERT INTO clients SELECT i, 'c' || i, i FROM generate_series(0, 9) i;
		INSERT INTO sales SELECT i, i % 10, i % 7 FROM generate_series(0, 99) i;
		CREATE PUBLICATION askback FOR TABLE clients, sales;
		CREATE TABLE m_clients (id int PRIMARY KEY, email varchar(8) UNIQUE, best int, note text);
		CREATE TABLE m_sales (id int PRIMARY KEY, client int REFERENCES m_clients ` + onDelete + `, cents int, note text);
		ALTER TABLE m_clients ADD FOREIGN KEY (best) REFERENCES m_sales;
		CREATE TABLE m_totals (key int PRIMARY KEY REFERENCES m_clients ` + onDelete + `, value bigint);
		CREATE TABLE m_amounts (cents int);`
}

// together declares the first so many targets of the shop.
func together(shared postgres.Config, n int) func(*postgres.Database) {
	return func(db *postgres.Database) {
		type amount struct{ Cents int64 }
		id, sales := []string{"id"}, postgres.Table[sale](db, "sales").Parallel(2)
		targets := []postgres.Target{
			postgres.Into(sales, postgres.Config{Table: "m_sales", Key: id}),
			postgres.Into(postgres.Table[client](db, "clients"), postgres.Config{Table: "m_clients", Key: id}),
		}
		if n > 2 {
			cents := table.Sum(func(s sale) int64 { return s.Cents })
			totals := table.Group(sales, "totals", func(s sale) int64 { return s.Client }, cents)
			amounts := table.Map(sales, "amounts", func(s sale) amount { return amount{s.Cents} })
			targets = append(targets,
				postgres.Into(totals, postgres.Config{Table: "m_totals", Key: []string{"key"}}),
				postgres.Into(amounts, postgres.Config{Table: "m_amounts"}))
		}
		postgres.Together("out", shared, targets[0], targets[1:]...)
	}
}

func (j *job) hasShop() {
	j.Helper()
	j.equals("SELECT id, client, cents FROM m_sales", "TABLE sales")
	j.equals("SELECT id, email, best FROM m_clients", "TABLE clients")
	j.equals("TABLE m_totals", "SELECT client, sum(cents) FROM sales GROUP BY 1")
	j.equals("TABLE m_amounts", "SELECT cents FROM sales")
}

// renumber gives a client another id. Its row is deleted and inserted with the same unique email,
// and its sales change over.
const renumber = "UPDATE sales SET client = client + 10 WHERE client % 10 = ? % 10; " +
	"UPDATE clients SET id = id + 10 WHERE id % 10 = ? % 10"

// rotate gives each client the email of another.
const rotate = "UPDATE clients SET email = 'c' || (substr(email, 2)::int + 1) % 10"

func TestMirrorsTogetherAgreeUnderKills(t *testing.T) {
	suite.System(t)
	w := newWorld(t, shop(""))
	changes := []string{
		"UPDATE sales SET cents = ? % 7 WHERE id % 100 = ? % 100",
		"UPDATE sales SET cents = (cents + ?) % 7 WHERE id % 3 = ? % 3",
		"UPDATE sales SET client = (SELECT max(id) FROM clients WHERE id % 10 = ? % 10) WHERE id % 100 = ? % 100",
		"UPDATE clients SET best = best + 100 WHERE best % 100 = ? % 20; " +
			"UPDATE sales SET id = id + 100 WHERE id % 100 = ? % 20",
		rotate,
		renumber,
	}
	writer := seeded(t)
	stopWriter := busy(t, func() {
		change := strings.ReplaceAll(changes[writer.IntN(len(changes))], "?", fmt.Sprint(writer.IntN(1000)))
		_, _ = w.db.Exec(change + "; SELECT pg_sleep(0.01)") // the server may be down
	})
	disagreement := fmt.Sprintf("SELECT concat((%s), (%s)), (SELECT array_agg(s ORDER BY id)::text FROM m_sales s)",
		differences("TABLE m_totals", "SELECT client, sum(cents) FROM m_sales GROUP BY 1"),
		differences("TABLE m_amounts", "SELECT cents FROM m_sales"))
	var states atomic.Int64
	var last sql.NullString
	stopReader := busy(t, func() {
		var wrong string
		var state sql.NullString
		err := w.db.QueryRow(disagreement+" FROM pg_sleep(0.002)").Scan(&wrong, &state)
		if wrong != "" {
			t.Errorf("the targets disagree: %.300s", wrong)
		}
		if err == nil && state != last {
			last = state
			states.Add(1)
		}
	})
	r := seeded(t)
	var j *job
	for _, batch := range []int{16, 0} {
		control := make(chan *faults.Controller, 1)
		j = w.start(together(postgres.Config{Open: w.open, Batch: batch}, 4),
			faults.Control(func(c *faults.Controller) { control <- c }))
		c := <-control
		goesOn := func() {
			t.Helper()
			want := states.Load() + 2
			j.until(func() string { return differs(fmt.Sprint(states.Load() >= want), "true") })
		}
		for _, task := range c.Plan().Tasks {
			if strings.HasPrefix(task.Alias.Operator, "out") || r.IntN(3) == 0 {
				goesOn()
				c.Kill(task.Alias)
			}
		}
		goesOn()
		if batch != 0 {
			w.pg.Kill()
			w.pg.Again()
			goesOn()
			j.kill()
		}
	}
	stopWriter()
	w.db.SetMaxIdleConns(0) // some are dead
	j.hasShop()
	stopReader()
	said := w.said.String()
	if strings.Contains(said, "compares table") || strings.Contains(said, "last good round") {
		t.Error(said)
	}
	t.Log("the reader has seen", states.Load(), "states")
}

func TestMirrorsTogether(t *testing.T) {
	suite.System(t)
	pg := startShared(t, pgtest.StartNewest)
	start := func(w *world, n int) *job { return w.start(together(postgres.Config{Open: w.open}, n)) }
	apart(t, pg, "a cascade takes no row that stays", shop("ON DELETE CASCADE"), func(w *world) {
		j := start(w, 4)
		j.hasShop()
		w.exec("UPDATE m_sales SET note = 'kept'; UPDATE clients SET best = NULL")
		j.hasShop()
		w.exec(strings.ReplaceAll(renumber, "?", "3"))
		j.hasShop()
		j.answers("SELECT count(note) FROM m_sales", "100")
		if w.said.String() != "" {
			w.Error(&w.said)
		}
	})
	apart(t, pg, "rows swap unique values while others change over", shop(""), func(w *world) {
		j := start(w, 4)
		j.hasShop()
		w.exec("UPDATE m_clients SET note = 'kept'", rotate+"; "+strings.ReplaceAll(renumber, "?", "3"))
		j.hasShop()
		j.answers("SELECT count(note) FROM m_clients", "9")
		if w.said.String() != "" {
			w.Error(&w.said)
		}
	})
	apart(t, pg, "a refused row holds all targets", shop(""), func(w *world) {
		j := start(w, 4)
		j.hasShop()
		const unchanged = "SELECT (SELECT max(cents) FROM m_amounts) + (SELECT max(cents) FROM m_sales)"
		w.exec("UPDATE sales SET cents = 50 WHERE id = 1; UPDATE clients SET email = 'much too long' WHERE id = 4")
		j.says("table m_clients refuses a row")
		j.says("(id)=(4)")
		j.answers(unchanged, "12")
		w.exec("UPDATE clients SET email = 'c4' WHERE id = 4")
		j.hasShop()
		j.stop()
		w.exec("INSERT INTO sales VALUES (100, 77, 60)")
		j = start(w, 4)
		j.says("=(77) is not present")
		j.answers(unchanged, "100")
		w.exec("INSERT INTO clients VALUES (77, 'c77')")
		j.hasShop()
	})
	apart(t, pg, "targets are added, damaged and removed", shop(""), func(w *world) {
		j := start(w, 2)
		j.answers("SELECT count(*) FROM m_sales", "100")
		j.stop()
		w.exec("UPDATE m_sales SET note = 'kept'", strings.ReplaceAll(renumber, "?", "3"))
		j = start(w, 4)
		j.hasShop()
		w.exec("DELETE FROM m_amounts WHERE cents = 1; DELETE FROM m_totals WHERE key = 1; DELETE FROM askback_positions")
		j.hasShop()
		j.stop()
		w.exec("DELETE FROM sales WHERE id > 49")
		start(w, 2).answers("SELECT count(note) FROM m_sales", "50")
		w.await("SELECT count(*) FROM m_amounts", "100")
	})
}

func TestMirrorsTogetherRefuseTheirConfig(t *testing.T) {
	open := func() (*sql.DB, error) { return nil, nil }
	for want, c := range map[string]struct{ shared, own postgres.Config }{
		"in the Config of Together": {postgres.Config{Open: open}, postgres.Config{Table: "b", Open: open}},
		"in the Config of Into":     {postgres.Config{Open: open, Key: []string{"id"}}, postgres.Config{Table: "b"}},
		"the same Table":            {postgres.Config{Open: open}, postgres.Config{Table: "a"}},
		"Config.Open is missing":    {postgres.Config{}, postgres.Config{Table: "b"}},
	} {
		top := stream.New("job")
		in := stream.From(top, "in", stream.Generate(1, func(int64) pair { return pair{} }))
		rows := table.Load(in, "rows", func(p pair) int64 { return p.ID })
		postgres.Together("out", c.shared, postgres.Into(rows, postgres.Config{Table: "a"}), postgres.Into(rows, c.own))
		_, err := askback.Run(context.Background(), top)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("error %v, want one with %q", err, want)
		}
	}
}
