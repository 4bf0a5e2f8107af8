package sim

import (
	"slices"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/topology"
)

// mayGoDown follows a commit of records, whose answer is then lost. In every second troubled world
// one sink at a time has such an outage, which lasts through handovers.
func (w *World) mayGoDown(sink string) {
	if w.troubled() && w.scenario.Seed%2 == 1 && w.deploy.down == "" && w.deploy.quietMoves < 4 && w.luck.IntN(3) == 0 {
		w.deploy.down = sink
	}
}

// isDown is asked at each access of a sink to its books, and may end the outage.
func (w *World) isDown(sink string) bool {
	if w.deploy.down == sink && w.luck.IntN(30) == 0 {
		w.deploy.down = ""
	}
	return w.deploy.down == sink
}

// wasDown reports whether a sink was saved without its books.
func wasDown(m *savepoint.Manifest) bool {
	return slices.ContainsFunc(m.Flights, func(f savepoint.Flight) bool { return f.Away != nil })
}

// lacksWritten reports whether such a sink may have written tuples that their restored sender has not
// emitted again. Only the world knows that. The next plan would rightly ask for --write-again.
func (w *World) lacksWritten(h *handover, m *savepoint.Manifest) bool {
	return slices.ContainsFunc(w.plan.Channels, func(ch *topology.Channel) bool {
		away := func(f savepoint.Flight) bool { return slices.Contains(f.Away, ch.Target.Operator.Name) }
		return slices.ContainsFunc(m.Flights, away) && w.delivered[ch.Number] > h.parts[ch.Source.Number].in.core.Status().Outputs[ch.Out].Seq
	})
}
