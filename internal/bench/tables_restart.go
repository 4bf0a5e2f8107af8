package bench

import (
	"fmt"
	"time"

	"github.com/askback/askback/table"
)

// A wideOrder is a row of the group restart.
type wideOrder struct {
	ID, Shop, Cents int64
	Status          string
	Placed          time.Time
}

// widen gives the orders two more columns, and makes a shop for each ten of them.
const widen = `
ALTER TABLE orders ADD status text NOT NULL DEFAULT 'delivered', ADD placed timestamptz NOT NULL DEFAULT now();
INSERT INTO shops SELECT i, i %% 1000 FROM generate_series(10000, %[1]d / 10 - 1) i;
INSERT INTO orders SELECT i, i %% (%[1]d / 10), 100 + i %% 901, 'delivered', now() - i * interval '1 second'
	FROM generate_series(1, %[1]d - 1) i`

// wideTotals is the query of totals. Its join keeps all columns of the orders.
func wideTotals(orders table.Table[wideOrder], shops table.Table[shop]) table.Table[total] {
	type pair = table.Pair[wideOrder, shop]
	shopOf, id := func(o wideOrder) int64 { return o.Shop }, func(s shop) int64 { return s.ID }
	region, cents := func(p pair) int64 { return p.Right.Region }, func(p pair) int64 { return p.Left.Cents }
	pairs := table.Join(orders, shops, shopOf, id).Inner("pairs")
	return table.Map(table.Group(pairs, "sums", region, table.Sum(cents)), "totals", totalOf)
}

// restart measures the first load, and a start of the same program until a new change is in the target.
func (t tablesTrial) restart() {
	db, _ := t.shop(1)
	db.limit += time.Duration(10*t.Rows) * time.Millisecond
	db.do(fmt.Sprintf(widen, 10*t.Rows))
	db.do("VACUUM ANALYZE")
	want := db.digest("query")
	c := t.launch(db, job{Wide: true})
	var load usage
	t.profiled(c, func() {
		db.reaches(want)
		load = t.idle(c)
	})
	t.expect(load.Peak > 0, "this system does not report the memory of a process")
	t.put("restart-memory", float64(load.Peak)/(1<<20), "MiB")
	t.put("restart-load", ms(load.CPU), "ms")

	c.kill()
	db.do("UPDATE orders SET cents = cents + 1 WHERE id = 0")
	want = db.digest("query")
	t.name += "-again"
	c = t.launch(db, job{Wide: true})
	t.profiled(c, func() {
		db.reaches(want)
		t.put("restart", ms(t.idle(c).CPU), "ms")
	})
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
