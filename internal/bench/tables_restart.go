package bench

import (
	"fmt"
	"time"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/table"
)

// A wideOrder is a row of the group restart.
type wideOrder struct {
	ID, Shop, Cents int64
	Status          string
	Placed          time.Time
}

// widen gives the orders two more columns, and makes a shop for each ten of them, and the target.
const widen = `
CREATE TABLE sales (id bigint PRIMARY KEY, region bigint, cents bigint, status text, placed timestamptz);
ALTER TABLE orders ADD status text NOT NULL DEFAULT 'delivered', ADD placed timestamptz NOT NULL DEFAULT now();
INSERT INTO shops SELECT i, i %% 1000 FROM generate_series(10000, %[1]d / 10 - 1) i;
INSERT INTO orders SELECT i, i %% (%[1]d / 10), 100 + i %% 901, 'delivered', now() - i * interval '1 second'
	FROM generate_series(1, %[1]d - 1) i`

// A placedOrder is an order with its region.
type placedOrder struct {
	ID, Region, Cents int64
	Status            string
	Placed            time.Time
}

// mirrorSales declares the job of the group restart. Unless it is grouped, its result is as large as its input.
func (j job) mirrorSales(db *postgres.Database, to postgres.Config) {
	orders, shops := postgres.Table[wideOrder](db, "orders").Parallel(j.Parallel), postgres.Table[shop](db, "shops")
	shopOf, id := func(o wideOrder) int64 { return o.Shop }, func(s shop) int64 { return s.ID }
	pairs := table.Join(orders, shops, shopOf, id).Inner("pairs")
	sales := table.Map(pairs, "sales", func(p table.Pair[wideOrder, shop]) placedOrder {
		return placedOrder{p.Left.ID, p.Right.Region, p.Left.Cents, p.Left.Status, p.Left.Placed}
	})
	if j.Grouped {
		cents := table.Sum(func(o placedOrder) int64 { return o.Cents })
		sums := table.Group(sales, "sums", func(o placedOrder) int64 { return o.Region }, cents)
		to.Table, to.Key = "totals", []string{"region"}
		table.To(table.Map(sums, "totals", totalOf), "out", postgres.Mirror[total](to))
		return
	}
	to.Table, to.Key = "sales", []string{"id"}
	table.To(sales, "out", postgres.Mirror[placedOrder](to))
}

// firstSale returns a condition: the target has the first order as it is now. It commits whole rounds.
func (db database) firstSale(grouped bool) string {
	if !grouped {
		return "EXISTS (SELECT FROM sales JOIN orders USING (id, cents) WHERE id = 0)"
	}
	var cents int64
	db.get("SELECT cents FROM query WHERE region = 0", &cents)
	return fmt.Sprintf("EXISTS (SELECT FROM totals WHERE region = 0 AND cents = %d)", cents)
}

// loads starts the job, and returns its usage when the target is up to date and the job is idle.
func (t tablesTrial) loads(db database, grouped bool) (c child, used usage) {
	condition := db.firstSale(grouped)
	c = t.launch(db, job{Wide: true, Grouped: grouped})
	t.profiled(c, func() {
		t.poll("the target to have the first order", 100*time.Millisecond, db.limit, func() (has bool) {
			db.get("SELECT "+condition, &has)
			return has
		})
		used = t.idle(c)
	})
	return c, used
}

// forgetsLog waits until the slot has passed all that is in the log now. Else a restart would wait for the server to
// decode the mirror's own rows again.
func (db database) forgetsLog() {
	var end string
	db.get("SELECT pg_current_wal_lsn()::text", &end)
	db.t.poll("the slot to pass the first load", time.Second, db.limit, func() (passed bool) {
		db.do("CHECKPOINT")
		db.get("SELECT bool_and(restart_lsn >= '"+end+"') FROM pg_replication_slots", &passed)
		return passed
	})
}

// restart measures the first load, and a start of the same program until a new change is in the target.
func (t tablesTrial) restart(grouped bool) {
	db, _ := t.shop(1)
	db.limit += time.Duration(10*t.Rows) * time.Millisecond
	db.do(fmt.Sprintf(widen, 10*t.Rows))
	db.do("VACUUM ANALYZE")
	name := t.name
	c, load := t.loads(db, grouped)
	t.expect(load.Peak > 0, "this system does not report the memory of a process")
	t.put(name+"-memory", float64(load.Peak)/(1<<20), "MiB")
	t.put(name+"-load", ms(load.CPU), "ms")

	db.forgetsLog()
	c.kill()
	db.do("UPDATE orders SET cents = cents + 1 WHERE id = 0")
	t.name += "-again"
	_, again := t.loads(db, grouped)
	t.put(name, ms(again.CPU), "ms")
	db.do("INSERT INTO totals SELECT region, sum(cents) FROM sales GROUP BY region")
	t.expect(db.digest("totals") == db.digest("query"), "the target differs from PostgreSQL's own query")
}

// idle returns the usage of a job when it has nothing left to do. Then its snapshots are stored too.
func (t tablesTrial) idle(c child) usage {
	now := t.usage(c.request(usageRequest))
	t.poll("the job to be idle", 0, patience, func() bool {
		t.sleep(time.Second)
		was := now
		now = t.usage(c.request(usageRequest))
		return now.CPU-was.CPU < 50*time.Millisecond
	})
	return now
}
