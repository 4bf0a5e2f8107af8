package tables_test

import (
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

type order struct {
	Customer int64
	At       time.Time
}

func (o order) customer() int64 { return o.Customer }
func (r row) key() int64        { return r.A }

func rowsOf(in stream.Stream[edit]) table.Table[row] {
	return table.From(table.Transactions(in, "log", func(e edit) bool { return e.Ends }), "rows", func(e edit, to *table.Editor[int64, row]) error {
		if e.Kind == remove {
			to.Delete(e.Row.A)
		} else {
			to.Put(e.Row.A, e.Row)
		}
		return nil
	})
}

func names(pairs []table.Pair[order, row]) (all []string) {
	for _, p := range pairs {
		all = append(all, p.Right.C)
	}
	return all
}

func TestEnrichWaitsForTheFirstRoundOnly(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		orders, edits := streamtest.In[order](h, "orders"), streamtest.In[edit](h, "edits")
		out := streamtest.Out(h, "out", table.Enrich(orders.Stream(), rowsOf(edits.Stream()), order.customer, row.key).Left("named"))
		want := func(all ...string) {
			t.Helper()
			if h.Settle(); !slices.Equal(names(out.Values()), all) {
				t.Fatalf("got %q, want %q", names(out.Values()), all)
			}
		}
		orders.Send(order{Customer: 1}, order{Customer: 2})
		edits.Send(edit{Row: row{A: 1, C: "ada"}})
		want()
		edits.Send(edit{Row: row{A: 2, C: "bob"}, Ends: true}, edit{Row: row{A: 1, C: "eve"}})
		want("ada", "bob")
		orders.Send(order{Customer: 1}, order{Customer: 3})
		want("ada", "bob", "ada", "")
		edits.Send(edit{Kind: remove, Row: row{A: 2}, Ends: true})
		h.Settle()
		orders.Send(order{Customer: 1}, order{Customer: 2})
		want("ada", "bob", "ada", "", "eve", "")
	})
}

// The orders of a stop come at once after the start, and their customers only later.
func TestEnrichWaitsForItsTableAtEachStart(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		orders, edits := streamtest.In[order](h, "orders"), streamtest.In[edit](h, "edits")
		log := table.Transactions(edits.Stream(), "log", func(e edit) bool { return e.Ends }).Complete("")
		customers := table.From(log, "rows", func(e edit, to *table.Editor[int64, row]) error {
			if e.Kind == empty {
				to.Clear()
			}
			to.Put(e.Row.A, e.Row)
			return nil
		})
		out := streamtest.Out(h, "out", table.Enrich(orders.Stream(), customers, order.customer, row.key).Left("named"))
		edits.Send(edit{Kind: empty, Row: row{A: 1, C: "ada"}, Ends: true})
		orders.Send(order{Customer: 1})
		h.Advance(100 * time.Millisecond)
		h.Restart()
		orders.Send(order{Customer: 2})
		h.Advance(200 * time.Millisecond)
		edits.Send(edit{Row: row{A: 2, C: "bob"}, Ends: true})
		h.Advance(100 * time.Millisecond)
		if got := names(out.Values()); !slices.Equal(got, []string{"ada", "bob"}) {
			t.Errorf("got %q", got)
		}
	})
}

// Neither the wait for the table nor its rounds make a value late, and a silent table holds no window open.
func TestEnrichKeepsTheEventTimeOfItsStream(t *testing.T) {
	for _, end := range []bool{false, true} {
		h := streamtest.New(t, streamtest.WithTime(epoch.AddDate(5, 0, 0)))
		orders, edits := streamtest.In[order](h, "orders"), streamtest.In[edit](h, "edits")
		timed := stream.AssignTime(orders.Stream(), "timed", func(o order) time.Time { return o.At }, 0)
		named := table.Enrich(timed, rowsOf(edits.Stream()).Parallel(2), order.customer, row.key).Inner("named").Parallel(3)
		minutes := stream.Window(stream.KeyBy(named, func(p table.Pair[order, row]) string { return p.Right.C }), stream.Tumbling(time.Minute)).DropLate()
		out := streamtest.Out(h, "out", minutes.Count("count"))
		for i := range 181 {
			orders.Send(order{int64(i % 2), epoch.Add(time.Duration(i) * time.Second)})
		}
		want := int64(180)
		if end {
			orders.Close()
			want++
		}
		h.Settle()
		edits.Send(edit{Row: row{A: 0, C: "ada"}}, edit{Row: row{A: 1, C: "bob"}, Ends: true})
		h.Advance(time.Second)
		var got int64
		for _, r := range out.Values() {
			got += r.Value
		}
		if got != want || h.Late() > 0 {
			t.Errorf("end of the stream %t: windows have %d values, want %d; %d were late", end, got, want, h.Late())
		}
	}
}

// An empty key is encoded alike whether or not the task has had another before it.
func TestEmptyKeys(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		in := streamtest.In[row](h, "in")
		log := table.Transactions(in.Stream(), "log", func(row) bool { return true })
		rows := table.From(log, "rows", func(r row, to *table.Editor[string, row]) error {
			if r.A > 0 {
				to.Put(r.C, r)
			}
			return nil
		})
		sums := table.Group(rows, "sums", func(r row) string { return r.C }, table.Sum(row.key))
		out := streamtest.Out(h, "out", table.Changes(sums, "changes"))
		in.Send(row{A: 1, C: "a"})
		h.Checkpoint()
		in.Send(row{}, row{A: 2}, row{A: 3})
		if h.Finish(); len(out.Values()) != 4 {
			t.Errorf("got %v, want four changes", out.Values())
		}
	})
}

// Tables of several streams share their rounds. One that is loaded holds all back until it is whole.
func TestTablesOfSeveralStreams(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		live, file := streamtest.In[row](h, "live"), streamtest.In[row](h, "file")
		left := table.Latest(live.Stream(), "left", row.key, func(r row) bool { return r.C == "" })
		right := table.Load(file.Stream().Parallel(2), "right", row.key)
		pairs := table.Join(left, right, func(r row) int64 { return r.B }, row.key).Left("pairs")
		out := streamtest.Out(h, "out", table.Changes(table.Map(pairs, "flat", func(p table.Pair[row, row]) row { return row{C: p.Left.C + p.Right.C} }), "changes"))
		live.Send(row{1, 7, "a"}, row{2, 8, "b"})
		file.Send(row{A: 7, C: "x"})
		h.Advance(50 * time.Millisecond)
		file.Send(row{A: 8, C: "y"})
		file.Close()
		h.Settle()
		live.Send(row{A: 1})
		h.Advance(50 * time.Millisecond)
		var got []row
		for _, c := range out.Values() {
			got = append(got, row{A: c.N, C: c.Row.C})
		}
		if want := []row{{1, 0, "ax"}, {1, 0, "by"}, {-1, 0, "ax"}}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
