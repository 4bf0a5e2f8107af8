package tables_test

import (
	"database/sql"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

// watch returns the function that checks the rows of a table.
func watch[T comparable](t testing.TB, h *streamtest.Harness, name string, of table.Table[T]) func(want ...T) {
	out := streamtest.Out(h, name+"-out", table.Changes(of, name+"-changes"))
	return func(want ...T) {
		t.Helper()
		h.Settle()
		surplus := map[T]int64{}
		for _, c := range out.Values() {
			surplus[c.Row] += c.N
		}
		for _, r := range want {
			surplus[r]--
		}
		maps.DeleteFunc(surplus, func(_ T, n int64) bool { return n == 0 })
		if len(surplus) > 0 {
			t.Fatalf("%s differs from %v by %v", name, want, surplus)
		}
	}
}

func TestNullInKeys(t *testing.T) {
	type composite struct {
		B    *int64
		Text string
	}
	h := streamtest.New(t)
	in, orders := streamtest.In[edit](h, "in"), streamtest.In[row](h, "orders")
	rows := rowsOf(in.Stream())
	key := func(r row) composite { return composite{table.OrNil(r.B, r.B != 0), r.C} }
	null := func(r row) sql.NullInt64 { return sql.NullInt64{Int64: r.B, Valid: r.B != 0} }
	ids := func(of table.Table[row], name string) func(...int64) {
		return watch(t, h, name, table.Map(of, name+"-ids", row.key))
	}
	byPointer := ids(table.Join(rows, rows, key, key).Semi("pointer"), "pointer")
	byNull := ids(table.Join(rows, rows, null, null).Semi("null"), "null")
	invalid := func(k sql.NullInt64) bool { return !k.Valid }
	byKeyless := ids(table.Join(rows, rows, null, null).Keyless(invalid).Semi("keyless"), "keyless")
	compared := ids(table.Compare(rows, rows, null, null).AtMost("compared"), "compared")
	tops := ids(table.Top(rows, "top", 1, key, row.key), "top")
	groups := table.Group(rows, "groups", key, table.Count[row]())
	counts := watch(t, h, "counts", table.Map(groups, "flat", func(e stream.Entry[composite, int64]) [2]int64 {
		if e.Key.B == nil {
			return [2]int64{-1, e.Value}
		}
		return [2]int64{*e.Key.B, e.Value}
	}))
	enriched := streamtest.Out(h, "enriched", table.Enrich(orders.Stream(), rows, key, key).Inner("found"))

	in.Send(edit{Row: row{A: 1}}, edit{Row: row{A: 2}}, edit{Row: row{A: 3, B: 7}, Ends: true})
	orders.Send(row{}, row{B: 7})
	byPointer(3)
	byNull(1, 2, 3)
	byKeyless(3)
	compared(3)
	tops(2, 3)
	counts([2]int64{-1, 2}, [2]int64{7, 1})
	found := enriched.Values()
	if len(found) != 1 || found[0].Right.A != 3 {
		t.Errorf("Enrich has found %v", found)
	}
}

func TestRowsLeaveByTheClock(t *testing.T) {
	eachSeed(t, 50, func(t *testing.T, _ uint64, r *rand.Rand) {
		h := streamtest.New(t, streamtest.WithTime(epoch))
		in := streamtest.In[edit](h, "in")
		now := table.Clock(h.Topology(), "now", 2*time.Second)
		expiry := func(r row) time.Time { return epoch.Add(time.Duration(r.A) * time.Second) }
		valid := table.Compare(rowsOf(in.Stream()), now, expiry, time.Time.UTC).Above("valid")
		want := watch(t, h, "valid", table.Map(valid, "ids", row.key))
		in.Send(edit{Row: row{A: 0}}, edit{Row: row{A: 1}}, edit{Row: row{A: 3}, Ends: true})
		tasks := h.Tasks()
		for _, ids := range [][]int64{{1, 3}, {1, 3}, {3}, {3}, {}} {
			h.Kill(tasks[r.IntN(len(tasks))])
			disturb(h, r)
			want(ids...)
			h.KillAt(h.Steps()+1+r.IntN(100), tasks[r.IntN(len(tasks))])
			h.Advance(1100 * time.Millisecond)
		}
	})
}

func TestMovedBoundCostsTheRowsThatCross(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[edit](h, "in")
	rows := rowsOf(in.Stream())
	bound := table.Filter(rows, "bound", func(r row) bool { return r.A == 0 })
	above := table.Compare(rows, bound, row.key, func(r row) int64 { return r.B }).Above("above")
	calls := 0
	seen := table.Map(above, "seen", func(row) bool {
		calls++
		return true
	})
	want := watch(t, h, "any", table.Distinct(seen, "any"))
	for id := range int64(500) {
		in.Send(edit{Row: row{A: id, B: 100}, Ends: id == 499})
	}
	want(true)
	calls = 0
	in.Send(edit{Row: row{B: 103}, Ends: true})
	want(true)
	if calls != 3 {
		t.Errorf("%d rows were emitted, and 3 have crossed the bound", calls)
	}
}

func TestPlanTellsWhatOverCosts(t *testing.T) {
	h := streamtest.New(t)
	table.Over(rowsOf(streamtest.In[edit](h, "in").Stream()), "over", row.key, row.key, func([]row, func(row)) {})
	if !strings.Contains(h.Plan(), "a change costs the size of its group") {
		t.Error(h.Plan())
	}
}

func TestConstantFollowsItsProgram(t *testing.T) {
	for name, joined := range map[string]bool{"alone": false, "with a live table": true} {
		t.Run(name, func(t *testing.T) {
			copied, mirrored := newReplica(t)
			dir := askback.WithDir(filepath.Join(t.TempDir(), "job"))
			in := &tape{log: []edit{{Kind: remove, Ends: true}}}
			in.released.Store(1)
			for _, rows := range [][]row{{{A: 1}, {A: 1}, {A: 2}}, {{A: 2}, {A: 3}}, {{A: 2}, {A: 3}}, {}} {
				top := stream.New("constant")
				live := rowsOf(stream.From(top, "in", in))
				constant := table.Constant(top, "rates", rows...)
				if joined {
					constant = table.Union("all", live, constant)
				}
				mirrored(constant)
				copied.allow([]bag{bagOf(rows)})
				run := start(t, top, dir)
				run.await(t, func() bool { return run.kill.Load() != nil && copied.shows(bagOf(rows)) })
				run.stop(t)
			}
		})
	}
}

// A new plan must not wait for the next day.
func TestClockGoesThroughDeploys(t *testing.T) {
	copied, mirrored := newReplica(t)
	dir := askback.WithDir(filepath.Join(t.TempDir(), "job"))
	for version := range int64(3) {
		top := stream.New("clock")
		now := table.Clock(top, "now", 24*time.Hour)
		rows := table.Constant(top, "rows", row{A: version, B: 1}, row{A: version, B: 9999})
		year := func(r row) int64 { return r.B }
		mirrored(table.Compare(rows, now, year, func(t time.Time) int64 { return int64(t.Year()) }).Below("past"))
		want := bag{{A: version, B: 1}: 1}
		copied.allow([]bag{want})
		run := start(t, top, dir)
		run.await(t, func() bool { return copied.shows(want) })
		run.stop(t)
	}
}

func TestDistinctRowsIgnoreTheScaleOfDecimals(t *testing.T) {
	type priced struct {
		Tags  []string
		Price decimal.Decimal
	}
	h := streamtest.New(t)
	in := streamtest.In[edit](h, "in")
	prices := table.Map(rowsOf(in.Stream()), "prices", func(r row) priced {
		return priced{[]string{"new"}, decimal.MustParse(r.C)}
	})
	texts := func(of table.Table[priced], name string) func(...string) {
		return watch(t, h, name, table.Map(of, name+"-texts", func(p priced) string { return p.Price.Trim().String() }))
	}
	two := table.Constant(h.Topology(), "two", priced{[]string{"new"}, decimal.FromInt(2)})
	distinct := texts(table.Distinct(prices, "distinct"), "distinct")
	except := texts(table.Except(prices, two, "except"), "except")
	in.Send(edit{Row: row{A: 1, C: "1.5"}}, edit{Row: row{A: 2, C: "1.50"}}, edit{Row: row{A: 3, C: "2.0"}, Ends: true})
	for _, id := range []int64{1, 2} {
		distinct("1.5", "2")
		except("1.5")
		in.Send(edit{Kind: remove, Row: row{A: id}, Ends: true})
	}
	distinct("2")
	except()
}
