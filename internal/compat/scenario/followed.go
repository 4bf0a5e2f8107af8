//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6 && !format7

package scenario

import (
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	query "github.com/askback/askback/table"
	"github.com/askback/askback/topology"
)

// followed writes events to a table of PostgreSQL, follows that, and mirrors its totals. No dump holds a slot.
// So the restored source finds that its position is of another database, and copies the table again.
var followed = Scenario{
	Shape: "followed", Outside: Postgres, Endless: true, Build: buildFollowed, Want: wantDormant,
	Prepare: func(e *Env) error {
		return e.Exec(`CREATE TABLE events (n bigint PRIMARY KEY, name text NOT NULL, amount bigint NOT NULL);
			CREATE TABLE totals (key text PRIMARY KEY, value bigint NOT NULL);
			CREATE PUBLICATION askback FOR TABLE events`)
	},
	Got: func(e *Env) ([]string, error) { return e.Query("SELECT key || ' ' || value FROM totals") },
}

func init() { All = append(All, under(followed, strategy.Backtrack)...) }

func buildFollowed(e *Env) topology.Topology {
	type row struct {
		N      int64
		Name   string
		Amount int64
	}
	t := stream.New("followed")
	generated := e.events(t, "generated", stream.Generate(e.Size, eventOf))
	all := stream.Map(generated, "row", func(v event) row { return row{v.N, v.User, v.Amount} })
	stream.To(all, "out", postgres.Sink[row](postgres.Config{Open: e.open, Table: "events", Batch: 50}))

	db := postgres.Follow(t, "db", postgres.FollowConfig{DSN: func() (string, error) { return e.DSN, nil }})
	amount := query.Sum(func(r row) int64 { return r.Amount })
	sums := query.Group(postgres.Table[row](db, "events"), "sums", func(r row) string { return r.Name }, amount)
	target := postgres.Config{Open: e.open, Table: "totals", Key: []string{"key"}}
	query.To(sums, "totals", postgres.Mirror[stream.Entry[string, int64]](target))
	return t
}
