package tables_test

import (
	"context"
	"math"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

func TestDeclarationsThatAreRefused(t *testing.T) {
	for want, declare := range map[string]func(in stream.Stream[edit]){
		"read one stream of one task": func(in stream.Stream[edit]) { rowsOf(in.Parallel(2)) },
		"its function is nil":         func(in stream.Stream[edit]) { table.Group(rowsOf(in), "g", row.key, table.Sum[row, int64](nil)) },
		"take at least 1":             func(in stream.Stream[edit]) { table.Top(rowsOf(in), "t", 0, row.key, row.key) },
		"have no order":               func(in stream.Stream[edit]) { table.Top(rowsOf(in), "t", 1, row.key, func(row) []int { return nil }) },
		"so it has one":               func(in stream.Stream[edit]) { table.Changes(rowsOf(in), "c").Parallel(2) },
		"its rows cannot be kept": func(in stream.Stream[edit]) {
			table.Distinct(table.Map(rowsOf(in), "m", func(row) func() { return nil }), "d")
		},
		"cannot share rounds": func(in stream.Stream[edit]) {
			rows := rowsOf(in)
			again := table.Latest(stream.Map(table.Changes(rows, "c"), "m", func(c table.Change[row]) row { return c.Row }), "again", row.key, nil)
			table.Join(rows, again, row.key, row.key).Inner("j")
		},
	} {
		top := stream.New("refused")
		declare(stream.From(top, "in", new(tape)))
		if _, err := askback.Plan(top); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestTablesNeedExactlyOnce(t *testing.T) {
	top := stream.New("refused")
	rowsOf(stream.From(top, "in", new(tape)))
	if _, err := askback.Plan(top, askback.WithStrategy(strategy.Ack)); err == nil || !strings.Contains(err.Error(), "a table would stay wrong") {
		t.Errorf("got %v", err)
	}
}

func TestWrongResultsAreLoud(t *testing.T) {
	calls := int64(0)
	unsteady := func(in table.Table[row]) table.Table[row] {
		return table.Map(in, "unsteady", func(r row) row {
			calls++
			return row{A: calls}
		})
	}
	out := func(h *streamtest.Harness, of table.Table[row]) {
		streamtest.Out(h, "out", table.Changes(of, "changes"))
	}
	for name, c := range map[string]struct {
		declare func(*streamtest.Harness, table.Table[row])
		want    string
	}{
		"changes": {func(h *streamtest.Harness, in table.Table[row]) { out(h, unsteady(in)) }, "was never added"},
		"top":     {func(h *streamtest.Harness, in table.Table[row]) { out(h, table.Distinct(unsteady(in), "d")) }, `step "d": the row {A:`},
		"join": {func(_ *streamtest.Harness, in table.Table[row]) {
			table.Join(unsteady(in), in, row.key, row.key).Inner("j")
		}, `step "j": the row {A:`},
		"group": {func(_ *streamtest.Harness, in table.Table[row]) {
			table.Group(unsteady(in), "g", row.key, table.Count[row]())
		}, "was never added"},
		"overflow": {func(_ *streamtest.Harness, in table.Table[row]) {
			table.Group(in, "g", func(row) int64 { return 0 }, table.Sum(func(row) int64 { return math.MaxInt64 }))
		}, "does not fit into int64"},
		"one key": {func(_ *streamtest.Harness, in table.Table[row]) {
			same := table.Map(in, "same", func(r row) counted { return counted{Value: r.A} })
			table.To(same, "out", mirror{new(discard)})
		}, "two rows have one key"},
	} {
		h := streamtest.New(t)
		in := streamtest.In[edit](h, "in")
		c.declare(h, rowsOf(in.Stream()))
		in.Send(edit{Row: row{A: 1}}, edit{Row: row{A: 2}}, edit{Row: row{A: 3}, Ends: true})
		in.Send(edit{Kind: remove, Row: row{A: 1}, Ends: true})
		if err := h.TryFinish(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error with %q", name, err, c.want)
		}
	}
}

func TestCompleteLogMustBeginItsTables(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[edit](h, "in")
	table.From(table.Transactions(in.Stream(), "log", func(edit) bool { return true }).Complete("ask again"), "rows", func(e edit, to *table.Editor[int64, row]) error {
		to.Put(e.Row.A, e.Row)
		return nil
	})
	in.Send(edit{})
	if err := h.TrySettle(); err == nil || !strings.Contains(err.Error(), "began empty after its source had sent its rows: to have it send them again, ask again") {
		t.Errorf("got %v", err)
	}
}

func TestChangedKeyOfABaseTableIsLoud(t *testing.T) {
	h, shift := streamtest.New(t), int64(0)
	in := streamtest.In[row](h, "in")
	table.Latest(in.Stream(), "rows", func(r row) int64 { return r.A + shift }, nil)
	in.Send(row{A: 1})
	h.Checkpoint()
	shift++
	h.Restart()
	if err := h.TryFinish(); err == nil || !strings.Contains(err.Error(), "under another key") {
		t.Errorf("got %v", err)
	}
}

type discard struct{}

func (d *discard) New() stream.Writer[table.Write[counted]]        { return d }
func (*discard) Write(context.Context, table.Write[counted]) error { return nil }
