package bench

import (
	"database/sql"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
	"github.com/askback/askback/topology"
)

const mirrorJob = "mirror"

// The rows of the suite tables.
type (
	order struct{ ID, Shop, Cents int64 }
	shop  struct{ ID, Region int64 }
	total struct{ Region, Cents int64 }
)

func (o order) shop() int64  { return o.Shop }
func (o order) cents() int64 { return o.Cents }

func totalOf(e stream.Entry[int64, int64]) total { return total{e.Key, e.Value} }

// totals is the query: the sum of each region. Flink's is in flinkcdc.
func totals(orders table.Table[order], shops table.Table[shop]) table.Table[total] {
	sales := table.Map(table.Join(orders, shops, order.shop, func(s shop) int64 { return s.ID }).Inner("pairs"),
		"sales", func(p table.Pair[order, shop]) total { return total{p.Right.Region, p.Left.Cents} })
	sums := table.Group(sales, "sums", func(t total) int64 { return t.Region }, table.Sum(func(t total) int64 { return t.Cents }))
	return table.Map(sums, "totals", totalOf)
}

// mirror returns the topology from PostgreSQL to PostgreSQL.
func (j job) mirror() topology.Topology {
	t := stream.New(mirrorJob)
	db := postgres.Follow(t, "shop", postgres.FollowConfig{DSN: func() (string, error) { return j.Server, nil }})
	to := postgres.Config{Open: func() (*sql.DB, error) { return sql.Open("pgx", j.Server) }, Batch: j.Batch}
	if j.Wide {
		j.mirrorSales(db, to)
		return t
	}
	sums := totals(postgres.Table[order](db, "orders").Parallel(j.Parallel), postgres.Table[shop](db, "shops"))
	to.Table, to.Key = "totals", []string{"region"}
	table.To(sums, "out", postgres.Mirror[total](to))
	if j.Budget > 0 {
		t.OnDisk(disk.New(j.Budget))
	}
	return t
}
