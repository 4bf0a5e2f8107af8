//go:build !format1 && !format2 && !format3 && !format4 && !format5 && !format6

package scenario

import (
	"time"

	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// periods has a Deduplicate on disk with so many keys that it keeps them in a map for each period.
var periods = Scenario{Shape: "periods", Build: buildPeriods, Got: Published, Want: wantPeriods}

func init() { All = append(All, under(onDisk(periods), strategy.Backtrack)...) }

// remembered is the time of 1,200 events.
const remembered = 2 * time.Minute

// A ticket is one of those that an event shows. Only the repeated ones are written.
type ticket struct {
	ID       int64
	At       time.Time
	Repeated bool
}

// tickets yields twenty new ones, one that is remembered, and one that is forgotten.
func tickets(v event, out func(ticket)) {
	for i := range int64(20) {
		out(ticket{20*v.N + i, v.At, false})
	}
	out(ticket{20*(v.N-1100) + 1, v.At, true})
	out(ticket{20*(v.N-1300) + 2, v.At, true})
}

func buildPeriods(e *Env) topology.Topology {
	t := stream.New("periods")
	all := stream.FlatMap(e.events(t, "events", stream.Generate(e.Size, eventOf)), "tickets", tickets)
	timed := stream.AssignTime(all, "time", func(v ticket) time.Time { return v.At }, 0)
	once := stream.KeyBy(timed, func(v ticket) int64 { return v.ID }).Deduplicate("once", remembered).DropLate()
	e.write(stream.FlatMap(once, "line", func(v ticket, out func(string)) {
		if v.Repeated {
			out(line("once", v.ID))
		}
	}))
	return t
}

func wantPeriods(size int64) (want []string) {
	passed := map[int64]time.Time{}
	for n := range size {
		tickets(eventOf(n), func(v ticket) {
			if last, ok := passed[v.ID]; ok && v.At.Sub(last) < remembered {
				return
			}
			if passed[v.ID] = v.At; v.Repeated {
				want = append(want, line("once", v.ID))
			}
		})
	}
	return want
}
