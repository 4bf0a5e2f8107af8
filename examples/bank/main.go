// Bank keeps the money of each region while transfers move it between accounts. No result shows
// half a transfer. It needs no server: see demo.go. With a database it needs the tables of setup.sql.
//
//	go run ./examples/bank
//	DSN=postgres://localhost/bank go run ./examples/bank
package main

import (
	"database/sql"
	"os"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

type (
	Account struct{ ID, Branch, Cents int64 }
	Branch  struct {
		ID     int64
		Region string
	}
	Placed = table.Pair[Account, Branch]
	Total  = stream.Entry[string, int64]
)

func byRegion(accounts table.Table[Account], branches table.Table[Branch]) table.Table[Total] {
	placed := table.Join(accounts, branches, func(a Account) int64 { return a.Branch }, func(b Branch) int64 { return b.ID }).Inner("placed")
	return table.Group(placed, "regions", func(p Placed) string { return p.Right.Region }, table.Sum(func(p Placed) int64 { return p.Left.Cents }))
}

func live(dsn string) *stream.Topology {
	t := stream.New("bank")
	db := postgres.Follow(t, "db", postgres.FollowConfig{DSN: func() (string, error) { return dsn, nil }})
	totals := byRegion(postgres.Table[Account](db, "accounts"), postgres.Table[Branch](db, "branches"))
	table.To(totals, "out", postgres.Mirror[Total](postgres.Config{
		Open: func() (*sql.DB, error) { return sql.Open("pgx", dsn) }, Table: "totals", Key: []string{"region"},
		Columns: []postgres.Column{{Name: "region", Field: "Key"}, {Name: "cents", Field: "Value"}},
	}))
	return t
}

func main() {
	if dsn := os.Getenv("DSN"); dsn != "" {
		cli.Main(live(dsn))
	} else {
		cli.Main(demo(os.Stdout))
	}
}
