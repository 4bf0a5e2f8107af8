//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6

package scenario

import (
	"cmp"
	"maps"
	"slices"

	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	query "github.com/askback/askback/table"
	"github.com/askback/askback/topology"
)

func init() { All = append(All, under(tables, strategy.Backtrack, strategy.Barrier)...) }

// tables has each kind of step of package table. An event replaces the row of its slot, and seven
// are a transaction. The lines are the rows that the changes add up to.
var tables = Scenario{
	Shape: "tables", Got: Published,
	Build: func(e *Env) topology.Topology {
		t := stream.New("tables")
		events := e.events(t, "events", stream.Generate(e.Size, eventOf))
		log := query.Transactions(events, "log", func(v event) bool { return v.N%7 == 6 })
		slots := query.From(log, "slots", func(v event, to *query.Editor[int64, event]) error {
			to.Put(placeOf(v), v)
			return nil
		}).Parallel(2)
		users := query.Group(slots, "users", event.user, query.Both(query.Sum(event.amount), query.Max(event.amount), func(sum, most int64) int64 { return sum + most }))
		best := query.Top(slots, "best", 2, event.user, func(v event) int64 { return v.N })
		pairs := query.Join(best, users, event.user, func(u stream.Entry[string, int64]) string { return u.Key }).Inner("pairs")
		lines := query.Map(pairs, "lines", func(p query.Pair[event, stream.Entry[string, int64]]) string {
			return line(p.Left.User, p.Left.N, p.Right.Value)
		})
		byRow := stream.KeyBy(query.Changes(lines, "changes"), func(c query.Change[string]) string { return c.Row })
		copies := stream.Aggregate(byRow, "copies", func(n *int64, c query.Change[string]) { *n += c.N })
		there := stream.Filter(copies, "there", func(r stream.Entry[string, int64]) bool { return r.Value != 0 })

		names := query.Load(stream.From(t, "names", stream.Slice("user1", "user2")), "known", func(name string) string { return name })
		known := query.Enrich(events, names, event.user, func(name string) string { return name }).Inner("enriched")
		e.write(entries(there, "row"), stream.Map(known, "enriched-line", func(p query.Pair[event, string]) string { return line(p.Right, p.Left.N) }))
		return t
	},
	Want: func(size int64) (want []string) {
		slots := map[int64]event{}
		for _, v := range eventsOf(size) {
			if slots[placeOf(v)] = v; v.User == "user1" || v.User == "user2" {
				want = append(want, line(v.User, v.N))
			}
		}
		for user, rows := range group(slices.Collect(maps.Values(slots)), event.user) {
			sum := slices.MaxFunc(rows, func(a, b event) int { return cmp.Compare(a.Amount, b.Amount) }).Amount
			for _, v := range rows {
				sum += v.Amount
			}
			slices.SortFunc(rows, func(a, b event) int { return cmp.Compare(b.N, a.N) })
			for _, v := range rows[:min(2, len(rows))] {
				want = append(want, line("row", line(user, v.N, sum), 1))
			}
		}
		return want
	},
}

// placeOf leaves a third of the rows as they were first put, so these must come from the fixture.
func placeOf(v event) int64 {
	if v.N%3 == 0 {
		return -v.N
	}
	return v.N % 500
}
