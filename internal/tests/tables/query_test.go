package tables_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A row is that of all tables of the random queries.
type row struct {
	A, B int64
	C    string
}

// An edit is one value of the log of a database of three tables.
type edit struct {
	Table, Kind int
	Row         row
	Transaction int64
	Ends        bool
}

const (
	put = iota
	remove
	empty
	keepC
)

var epoch = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

func (e edit) time() time.Time { return epoch.Add(time.Duration(e.Transaction) * time.Second) }

// A database is the plain model of the base tables.
type database [3]map[int64]row

func newDatabase() database { return database{{}, {}, {}} }

func (db database) apply(e edit) {
	switch rows := db[e.Table]; e.Kind {
	case put:
		rows[e.Row.A] = e.Row
	case remove:
		delete(rows, e.Row.A)
	case empty:
		clear(rows)
	case keepC:
		rows[e.Row.A] = row{e.Row.A, e.Row.B, rows[e.Row.A].C}
	}
}

// transactions returns a random log, whose keys are below a bound.
func transactions(r *rand.Rand, n, longest int, keys int64) (all []edit) {
	db := newDatabase()
	for tx := range int64(n) {
		for left := r.IntN(longest); left >= 0; left-- {
			e := edit{Table: r.IntN(3), Row: row{r.Int64N(keys), r.Int64N(keys+2) - 2, "abc\x00"[:r.IntN(5)]}, Transaction: tx, Ends: left == 0}
			switch _, there := db[e.Table][e.Row.A]; {
			case r.IntN(4) == 0:
				e.Kind = remove
			case r.Int64N(10*keys) == 0:
				e.Kind = empty
			case there && r.IntN(5) == 0:
				e.Kind = keepC
			}
			db.apply(e)
			all = append(all, e)
		}
	}
	return all
}

// A query is a table, and the plain program that computes it.
type query struct {
	table   table.Table[row]
	compute func(database) []row
	text    string
}

// A composer makes a random query. Its functions depend on version, which a test may change between runs.
type composer struct {
	r       *rand.Rand
	top     *stream.Topology
	log     table.Log[edit]
	version *int64
	more    int // tasks
	steps   int
	made    []query
}

func compose(seed uint64, top *stream.Topology, in stream.Stream[edit], version *int64, depth, more int) query {
	c := &composer{r: rand.New(rand.NewPCG(seed, 1)), top: top, version: version, more: more}
	c.log = table.Transactions(in, "log", func(e edit) bool { return e.Ends }).TimeBy(edit.time)
	return c.query(depth)
}

func (c *composer) name(kind string) string {
	c.steps++
	return fmt.Sprint(kind, c.steps)
}

func (c *composer) key() func(row) int64 {
	switch n := 1 + c.r.Int64N(4); c.r.IntN(4) {
	case 0:
		return func(r row) int64 { return r.A }
	case 1:
		return func(r row) int64 { return r.B }
	case 2:
		return func(r row) int64 { return (r.B + *c.version) % n }
	}
	return func(r row) int64 { return int64(len(r.C)) }
}

func (c *composer) query(depth int) (q query) {
	if len(c.made) > 0 && c.r.IntN(6) == 0 { // diamonds, and joins of a table with itself
		return c.made[c.r.IntN(len(c.made))]
	}
	if depth == 0 {
		q = c.base()
	} else {
		steps := []func(query, int) query{
			c.mapped, c.filtered, c.joined, c.joined, c.joined, c.grouped, c.grouped, c.ranked, c.distinct,
			c.flatMapped, c.united, c.excepted, c.recomputed, c.compared,
		}
		q = steps[c.r.IntN(len(steps))](c.query(depth-1), depth)
	}
	c.made = append(c.made, q)
	return q
}

func (c *composer) tasks() int { return 1 + (c.r.IntN(3)+c.more)%3 }

func (c *composer) base() query {
	index := c.r.IntN(3)
	t := table.From(c.log, c.name("base"), func(e edit, to *table.Editor[int64, row]) error {
		switch {
		case e.Table != index:
		case e.Kind == put:
			to.Put(e.Row.A, e.Row)
		case e.Kind == remove:
			to.Delete(e.Row.A)
		case e.Kind == empty:
			to.Clear()
		default:
			to.Patch(e.Row.A, e.Row, []string{"C"})
		}
		return nil
	})
	return query{t.Parallel(c.tasks()), func(db database) []row { return slices.Collect(maps.Values(db[index])) }, fmt.Sprint("t", index)}
}

func (c *composer) mapped(in query, _ int) query {
	a, b := c.key(), c.key()
	f := func(r row) row { return row{a(r), b(r), r.C[:len(r.C)/2]} }
	return query{table.Map(in.table, c.name("map"), f), func(db database) (all []row) {
		for _, r := range in.compute(db) {
			all = append(all, f(r))
		}
		return all
	}, "map(" + in.text + ")"}
}

