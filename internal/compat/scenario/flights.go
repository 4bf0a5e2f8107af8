//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6

package scenario

import (
	"context"
	"errors"
	"time"

	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// flights fails on a tuple while it is saved. So its savepoint has tuples in flight, with watermarks
// between them.
var flights = Scenario{Shape: "flights", Build: buildFlights, Got: Published, Want: wantFlights, Fails: true}

func init() { All = append(All, under(flights, strategy.Backtrack)...) }

func buildFlights(e *Env) topology.Topology {
	t := stream.New("flights")
	all := stream.AssignTime(e.events(t, "events", stream.Generate(e.Size, eventOf)), "time", event.time, time.Second)
	checked := stream.TryMap(all, "check", func(_ context.Context, v event) (event, error) {
		if e.Fails && v.N == e.Size/8 {
			return v, errors.New("the bug that the next program mends")
		}
		return v, nil
	}).Isolate()
	users := stream.Window(stream.KeyBy(checked, event.user), stream.Tumbling(width)).DropLate()
	e.write(results(stream.AggregateWindow(users, "numbers", stream.Collect(numbers)).Parallel(2), "numbers"))
	return t
}

func wantFlights(size int64) (want []string) {
	for user, all := range group(eventsOf(size), event.user) {
		for start, of := range group(all, func(v event) time.Time { return v.At.Truncate(width) }) {
			want = append(want, line("numbers", user, start, start.Add(width), numbers(of)))
		}
	}
	return want
}
