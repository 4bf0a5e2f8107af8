package task

import (
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task/inflight"
	"github.com/askback/askback/topology"
)

// graphOf returns the steps of a plan and their links. It makes the operators as declare does.
func graphOf(plan *topology.Plan) *inflight.Graph {
	g := new(inflight.Graph)
	for _, op := range plan.Operators {
		if op.System {
			continue
		}
		made := newOperator(op)
		g.Add(op, made.outline(op), made.typed)
		made.discard()
	}
	return g
}

// routesOf returns where a plan takes the tuples that a savepoint holds in flight.
func routesOf(plan *topology.Plan, was *savepoint.Manifest, choices savepoint.Choices) ([]*inflight.Route, savepoint.Changes) {
	if len(was.Flights) == 0 {
		return nil, nil
	}
	return graphOf(plan).Routes(was, choices)
}

// exportFlights writes the tuples that wait for a parked task.
func (d *savepoints) exportFlights(yield func(*savepoint.Entry)) (all []savepoint.Flight, _ error) {
	if len(d.machine.Status().Unconsumed) == 0 {
		return nil, nil
	}
	g, inputs := graphOf(d.cfg.Plan), d.snapshots.clock.eventTime.inputs
	for i, ch := range d.cfg.Task.In {
		at := noTime
		if inputs != nil {
			if at = inputs[i].at; inputs[i].unused {
				at = allTime
			}
		}
		sink := d.snapshots.sink
		w := inflight.Waiting{Frames: sink.unsaved(i), GivenUp: sink.givenUp.Of(ch.ID), Away: sink.outage.Steps}
		w.Origins = sink.origins(ch.ID, w.Frames)
		flights, err := g.Export(ch, at, w, yield)
		if err != nil {
			return nil, err
		}
		all = append(all, flights...)
	}
	return all, nil
}
