package tables_test

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

// dividing has queries that keep all rows, and whose functions divide by B.
var dividing = map[string]func(table.Table[row]) table.Table[row]{
	"flatmap": func(in table.Table[row]) table.Table[row] {
		return table.FlatMap(in, "divide", func(r row, out func(row)) {
			out(r)
			_ = 1 / r.B
		})
	},
	"where": func(in table.Table[row]) table.Table[row] {
		return table.Join(in, in, oneGroup, oneGroup).Where(func(_, r row) bool { return 1/r.B < 2 }).Semi("divide")
	},
	"over": func(in table.Table[row]) table.Table[row] {
		return table.Over(in, "divide", oneGroup, row.key, func(rows []row, out func(row)) {
			for _, r := range rows {
				out(row{A: r.A, B: 1 / r.B})
			}
		})
	},
	"compare": func(in table.Table[row]) table.Table[row] {
		return table.Compare(in, in, row.key, func(r row) int64 { return -1 / r.B }).Above("divide").Parallel(2)
	},
}

func oneGroup(row) bool { return true }

func TestCorrectedRowHealsEachStep(t *testing.T) {
	eachSeed(t, 100, func(t *testing.T, _ uint64, r *rand.Rand) {
		for name, query := range dividing {
			h := streamtest.New(t)
			in := streamtest.In[edit](h, "in")
			want := watch(t, h, name, table.Map(query(rowsOf(in.Stream())), "ids", row.key))
			commit := func(rows ...row) {
				for i, changed := range rows {
					in.Send(edit{Row: changed, Ends: i == len(rows)-1})
				}
				disturb(h, r)
			}
			commit(row{A: 1}, row{A: 1, B: 1}) // the bad row is never committed
			want(1)
			commit(row{A: 2})
			commit(row{A: 3, B: 1})
			commit(row{A: 4}, row{A: 1, B: 2})
			commit(row{A: 2, B: 1})
			want(1)
			commit(row{A: 4, B: 1})
			want(1, 2, 3, 4)
			h.Finish()
		}
	})
}

func TestBadRowOfEachStepIsNamed(t *testing.T) {
	for name, query := range dividing {
		h := streamtest.New(t)
		in := streamtest.In[edit](h, "in")
		streamtest.Out(h, "out", table.Changes(query(rowsOf(in.Stream())), "changes"))
		in.Send(edit{Row: row{A: 4711}, Ends: true})
		err := h.TryFinish()
		for _, want := range []string{`"divide`, "4711", "divide by zero"} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want an error with %s", name, err, want)
			}
		}
	}
}
