package tables_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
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
	"compared-value": func(in table.Table[row]) table.Table[row] {
		return table.Compare(in, in, inverse, row.key).AtMost("divide")
	},
	"join-key": func(in table.Table[row]) table.Table[row] {
		return table.Join(in, in, inverse, inverse).Semi("divide").Parallel(2)
	},
	"keyless": func(in table.Table[row]) table.Table[row] {
		same := func(r row) row { return r }
		return table.Join(in, in, same, same).Keyless(func(r row) bool { return inverse(r) > 1 }).Semi("divide")
	},
	"top-rank":  func(in table.Table[row]) table.Table[row] { return table.Top(in, "divide", 9, oneGroup, inverse) },
	"top-group": func(in table.Table[row]) table.Table[row] { return table.Top(in, "divide", 9, inverse, row.key) },
	"over-rank": func(in table.Table[row]) table.Table[row] {
		return table.Over(in, "divide", row.key, inverse, func(rows []row, out func(row)) { out(rows[0]) })
	},
	"group-value":  grouped(table.Max(inverse)),
	"group-filter": grouped(table.Count[row]().Where(func(r row) bool { return inverse(r) > 0 })),
	"group-result": grouped(table.Then(table.Max(func(r row) row { return r }), inverse)),
	"decimal": grouped(table.Both(table.Count[row](), table.Avg(func(r row) int64 { return r.B }),
		func(n int64, b decimal.Decimal) decimal.Decimal { return decimal.FromInt(n).Div(b) })),
	"aggregate": func(in table.Table[row]) table.Table[row] {
		key := func(r row) row { return row{A: r.A, C: r.C} }
		return table.Aggregate(in, "divide", key, func(r *row) table.Fields[row] {
			least := table.Min(func(r row) row { return r })
			return table.Fields[row]{table.Then(least, inverse).Into(&r.B)}
		})
	},
	"row-method": func(in table.Table[row]) table.Table[row] {
		brittles := table.Map(in, "brittle", func(r row) brittle { return brittle{A: r.A, B: r.B} })
		return table.Map(table.Distinct(brittles, "divide"), "plain", func(b brittle) row { return row{A: b.A} })
	},
}

func inverse(r row) int64 { return 1 / r.B }

// grouped returns a query with a group for each row.
func grouped[V any](a table.Aggregation[row, V]) func(table.Table[row]) table.Table[row] {
	return func(in table.Table[row]) table.Table[row] {
		groups := table.Group(in, "divide", row.key, a).Parallel(2)
		return table.Map(groups, "flat", func(e stream.Entry[int64, V]) row { return row{A: e.Key} })
	}
}

// A brittle cannot be encoded if B is 0.
type brittle struct{ A, B int64 }

func (b brittle) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%d %d", b.A, b.B*b.B/b.B), nil
}

func (b *brittle) UnmarshalText(text []byte) error {
	_, err := fmt.Sscan(string(text), &b.A, &b.B)
	return err
}

func oneGroup(row) bool { return true }

func TestCorrectedRowHealsEachStep(t *testing.T) {
	eachSeed(t, 250, func(t *testing.T, _ uint64, r *rand.Rand) {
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
		named := "4711"
		if name == "row-method" {
			named = "brittle"
		}
		for _, want := range []string{"with a bad row", `"divide`, named, " by zero"} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want an error with %s", name, err, want)
			}
		}
	}
}

func TestSumThatOverflowsIsABadRow(t *testing.T) {
	overflows(t, int8(100), int8(-100))
	overflows(t, int64(math.MinInt64+1), int64(math.MaxInt64))
	overflows(t, float32(math.MaxFloat32), float32(-math.MaxFloat32))
	overflows(t, math.MaxFloat64, -math.MaxFloat64)
}

// overflows adds up a number of which the type holds one and not two. Rows with a B have its opposite.
func overflows[N comparable](t *testing.T, number, opposite N) {
	eachSeed(t, 250, func(t *testing.T, _ uint64, r *rand.Rand) {
		h := streamtest.New(t)
		in := streamtest.In[edit](h, "in")
		sum := table.Sum(func(r row) N { return [2]N{number, opposite}[r.B] })
		total := table.Both(table.Count[row](), sum, func(n int64, sum N) stream.Entry[int64, N] {
			return stream.Entry[int64, N]{Key: n, Value: sum}
		})
		shows := watch(t, h, "total", table.Total(rowsOf(in.Stream()), "total", total))
		want := func(rows int64, sum N) {
			t.Helper()
			disturb(h, r)
			shows(stream.Entry[int64, N]{Key: rows, Value: sum})
		}
		in.Send(edit{Row: row{A: 1}}, edit{Row: row{A: 2}}, edit{Kind: remove, Row: row{A: 2}, Ends: true})
		want(1, number)
		in.Send(edit{Row: row{A: 2}, Ends: true})
		want(1, number)
		h.Checkpoint()
		in.Send(edit{Row: row{A: 3}, Ends: true})
		want(1, number)
		if r.IntN(2) == 0 {
			h.Restart()
		}
		in.Send(edit{Row: row{A: 3, B: 1}, Ends: true})
		want(3, number)
		h.Finish()
	})
}

func TestGroupWithoutAResultIsShownAsABadRowAndNotAsState(t *testing.T) {
	in := &tape{log: []edit{
		{Row: row{1, 1, "good"}}, {Row: row{2, math.MaxInt64, "huge"}}, {Row: row{3, 1, "huge"}, Ends: true},
		{Row: row{2, 5, "huge"}, Ends: true},
	}}
	top := stream.New("overflow")
	rows := rowsOf(stream.From(top, "in", in))
	table.Group(rows, "sums", func(r row) string { return r.C }, table.Sum(func(r row) int64 { return r.B }))
	in.released.Store(3)
	run := start(t, top)
	shown := func(key string) (values string) {
		for e, err := range run.job.State(t.Context(), "sums", key) {
			must.Do(t, err)
			values += string(e.Value)
		}
		return values
	}
	run.await(t, func() bool { return strings.Contains(run.badRows(), "does not fit into int64") })
	if !strings.Contains(run.badRows(), "huge") || shown("huge") != "" || shown("good") != "1" {
		t.Errorf("%s; the results are %q and %q", run.badRows(), shown("huge"), shown("good"))
	}
	in.released.Store(4)
	run.await(t, func() bool { return run.badRows() == "" && shown("huge") == "6" })
}

func TestDecimalThatIsTooLargeForASumIsABadRow(t *testing.T) {
	c := catalogueOf(t, func(articles table.Table[article]) table.Table[*decimal.Decimal] {
		return table.Total(articles, "total", table.Sum(article.price))
	})
	c.shows("1.5", pricedAt(1, "1.5"))
	c.shows("1.5", pricedAt(2, "9e131071"), pricedAt(3, "9e131071"))
	c.shows("3.5", pricedAt(2, "2"), article{ID: -3})
	c.Finish()
}
