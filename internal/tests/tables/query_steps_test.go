package tables_test

import (
	"slices"

	"github.com/askback/askback/table"
)

// second returns the further input of a step.
func (c *composer) second(depth int) query {
	if c.r.IntN(8) > 0 {
		return c.query(c.r.IntN(min(depth, 2)))
	}
	rows := make([]row, c.r.IntN(5))
	for i := range rows {
		rows[i] = row{A: c.r.Int64N(3), B: c.r.Int64N(2)}
	}
	constant := table.Constant(c.top, c.name("constant"), rows...).Parallel(c.tasks())
	return query{constant, func(database) []row { return slices.Clone(rows) }, "constant"}
}

func (c *composer) flatMapped(in query, _ int) query {
	key := c.key()
	f := func(r row, out func(row)) {
		for i := range key(r) % 4 {
			out(row{r.A, i / 2, r.C})
		}
	}
	return query{table.FlatMap(in.table, c.name("flatmap"), f), func(db database) (all []row) {
		for _, r := range in.compute(db) {
			f(r, func(r row) { all = append(all, r) })
		}
		return all
	}, "flatmap(" + in.text + ")"}
}

func (c *composer) united(first query, depth int) query {
	parts, text := []query{first}, first.text
	var others []table.Table[row]
	for range c.r.IntN(3) {
		q := c.second(depth)
		parts, others, text = append(parts, q), append(others, q.table), text+", "+q.text
	}
	union := table.Union(c.name("union"), first.table, others...).Parallel(c.tasks())
	return query{union, func(db database) (all []row) {
		for _, q := range parts {
			all = append(all, q.compute(db)...)
		}
		return all
	}, "union(" + text + ")"}
}

func (c *composer) excepted(left query, depth int) query {
	left, right := c.mapped(left, depth), c.mapped(c.second(depth), depth) // so that some rows are equal
	return query{table.Except(left.table, right.table, c.name("except")).Parallel(c.tasks()), func(db database) []row {
		taken := bagOf(right.compute(db))
		rows := slices.DeleteFunc(left.compute(db), func(r row) bool { return taken[r] > 0 })
		slices.SortFunc(rows, compareRows)
		return slices.Compact(rows)
	}, "except(" + left.text + ", " + right.text + ")"}
}

func (c *composer) recomputed(in query, _ int) query {
	group, of := c.nullable(), c.key()
	f := func(rows []row, out func(row)) {
		sum := int64(0)
		for i, r := range rows {
			sum += of(r)
			if sum%5 != 0 {
				out(row{A: int64(i / 2), B: sum, C: rows[max(0, i-1)].C})
			}
		}
	}
	rank := func(r row) textFirst { return textFirst{r.C, r.B, r.A} }
	number := func(r row) int64 {
		if group(r) == nil {
			return -1 << 63
		}
		return *group(r)
	}
	results := table.Over(in.table, c.name("over"), group, rank, f).Parallel(c.tasks())
	return query{results, func(db database) (all []row) {
		for _, rows := range groups(in.compute(db), number) {
			slices.SortFunc(rows, compareRows)
			f(rows, func(r row) { all = append(all, r) })
		}
		return all
	}, "over(" + in.text + ")"}
}

func (c *composer) compared(in query, depth int) query {
	bounds, value, bound, kind := c.second(depth), c.nullable(), c.nullable(), c.r.IntN(4)
	by := table.Compare(in.table, bounds.table, value, bound)
	passed := []func(string) table.Table[row]{by.Above, by.AtLeast, by.Below, by.AtMost}[kind](c.name("compare"))
	passes := func(v, b *int64) bool {
		return v != nil && b != nil && []bool{*v > *b, *v >= *b, *v < *b, *v <= *b}[kind]
	}
	return query{passed.Parallel(c.tasks()), func(db database) []row {
		all := bounds.compute(db)
		return slices.DeleteFunc(in.compute(db), func(r row) bool {
			return !slices.ContainsFunc(all, func(b row) bool { return passes(value(r), bound(b)) })
		})
	}, "compare(" + in.text + ", " + bounds.text + ")"}
}
