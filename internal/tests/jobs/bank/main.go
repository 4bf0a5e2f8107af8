// Bank is the job of the test under pgbench. Its second edition has other regions, and one more table.
//
//	accounts ─┬─ placed ─┬─ regions ────────┐
//	desks ────┘          └─ richest ─ best ─┼─ totals
//	desks, tellers, branches, [history] ────┘
//
// It mirrors totals, richest and placed.
package main

import (
	"database/sql"
	"flag"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
	"github.com/askback/askback/topology"
)

type (
	account struct{ Aid, Did, Abalance int64 }
	desk    struct{ Did, Town, Opened int64 }
	teller  struct{ Tid, Tbalance int64 }
	branch  struct{ Bid, Bbalance int64 }
	booking struct{ Tid, Delta int64 }

	placed struct{ Aid, Region, Cents int64 }
	rank   struct{ Cents, Aid int64 }
	total  struct{ Region, Edition, Accounts, Cents, Least, Most, Best, Opened, Tellers, Branches, History int64 }
)

func main() {
	var dsn string
	var edition int64
	cli.Program{
		Flags: func(f *flag.FlagSet) {
			f.StringVar(&dsn, "dsn", "", "PostgreSQL's connection string")
			f.Int64Var(&edition, "edition", 1, "1 or 2")
		},
		Build:   func([]string) (topology.Topology, error) { return build(dsn, edition), nil },
		Options: func() []askback.Option { return []askback.Option{askback.WithSnapshotEvery(time.Second)} },
	}.Main()
}

func build(dsn string, edition int64) *stream.Topology {
	t, onDisk := stream.New("bank"), disk.New(32<<20)
	db := postgres.Follow(t, "db", postgres.FollowConfig{DSN: func() (string, error) { return dsn, nil }})
	target := func(name, key string) postgres.Config {
		return postgres.Config{Open: func() (*sql.DB, error) { return sql.Open("pgx", dsn) }, Table: name, Key: []string{key}}
	}
	region := func(n int64) int64 { return n % (7 - 2*edition) }

	accounts := postgres.Table[account](db, "pgbench_accounts").Parallel(2).OnDisk(onDisk).Standby()
	tellers, branches := postgres.Table[teller](db, "pgbench_tellers"), postgres.Table[branch](db, "pgbench_branches")
	desks := postgres.Table[desk](db, "desks")

	towns := table.Map(desks, "towns", func(d desk) desk { return desk{Did: d.Did, Town: d.Town} })
	pairs := table.Join(accounts, towns, func(a account) int64 { return a.Did }, func(d desk) int64 { return d.Did }).Inner("pairs").OnDisk(onDisk)
	all := table.Map(pairs, "placed", func(p table.Pair[account, desk]) placed {
		return placed{p.Left.Aid, region(p.Right.Town), p.Left.Abalance}
	})
	where, cents := func(p placed) int64 { return p.Region }, func(p placed) int64 { return p.Cents }
	richest := table.Top(all, "richest", 3, where, func(p placed) rank { return rank{p.Cents, p.Aid} }).Standby()

	sums := table.Both(table.Count[placed](), table.Sum(cents), func(n, sum int64) total { return total{Accounts: n, Cents: sum} })
	ends := table.Both(table.Min(cents), table.Max(cents), func(least, most int64) total { return total{Least: least, Most: most} })
	regions := table.Group(all, "regions", where, table.Both(sums, ends, func(a, b total) total {
		a.Least, a.Most = b.Least, b.Most
		return a
	})).Standby()
	totals := table.Map(regions, "total", func(e stream.Entry[int64, total]) total {
		e.Value.Region, e.Value.Edition = e.Key, edition
		return e.Value
	})
	with := func(name string, values table.Table[stream.Entry[int64, int64]], field func(*total) *int64) {
		both := table.Join(totals, values, func(t total) int64 { return t.Region }, func(e stream.Entry[int64, int64]) int64 { return e.Key })
		totals = table.Map(both.Left(name+"-join").Parallel(1), name+"-total", func(p table.Pair[total, stream.Entry[int64, int64]]) total {
			*field(&p.Left) = p.Right.Value
			return p.Left
		})
	}
	with("best", table.Group(richest, "best", where, table.Max(cents)).Parallel(1), func(t *total) *int64 { return &t.Best })
	with("opened", table.Group(desks, "opened", func(d desk) int64 { return region(d.Did) }, table.Sum(func(d desk) int64 { return d.Opened })),
		func(t *total) *int64 { return &t.Opened })
	with("tellers", table.Group(tellers, "tellers", func(t teller) int64 { return region(t.Tid) }, table.Sum(func(t teller) int64 { return t.Tbalance })),
		func(t *total) *int64 { return &t.Tellers })
	with("branches", table.Group(branches, "branches", func(b branch) int64 { return region(b.Bid) }, table.Sum(func(b branch) int64 { return b.Bbalance })),
		func(t *total) *int64 { return &t.Branches })
	if edition == 2 {
		history := postgres.Table[booking](db, "pgbench_history")
		with("history", table.Group(history, "history", func(b booking) int64 { return region(b.Tid) }, table.Sum(func(b booking) int64 { return b.Delta })),
			func(t *total) *int64 { return &t.History })
	}
	table.To(totals, "out-totals", postgres.Mirror[total](target("totals", "region")))
	table.To(richest, "out-richest", postgres.Mirror[placed](target("richest", "aid")))
	table.To(all, "out-placed", postgres.Mirror[placed](target("placed", "aid")))
	return t
}
