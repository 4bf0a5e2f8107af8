package topology

import (
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/operator/usercode"
)

// A sink that writes by key ends on a stale value if two tuples of a key overtake each other on their way to it. So
// the edges on that way do not deal their tuples out: as between typed steps, each sender keeps to one target.
//
// The way begins at a spout, at a Rebalance, or at a typed step whose results do not depend on order, such as Count.
// It leads through every bolt, as through a Process: nothing tells one that counts from one that keeps the last value.

// findKeys notes whether an operator's bolt writes by key, and what the keys of its input are. These are unknown if
// other code comes before the sink, in a chain or a wrapper.
func (o *Operator) findKeys(made bolt.Bolt) {
	parts := usercode.Parts(o.Name, made)
	if _, chained := made.(bolt.Composition); chained {
		parts = parts[1:]
	}
	for i, p := range parts {
		keys := keysOf(p.Value)
		if i == 0 {
			o.keys = keys
		}
		wrapsSink := slices.ContainsFunc(usercode.Wrapped(p.Value), func(b bolt.Bolt) bool { return keysOf(b) != nil })
		o.writesByKey = o.writesByKey || keys != nil || wrapsSink
	}
}

// keysOf returns nil unless a value is a sink that writes by key.
func keysOf(v any) bridge.NewKey {
	if sink, ok := v.(bridge.KeyedSink); ok {
		return sink.TupleKeys()
	}
	return nil
}

// keepOrder steers the edges on the way to each sink that writes by key.
func (c *compiler) keepOrder() {
	for _, o := range c.plan.Operators {
		w := way{compiler: c, sink: o, seen: map[*Operator]bool{}}
		if o.writesByKey {
			w.into(o)
		}
		if o.typed != nil {
			w.outOf(o.typed.NeedsOrderOf)
		}
	}
}

// A way is a walk upstream from one sink.
type way struct {
	*compiler
	sink *Operator
	seen map[*Operator]bool
}

// into keeps the order of what a spout or a bolt reads.
func (w way) into(o *Operator) {
	if w.seen[o] {
		return
	}
	w.seen[o] = true
	for _, e := range o.Inputs {
		if e.rebalances {
			continue
		}
		if e.spreads() && o.Parallel > 1 && !e.bySinkKey() && !e.forward {
			w.steer(e)
		}
		if e.From.typed == nil {
			w.into(e.From)
			continue
		}
		order := e.From.typed.Orders[e.Stream.Name]
		if order.Ended != "" {
			w.refuse("it writes by key, and a key may end on a stale value, since order ends before it: " + order.Ended)
		}
		w.outOf(order.Of)
	}
}

// outOf keeps the order of what some spouts and bolts emit.
func (w way) outOf(names []string) {
	for _, name := range names {
		w.into(w.byName[name])
	}
}

// steer has each sender of an edge keep to one target, and says so if that leaves tasks without work.
func (w way) steer(e *Edge) {
	e.forward = true
	if e.To.Parallel <= e.From.Parallel {
		return
	}
	idle := fmt.Sprintf("%q writes by key, so each task of %q sends to one task of %q, and only %d of these %d work",
		w.sink.Name, e.From.Name, e.To.Name, e.From.Parallel, e.To.Parallel)
	remedy := fmt.Sprintf("Let %q read by GroupBy on the fields of the key, or by Rebalance if order does not matter",
		e.To.Name)
	if assignsTimeBehind(e.To, map[*Operator]bool{}) {
		w.refuse(idle + ": the others would hold back the event time of AssignTime. " + remedy)
		return
	}
	e.To.warnings = append(e.To.warnings, fmt.Sprintf("bolt %q: %s. %s", e.To.Name, idle, remedy))
}

func (w way) refuse(problem string) {
	w.sink.refusals = append(w.sink.refusals, &Error{Operator: w.sink.Name, Problem: problem})
}

// assignsTimeBehind reports whether the tuples of an operator reach a step of stream.AssignTime.
func assignsTimeBehind(o *Operator, seen map[*Operator]bool) bool {
	seen[o] = true
	return slices.ContainsFunc(o.readers(), func(to *Operator) bool {
		return to.typed != nil && to.typed.Assigns || !seen[to] && assignsTimeBehind(to, seen)
	})
}
