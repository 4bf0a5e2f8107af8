package manual_test

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

func TestConnectPostgresSource(test *testing.T) {
	suite.System(test)
	pg := pgtest.StartLogical(test)
	test.Setenv("SHOP_DSN", pg.DSN())
	admin := must.Get(sql.Open("pgx", pg.DSN()))
	defer func() { _ = admin.Close() }()
	must.Get(admin.Exec(`CREATE TABLE orders AS SELECT 1 AS id; CREATE SCHEMA audit; CREATE TABLE audit.events AS SELECT 2 AS id;
		ALTER TABLE orders ADD PRIMARY KEY (id); ALTER TABLE audit.events ADD PRIMARY KEY (id); CREATE PUBLICATION askback FOR TABLE orders, audit.events`))
	type Order struct{ ID int }
	type Event struct{ ID int }
	t := stream.New("sales")

	db := postgres.Follow(t, "shop", postgres.FollowConfig{
		DSN: func() (string, error) { return os.Getenv("SHOP_DSN"), nil },
	})
	orders := postgres.Table[Order](db, "orders")         // a table.Table[Order]
	events := postgres.Changes[Event](db, "audit.events") // a stream of postgres.Change[Event]

	ids, seen := make(chan int, 8), make(chan struct{})
	stream.Filter(table.Changes(orders, "rows"), "order", func(c table.Change[Order]) bool { ids <- c.Row.ID; return false })
	stream.Filter(events, "event", func(c postgres.Change[Event]) bool { ids <- c.New.ID; return false })
	ctx, cancel := context.WithTimeout(test.Context(), time.Minute)
	defer cancel()
	go func() {
		defer close(seen)
		for sum := 0; sum != 3 && ctx.Err() == nil; {
			select {
			case id := <-ids:
				sum += id
			case <-ctx.Done():
			}
		}
	}()
	_, err := askback.Run(ctx, t, askback.WithDrain(seen, 0))
	must.Do(test, errors.Join(err, ctx.Err()))
}

func TestConnectPostgresTogether(test *testing.T) {
	suite.System(test)
	dsn := pgtest.Start(test).DSN()
	open := func() (*sql.DB, error) { return sql.Open("pgx", dsn) }
	admin := must.Get(open())
	defer func() { _ = admin.Close() }()
	must.Get(admin.Exec(`CREATE TABLE customers (id int PRIMARY KEY);
		CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customers)`))
	type Customer struct{ ID int }
	type Order struct{ ID, Customer int }
	t := stream.New("sales")
	placed := stream.From(t, "placed", stream.Slice(Order{1, 7}, Order{2, 8}))
	orders := table.Load(placed, "orders", func(o Order) int { return o.ID })
	customers := table.Map(orders, "customers", func(o Order) Customer { return Customer{o.Customer} })

	postgres.Together("out", postgres.Config{Open: open},
		postgres.Into(customers, postgres.Config{Table: "customers", Key: []string{"id"}}),
		postgres.Into(orders, postgres.Config{Table: "orders", Key: []string{"id"}}))

	must.Get(askback.Run(test.Context(), t))
	var pairs int
	must.Do(test, admin.QueryRow("SELECT count(*) FROM orders JOIN customers c ON c.id = customer").Scan(&pairs))
	if pairs != 2 {
		test.Errorf("%d orders have their customer, want 2", pairs)
	}
}
