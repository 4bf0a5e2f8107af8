package task

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/task/inflight"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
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
		f, err := g.Export(ch, at, w, yield)
		if err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	return all, nil
}

// A landing is the part of an import that waits for the end of the savepoint: only that tells what
// is in flight.
type landing struct {
	*savepoints
	cargo  inflight.Cargo
	clocks []heldClock
	routes []*inflight.Route // that this task sends on
	timed  bool              // the watermarks in flight count
}

// A heldClock is an entry for which inflight.IsClock holds.
type heldClock struct {
	savepoint.Entry
	was  string // its step's name in the savepoint
	task int    // the index of the one that wrote it
}

// plan finds the routes, and returns what it refuses.
func (l *landing) plan(was *savepoint.Manifest, choices savepoint.Choices) error {
	routes, changes := routesOf(l.cfg.Plan, was, choices)
	if err := l.skipListed(was, routes); err != nil {
		return err
	}
	for _, r := range routes {
		if r.Unsure && r.Edge.To == l.cfg.Task.Operator {
			if err := l.cargo.Deal(r, l.expect); err != nil {
				return err
			}
		}
	}
	l.routes = slices.DeleteFunc(routes, func(r *inflight.Route) bool { return r.Sender != l.cfg.Task.Operator })
	l.timed = !slices.ContainsFunc(was.Steps, func(s savepoint.Step) bool {
		return s.Settings.Kind == meaning.AssignTime && slices.Contains(choices.Drop, s.Name)
	})
	l.clocks = slices.DeleteFunc(l.clocks, func(c heldClock) bool {
		return c.task != l.cfg.Task.Alias.Index && !operator.IsCount(c.Key) && inflight.Uneven(was, c.was)
	})
	return changes.Err()
}

// expect notes the origin of a tuple that comes to this task.
func (l *landing) expect(d *inflight.Delivery) error {
	if d.Via.Target == l.cfg.Task {
		l.snapshots.sink.outage.Origins.Add(msgid.ID{Channel: d.Via.ID, Seq: d.Seq}, d.Origin)
	}
	return nil
}

// send passes this task's share of the tuples on: to channels, or to fused steps.
func (l *landing) send(fused bool) error {
	if fused && l.phase.mayRollBack() { // the steps run, so that a fault in them shows
		release := l.portable().Withhold()
		defer func() { l.snapshots.sink.rehearsed = release() }()
	}
	for i, r := range l.routes {
		// The watermarks of a call go to all outputs, so no tuple of another route may follow them.
		if timed := l.timed && (!fused || i == len(l.routes)-1); fused == (r.Edge == nil) {
			if err := l.sendOn(r, timed); err != nil {
				return l.withRemedy(err, r)
			}
		}
	}
	return nil
}

// withRemedy adds to the error of a route what the user can do. A fused sink is first called after the probation.
// The state has then moved, and cannot move again before the import is complete.
func (l *landing) withRemedy(err error, r *inflight.Route) error {
	var remedy string
	switch {
	case bolt.IsOutage(err):
		return err
	case l.phase.mayRollBack():
		remedy = "repair the program, or give them all up with --drop-state " + r.Flights[0].To + savepoint.FlightSuffix
	default:
		remedy = "repair the program, and keep its plan until they are written; " +
			"a new Filter directly before that step keeps the plan, and can leave some out"
	}
	return fmt.Errorf("%w\nthis concerns the tuples in flight to step %q: %s", err, r.To, remedy)
}

