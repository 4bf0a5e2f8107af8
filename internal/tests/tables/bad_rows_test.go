package tables_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

// undecodable is the text of a row that its source cannot decode.
const undecodable = "?"

// fallibleRows is rowsOf for a source that can fail at field C.
func fallibleRows(in stream.Stream[edit]) table.Table[row] {
	log := table.Transactions(in, "log", func(e edit) bool { return e.Ends })
	return table.From(log, "rows", func(e edit, to *table.Editor[int64, row]) error {
		switch e.Kind {
		case remove:
			to.Delete(e.Row.A)
		case empty:
			to.Clear()
		case keepC:
			to.Patch(e.Row.A, e.Row, []string{"C"})
		default:
			to.Put(e.Row.A, e.Row)
			if e.Row.C == undecodable {
				to.Fail(e.Row.A, "C", fmt.Errorf("row %d: column c is no text", e.Row.A))
			}
		}
		return nil
	})
}

// shares fails in a Map if B is 0, and in the function of a key if B is 1.
func shares(rows table.Table[row]) table.Table[row] {
	each := table.Map(rows, "each", func(r row) row { return row{A: 60 / r.B, B: r.B, C: r.C} })
	sums := table.Group(each, "sums", func(r row) string { return r.C[:1+0*(1/(r.B-1))] }, table.Sum(row.key))
	return table.Map(sums.Parallel(2), "flat", func(e stream.Entry[string, int64]) row { return row{B: e.Value, C: e.Key} })
}

// sharesOf is the result of shares, and whether there is one.
func sharesOf(rows map[int64]row) (bag, bool) {
	sums := map[string]int64{}
	for _, r := range rows {
		if r.B < 2 || r.C == undecodable {
			return nil, false
		}
		sums[r.C] += 60 / r.B
	}
	result := bag{}
	for key, sum := range sums {
		result[row{B: sum, C: key}] = 1
	}
	return result, true
}

// randomEdit applies an edit to the rows, and returns it. One in five puts a bad row.
func randomEdit(random *rand.Rand, rows map[int64]row) edit {
	e := edit{Row: row{A: random.Int64N(4), B: 2 + random.Int64N(4), C: string(rune('a' + random.IntN(2)))}}
	old, there := rows[e.Row.A]
	switch kind := random.IntN(20); {
	case kind < 2:
		e.Row.B = int64(kind)
	case kind < 4:
		e.Row.C = undecodable
	case kind < 7:
		e.Kind = remove
		delete(rows, e.Row.A)
		return e
	case kind < 8:
		e.Kind = empty
		clear(rows)
		return e
	case kind < 11 && there:
		e.Kind = keepC
		rows[e.Row.A] = row{e.Row.A, e.Row.B, old.C}
		return e
	}
	rows[e.Row.A] = e.Row
	return e
}

// After each transaction the result is that of the last one without a bad row.
func TestResultStaysAtItsLastGoodRound(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	h := streamtest.New(t)
	in := streamtest.In[edit](h, "in")
	out := streamtest.Out(h, "out", table.Changes(shares(fallibleRows(in.Stream()).Parallel(2)), "changes"))
	h.Start()
	rows, want, bad := map[int64]row{}, bag{}, 0
	for i := range 400 {
		for n := random.IntN(3); n >= 0; n-- {
			e := randomEdit(random, rows)
			e.Ends = n == 0
			in.Send(e)
		}
		if random.IntN(4) == 0 {
			h.KillAt(h.Steps()+random.IntN(40), h.Tasks()[random.IntN(len(h.Tasks()))])
		}
		h.Advance(2 * time.Second)
		switch random.IntN(20) {
		case 0:
			h.Checkpoint()
		case 1:
			h.Restart()
			h.Advance(2 * time.Second)
		}
		result, good := sharesOf(rows)
		if good {
			want = result
		} else {
			bad++
		}
		got := bag{}
		for _, c := range out.Values() {
			got[c.Row] += c.N
		}
		maps.DeleteFunc(got, func(_ row, n int64) bool { return n == 0 })
		if !maps.Equal(got, want) {
			t.Fatalf("after transaction %d, with the rows %v: got %v, want %v", i, rows, got, want)
		}
	}
	if bad < 40 || bad > 360 {
		t.Errorf("%d of 400 rounds were bad", bad)
	}
}

