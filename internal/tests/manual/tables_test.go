package manual_test

import (
	"slices"
	"testing"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

type Holding struct {
	Owner, Bank string
	Cents       int64
}

func byBank(transactions stream.Stream[[]Holding]) table.Table[stream.Entry[string, int64]] {
	log := table.Transactions(transactions, "log", func([]Holding) bool { return true })
	holdings := table.From(log, "holdings", func(changed []Holding, to *table.Editor[string, Holding]) error {
		for _, h := range changed {
			to.Put(h.Owner, h)
		}
		return nil
	})
	return table.Group(holdings, "banks", func(h Holding) string { return h.Bank },
		table.Sum(func(h Holding) int64 { return h.Cents }))
}

func TestTransferWithinABank(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[[]Holding](h, "in")
	out := streamtest.Out(h, "out", table.Changes(byBank(in.Stream()), "changes"))

	in.Send([]Holding{{"ada", "north", 70}, {"bob", "north", 30}})
	in.Send([]Holding{{"ada", "north", 20}, {"bob", "north", 80}}) // changes no total
	in.Send([]Holding{{"bob", "south", 80}})
	h.Settle()

	var got [][2]int64
	for _, c := range out.Values() {
		got = append(got, [2]int64{c.N, c.Row.Value})
	}
	if want := [][2]int64{{1, 100}, {-1, 100}, {1, 20}, {1, 80}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
