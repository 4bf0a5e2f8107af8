//go:build !format1 && !format2

package scenario

import (
	"context"
	"net/netip"
	"time"
	_ "time/tzdata" // for a host without zones

	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// orders has the steps that format 3 brought: Lookup, Deduplicate, Sort, calendar windows, deleted rows, keys with a
// form of their own, and times in a named zone.
var orders = Scenario{Shape: "orders", Build: buildOrders, Got: Published, Want: wantOrders}

func init() { All = append(All, under(orders, strategy.Backtrack, strategy.Barrier)...) }

// Its days end at 00:00 UTC, after 1,800 events.
var london = func() *time.Location {
	zone, err := time.LoadLocation("Europe/London")
	if err != nil {
		panic(err)
	}
	return zone
}()

func orderOf(n int64) event {
	v := eventOf(n)
	v.At = v.At.In(london)
	return v
}

func (v event) address() netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(v.N % 5)}) }
func (v event) withdrawn() bool     { return v.N%30 == 0 }
func (v event) version() bool       { return v.N%10 == 0 }
func (v event) row() int64          { return 0 }

func doubled(_ context.Context, v event) (event, error) {
	v.Amount *= 2
	return v, nil
}

func buildOrders(e *Env) topology.Topology {
	t := stream.New("orders")
	all := stream.AssignTime(e.events(t, "events", stream.Generate(e.Size, orderOf)), "time", event.time, 5*time.Second)
	asked := stream.Lookup(all, "ask", doubled).Parallel(2)
	once := stream.KeyBy(asked, event.user).Deduplicate("once", pause).DropLate()
	days := stream.AggregateWindow(stream.Window(stream.KeyBy(asked, event.address), stream.Days(london)).DropLate(), "days", stream.Sum(event.amount))
	rows := stream.Enrich(stream.KeyBy(stream.Sort(all, "sort").DropLate(), event.row), stream.KeyBy(stream.Filter(all, "versions", event.version), event.row))
	e.write(
		stream.Map(once, "once-line", func(v event) string { return line("once", v.N, v.At.Location(), v.Amount) }),
		stream.Map(days, "days-line", func(r stream.Result[netip.Addr, int64]) string { return line("day", r.Key, r.Start, r.Value) }),
		stream.Map(rows.DeleteWhen(event.withdrawn).DropLate().Inner("rows"), "rows-line", func(p stream.Pair[event, event]) string {
			return line("row", p.Left.N, p.Right.N, p.Right.At.Location())
		}),
	)
	return t
}

func wantOrders(size int64) (want []string) {
	type day struct {
		address netip.Addr
		start   time.Time
	}
	passed, days := map[string]time.Time{}, map[day]int64{}
	for n := range size {
		v := orderOf(n)
		if last, ok := passed[v.User]; !ok || v.At.Sub(last) >= pause {
			passed[v.User], want = v.At, append(want, line("once", n, london, 2*v.Amount))
		}
		days[day{v.address(), time.Date(v.At.Year(), v.At.Month(), v.At.Day(), 0, 0, 0, 0, london)}] += 2 * v.Amount
		if version := orderOf(n - n%10); !version.withdrawn() {
			want = append(want, line("row", n, version.N, london))
		}
	}
	for d, total := range days {
		want = append(want, line("day", d.address, d.start, total))
	}
	return want
}
