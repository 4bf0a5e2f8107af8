package sim

import (
	"slices"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/topology"
)

// isDown is asked before and after each access of a sink to its books. In every second troubled world
// one sink at a time has an outage that lasts through handovers.
func (w *World) isDown(sink string) bool {
	switch t := &w.deploy.trouble; {
	case !w.troubled() || w.scenario.Seed%2 == 0:
	case t.down == "" && w.faulty && w.luck.IntN(30) == 0:
		t.down = sink
	case t.down == sink && w.luck.IntN(40) == 0:
		t.down = ""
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