func (c *composer) filtered(in query, _ int) query {
	key := c.key()
	keep := func(r row) bool { return key(r)%3 != 1 }
	return query{table.Filter(in.table, c.name("filter"), keep), func(db database) []row {
		return slices.DeleteFunc(in.compute(db), func(r row) bool { return !keep(r) })
	}, "filter(" + in.text + ")"}
}

// aggregation returns one, and the plain function that computes it.
func (c *composer) aggregation() (table.Aggregation[row, int64], func([]row) int64) {
	of := c.key()
	over := func(f func([]int64) int64) func([]row) int64 {
		return func(rows []row) int64 {
			var values []int64
			for _, r := range rows {
				values = append(values, of(r))
			}
			if slices.Sort(values); len(values) == 0 {
				return 0
			}
			return f(values)
		}
	}
	sum := func(values []int64) (n int64) {
		for _, v := range values {
			n += v
		}
		return n
	}
	switch c.r.IntN(8) {
	case 0:
		return table.Count[row](), over(func(v []int64) int64 { return int64(len(v)) })
	case 1:
		return orZero(table.Sum(of)), over(sum)
	case 2:
		return orZero(table.Min(of)), over(slices.Min)
	case 3:
		return orZero(table.Max(of)), over(slices.Max)
	case 4:
		return table.CountDistinct(of), over(func(v []int64) int64 { return int64(len(slices.Compact(v))) })
	case 5:
		tenths := func(mean float64, _ int64) int64 { return int64(10 * mean) }
		return orZero(table.Both(table.Mean(of), table.Count[row](), tenths)),
			over(func(v []int64) int64 { return tenths(float64(sum(v))/float64(len(v)), 0) })
	case 6:
		a, compute := c.aggregation()
		odd := func(r row) bool { return of(r)%2 != 0 }
		return a.Where(odd), func(rows []row) int64 {
			return compute(slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !odd(r) }))
		}
	}
	a, first := c.aggregation()
	b, second := c.aggregation()
	return table.Both(a, b, func(a, b int64) int64 { return 3*a - b }), func(rows []row) int64 { return 3*first(rows) - second(rows) }
}

// orZero is COALESCE(a, 0).
func orZero(a table.Aggregation[row, int64]) table.Aggregation[row, int64] {
	return table.Then(table.Nullable(a), func(n *int64) int64 { return *cmp.Or(n, new(int64)) })
}

func groups(rows []row, key func(row) int64) map[int64][]row {
	all := map[int64][]row{}
	for _, r := range rows {
		all[key(r)] = append(all[key(r)], r)
	}
	return all
}

func (c *composer) grouped(in query, _ int) query {
	key := c.key()
	a, compute := c.aggregation()
	sums := table.Group(in.table, c.name("group"), key, a).Parallel(c.tasks())
	return query{table.Map(sums, c.name("flat"), func(e stream.Entry[int64, int64]) row { return row{A: e.Key, B: e.Value} }), func(db database) (all []row) {
		for k, rows := range groups(in.compute(db), key) {
			all = append(all, row{A: k, B: compute(rows)})
		}
		return all
	}, "group(" + in.text + ")"}
}

func (c *composer) ranked(in query, _ int) query {
	key, n, sign := c.key(), 1+c.r.IntN(4), 1-2*c.r.IntN(2)
	rank := func(r row) textFirst { return textFirst{r.C, r.B, r.A} }
	first := table.Bottom[int64, row, textFirst]
	if sign < 0 {
		first = table.Top
	}
	return query{first(in.table, c.name("top"), n, key, rank).Parallel(c.tasks()), func(db database) (all []row) {
		for _, rows := range groups(in.compute(db), key) {
			slices.SortFunc(rows, func(a, b row) int { return sign * compareRows(a, b) })
			all = append(all, rows[:min(n, len(rows))]...)
		}
		return all
	}, fmt.Sprintf("top%d(%s)", sign*n, in.text)}
}

type textFirst struct {
	C    string
	B, A int64
}

func compareRows(a, b row) int {
	return cmp.Or(cmp.Compare(a.C, b.C), cmp.Compare(a.B, b.B), cmp.Compare(a.A, b.A))
}

func (c *composer) distinct(in query, _ int) query {
	return query{table.Distinct(in.table, c.name("distinct")).Parallel(c.tasks()), func(db database) []row {
		return slices.Compact(slices.SortedFunc(slices.Values(in.compute(db)), compareRows))
	}, "distinct(" + in.text + ")"}
}

// A bag is a table as a test has it.
type bag map[row]int64

func bagOf(rows []row) bag {
	b := bag{}
	for _, r := range rows {
		b[r]++
	}
	return b
}

func (b bag) add(r row, n int64) {
	if b[r] += n; b[r] == 0 {
		delete(b, r)
	}
}

// results returns the query after each transaction.
func (q query) results(log []edit) (all []bag) {
	db := newDatabase()
	for _, e := range log {
		if db.apply(e); e.Ends {
			all = append(all, bagOf(q.compute(db)))
		}
	}
	return all
}
