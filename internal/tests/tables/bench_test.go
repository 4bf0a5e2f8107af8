package tables_test

import (
	"context"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// BenchmarkUpdate updates accounts, which are joined to their branches and summed up by region.
func BenchmarkUpdate(b *testing.B) {
	const branches, accounts, round = 100, 100_000, 2000
	top := stream.New("bench")
	in := stream.From(top, "in", stream.Generate(branches+accounts+int64(b.N), func(i int64) edit {
		if i < branches {
			return edit{Table: 1, Row: row{A: i, B: i % 10}}
		}
		return edit{Row: row{A: i * 7919 % accounts, B: i, C: "account"}, Ends: i%round == 0}
	}))
	log := table.Transactions(in, "log", func(e edit) bool { return e.Ends })
	of := func(index int, name string) table.Table[row] {
		return table.From(log, name, func(e edit, to *table.Editor[int64, row]) error {
			if e.Table == index {
				to.Put(e.Row.A, e.Row)
			}
			return nil
		})
	}
	type pair = table.Pair[row, row]
	placed := table.Join(of(0, "accounts"), of(1, "branches"), func(r row) int64 { return r.A % branches }, row.key).Inner("placed")
	sums := table.Group(placed, "sums", func(p pair) int64 { return p.Right.B }, table.Sum(func(p pair) int64 { return p.Left.B }))
	table.Changes(sums, "changes")
	if _, err := askback.Run(context.Background(), top); err != nil {
		b.Fatal(err)
	}
}