func (l *landing) sendOn(r *inflight.Route, timed bool) (err error) {
	var out *stream
	if r.Edge != nil {
		out = l.outputs.along(r.Edge)
	}
	var (
		flight *savepoint.Flight
		fields *tuple.Fields
		enter  operator.Entrance
	)
	t, now := l.cfg.Task, noTime
	if r.Unsure {
		way := &out.routes[0]
		way.outs, way.steering = make([]*outputChannel, 1), &lane.Steering{Key: 1}
		return l.cargo.Deal(r, func(d *inflight.Delivery) error {
			if d.Via.Source != t {
				return nil
			}
			way.outs[0], way.numbers = &l.outputs.channels[d.Via.Out], []int32{int32(d.Via.Out)}
			if l.outputs.next(way.outs[0]) != d.Seq {
				return fmt.Errorf("step %q emits while it imports its state, so the sink cannot tell which of them it has written", r.From)
			}
			if d.Flight != flight {
				if fields, enter, err = l.entrance(r, d.Flight, out); err != nil {
					return err
				}
				flight = d.Flight
			}
			return cmp.Or(sendPiece(&inflight.Piece{Payload: d.Item, First: d.Seq, Target: d.Target}, fields, enter), l.outputs.err)
		})
	}
	for _, p := range l.cargo.Of(r) {
		switch first := p.Flight.Fields[:min(1, len(p.Flight.Fields))]; { // a plan's tables begin with a round of its own
		case slices.Contains(first, operator.ItemField):
			continue
		case slices.Contains(first, operator.RecordField):
			timed = false
		}
		if timed && p.Watermark > now && eventtime.Moment(p.Watermark).Known() {
			if now = p.Watermark; out != nil {
				out.putMark(tuple.AppendWatermark(nil, now))
			} else if err := l.portable().PassWatermark(r.Call, now); err != nil {
				return err
			}
		}
		if p.Flight.Tuples == 0 || p.Sender.Target(t.Operator.Parallel) != t.Alias.Index {
			continue
		}
		if p.Flight != flight {
			if fields, enter, err = l.entrance(r, p.Flight, out); err != nil {
				return err
			}
			flight = p.Flight
		}
		if r.Pins {
			out.routes[0].steering, out.routes[0].stateful = &lane.Steering{Key: p.Target}, false
		}
		if err := sendPiece(&p, fields, enter); err != nil {
			return err
		}
	}
	return l.outputs.err
}

func sendPiece(p *inflight.Piece, fields *tuple.Fields, enter operator.Entrance) error {
	var cur tuple.Cursor
	for cur.Reset(p.Payload, tuple.Origin{First: p.First, Fields: fields}); ; {
		item, err := cur.Next()
		if item == tuple.Data {
			// Where no key has travelled with it, all tuples of one earlier task count as one key.
			key, _ := cur.Tuple().KeyHash()
			err = enter(cur.Tuple(), cmp.Or(lane.Key(key), p.Target))
		}
		if err != nil || item == tuple.None {
			return err
		}
	}
}

// entrance returns what takes the tuples of a flight. Fields are found by their names.
func (l *landing) entrance(r *inflight.Route, f *savepoint.Flight, out *stream) (*tuple.Fields, operator.Entrance, error) {
	fields, err := tuple.NewFields(f.Fields...)
	if err != nil {
		return nil, nil, err
	}
	if out == nil {
		enter, err := l.portable().Enter(r.Call, fields)
		return fields, enter, err
	}
	if enter, err := l.portable().EnterStream(out.name, fields, out); enter != nil || err != nil {
		return fields, enter, err
	}
	return fields, func(t tuple.Tuple, _ lane.Key) error {
		row := out.Row()
		for _, name := range r.Fields {
			row.Raw(t.Raw(fields.Index(name)))
		}
		return cmp.Or(t.Err(), row.Emit())
	}, nil
}

// along returns an emitter for one edge alone. The other readers of its stream get nothing.
func (o *outputs) along(e *topology.Edge) *stream {
	whole := o.on(e.Stream.Name)
	s := &stream{to: o, name: whole.name, routes: []route{whole.routes[slices.Index(e.Stream.Edges, e)]}}
	s.row = tuple.NewRow(e.Stream.Fields, s)
	return s
}

// putMark appends a mark to the channels of such an emitter.
func (s *stream) putMark(mark []byte) {
	for _, ch := range s.routes[0].outs {
		s.to.put(ch, mark)
		ch.marks++
	}
}