func TestRowWithinATransactionFailsNothing(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[edit](h, "in")
	out := streamtest.Out(h, "out", table.Changes(shares(fallibleRows(in.Stream())), "changes"))
	in.Send(edit{Row: row{1, 2, "a"}, Ends: true})
	in.Send(edit{Row: row{2, 0, "a"}}, edit{Row: row{2, 3, undecodable}}, edit{Row: row{2, 3, "b"}, Ends: true})
	h.Finish()
	if got := out.Values(); len(got) != 2 || got[1].Row != (row{B: 20, C: "b"}) {
		t.Errorf("got %v", got)
	}
}

func TestInputThatEndsWithABadRowFails(t *testing.T) {
	for want, bad := range map[string]row{
		"row 2: column c is no text": {2, 2, undecodable},
		`step "each"`:                {2, 0, "a"},
		`step "sums-keys"`:           {2, 1, "a"},
	} {
		h := streamtest.New(t)
		in := streamtest.In[edit](h, "in")
		streamtest.Out(h, "out", table.Changes(shares(fallibleRows(in.Stream())), "changes"))
		in.Send(edit{Row: row{1, 2, "a"}, Ends: true}, edit{Row: bad, Ends: true})
		if err := h.TryFinish(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// Two rows with one key of a mirror are bad rows. The problem outlives a kill and a change of plan.
func TestClashIsShownUntilItIsCorrected(t *testing.T) {
	in := &tape{log: []edit{
		{Row: row{1, 5, "a"}, Ends: true},
		{Row: row{2, 6, "a"}, Ends: true},
		{Row: row{3, 7, undecodable}, Ends: true},
		{Row: row{2, 6, "b"}, Ends: true},
		{Row: row{3, 7, "c"}, Ends: true},
	}}
	copied, _ := newReplica(t)
	first := bag{{C: "a"}: 5}
	last := bag{{C: "a"}: 5, {C: "b"}: 6, {C: "c"}: 7}
	copied.allow([]bag{first, last})
	dir := askback.WithDir(filepath.Join(t.TempDir(), "job"))
	job := func(tasks int) *stream.Topology {
		top := stream.New("clash")
		rows := fallibleRows(stream.From(top, "in", in)).Parallel(tasks)
		flat := table.Map(rows, "flat", func(r row) counted { return counted{Key: row{C: r.C}, Value: r.B} })
		table.To(flat, "out", copied.mirror())
		return top
	}
	shows := func(run *running, text string) {
		t.Helper()
		run.await(t, func() bool { return strings.Contains(run.badRows(), text) })
	}
	in.released.Store(1)
	run := start(t, job(1), dir)
	run.await(t, func() bool { return copied.shows(first) })
	in.released.Store(2)
	shows(run, "two rows have one key")
	in.released.Store(4)
	shows(run, "until a bad row is corrected: row 3: column c is no text")
	run.stop(t)

	run = start(t, job(2), dir)
	shows(run, "row 3")
	run.crash()

	run = start(t, job(2), dir)
	shows(run, "row 3")
	in.released.Store(5)
	run.await(t, func() bool { return copied.shows(last) && run.badRows() == "" })
}

func TestEnrichWaitsWhileItsTableHasABadRow(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
		orders, edits := streamtest.In[order](h, "orders"), streamtest.In[edit](h, "edits")
		customers := fallibleRows(edits.Stream())
		out := streamtest.Out(h, "out", table.Enrich(orders.Stream(), customers, order.customer, row.key).Left("named"))
		edits.Send(edit{Row: row{A: 1, C: "ada"}, Ends: true})
		edits.Send(edit{Row: row{A: 2, C: undecodable}}, edit{Row: row{A: 3, C: "eve"}, Ends: true})
		h.Settle()
		orders.Send(order{Customer: 2}, order{Customer: 3})
		h.Settle()
		edits.Send(edit{Row: row{A: 2, C: "bob"}, Ends: true})
		h.Settle()
		if got := names(out.Values()); !slices.Equal(got, []string{"bob", "eve"}) {
			t.Errorf("got %q", got)
		}
	})
}
