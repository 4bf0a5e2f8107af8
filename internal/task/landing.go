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
		if fused != (r.Edge == nil) {
			continue
		}
		var err error
		switch together := l.sentWith(r); {
		case r.Unsure:
			err = l.deal(r)
		case together[0] == r:
			// The watermarks of a call go to all outputs, so no tuple of another route may follow them.
			err = l.sendOn(together, l.timed && (!fused || i == len(l.routes)-1))
		}
		if err != nil {
			return l.withRemedy(err, r)
		}
	}
	return nil
}

// sentWith returns the routes whose tuples are sent in one order with those of r, including r. They are the routes to
// one reader, if their streams share a carrier. The tuples for a sink that was down are dealt out route by route.
func (l *landing) sentWith(r *inflight.Route) []*inflight.Route {
	shared := func(ch *topology.Channel) bool { return ch.Carrier != ch && ch.Edge.To == r.Edge.To }
	if r.Edge == nil || l.dealsTo(r.Edge.To) || !slices.ContainsFunc(l.cfg.Task.Out, shared) {
		return []*inflight.Route{r}
	}
	return slices.DeleteFunc(slices.Clone(l.routes), func(x *inflight.Route) bool {
		return x.Edge == nil || x.Edge.To != r.Edge.To
	})
}

// dealsTo reports whether the task sends a sink tuples that it may have written. These must be the first items of their
// own channels, so no tuple in flight to that sink takes a carrier.
func (l *landing) dealsTo(reader *topology.Operator) bool {
	return slices.ContainsFunc(l.routes, func(r *inflight.Route) bool { return r.Unsure && r.Edge.To == reader })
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

// A way is what a route's tuples are sent through.
type way struct {
	route *inflight.Route
	out   *stream // nil: its steps are fused

	// Of the flight that was sent last:
	flight *savepoint.Flight
	fields *tuple.Fields
	enter  operator.Entrance
}

func (l *landing) wayOf(r *inflight.Route) *way {
	w := &way{route: r}
	if r.Edge == nil {
		return w
	}
	w.out = l.outputs.along(r.Edge)
	if l.dealsTo(r.Edge.To) {
		w.out.routes[0].tag = nil
	}
	return w
}

// pass sends a piece of a flight.
func (l *landing) pass(w *way, f *savepoint.Flight, p *inflight.Piece) (err error) {
	if f != w.flight {
		if w.fields, w.enter, err = l.entrance(w.route, f, w.out); err != nil {
			return err
		}
		w.flight = f
	}
	return sendPiece(p, w.fields, w.enter)
}

// deal sends the tuples of an Unsure route.
func (l *landing) deal(r *inflight.Route) error {
	w := l.wayOf(r)
	rt := &w.out.routes[0]
	rt.outs, rt.steering = make([]*outputChannel, 1), &lane.Steering{Key: 1}
	return l.cargo.Deal(r, func(d *inflight.Delivery) error {
		if d.Via.Source != l.cfg.Task {
			return nil
		}
		rt.outs[0], rt.numbers = &l.outputs.channels[d.Via.Out], []int32{int32(d.Via.Out)}
		if l.outputs.next(rt.outs[0]) != d.Seq {
			return fmt.Errorf("step %q emits while it imports its state, "+
				"so the sink cannot tell which of them it has written", r.From)
		}
		return cmp.Or(l.pass(w, d.Flight, &inflight.Piece{Payload: d.Item, First: d.Seq, Target: d.Target}), l.outputs.err)
	})
}

// sendOn sends the tuples of routes to one reader, and their watermarks if they are timed.
func (l *landing) sendOn(routes []*inflight.Route, timed bool) error {
	var ways []*way
	for _, r := range routes {
		ways = append(ways, l.wayOf(r))
	}
	t, now := l.cfg.Task, noTime
	for _, p := range l.cargo.Of(routes...) {
		switch first := p.Flight.Fields[:min(1, len(p.Flight.Fields))]; { // a plan's tables begin with a round of its own
		case slices.Contains(first, operator.ItemField):
			continue
		case slices.Contains(first, operator.RecordField):
			timed = false
		}
		if timed && p.Watermark > now && eventtime.Moment(p.Watermark).Known() {
			now = p.Watermark
			if err := l.passWatermark(ways, now); err != nil {
				return err
			}
		}
		if p.Flight.Tuples == 0 || p.Sender.Target(t.Operator.Parallel) != t.Alias.Index {
			continue
		}
		w := ways[slices.Index(routes, p.Route)]
		if p.Route.Pins {
			w.out.routes[0].steering, w.out.routes[0].stateful = &lane.Steering{Key: p.Target}, false
		}
		if err := l.pass(w, p.Flight, &p); err != nil {
			return err
		}
	}
	return l.outputs.err
}

func (l *landing) passWatermark(ways []*way, at int64) error {
	if r := ways[0].route; r.Edge == nil {
		return l.portable().PassWatermark(r.Call, at)
	}
	for _, w := range ways {
		w.out.putMark(tuple.AppendWatermark(nil, at))
	}
	return nil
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
