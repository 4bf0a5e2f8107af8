package manual_test

import (
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

func TestOrdersOfTheLastHour(test *testing.T) {
	type Order struct{ Placed time.Time }
	noon := time.Date(2026, 3, 14, 12, 0, 0, 0, time.UTC)
	h := streamtest.New(test, streamtest.WithTime(noon.Add(59*time.Second)))
	t := h.Topology()
	placings := stream.From(t, "in", stream.Slice(Order{noon.Add(-time.Hour)}, Order{noon.Add(-59 * time.Minute)}))
	orders := table.Load(placings, "orders", func(o Order) time.Time { return o.Placed })

	now := table.Clock(t, "now", time.Minute)
	placed := func(o Order) time.Time { return o.Placed }
	hourAgo := func(now time.Time) time.Time { return now.Add(-time.Hour) }
	recent := table.Compare(orders, now, placed, hourAgo).Above("recent")

	out := streamtest.Out(h, "out", table.Changes(recent, "changes"))
	h.Advance(2 * time.Second)
	got := out.Values()
	if len(got) != 2 || got[0].N != 1 || got[1].N != -1 {
		test.Errorf("got %v, want one order that comes and leaves", got)
	}
}
