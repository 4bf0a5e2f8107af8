package stream

import (
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/order"
)

// A timeReader returns a func(T) time.Time as a function of a value's address.
type timeReader func(when any) func(operator.Ref) time.Time

//go:noinline
func readTime[T any](when any) func(operator.Ref) time.Time {
	of := when.(func(T) time.Time)
	return func(v operator.Ref) time.Time { return of(*operator.As[T](v)) }
}

// ordered describes the input of a step that takes its values in the order of event time.
func (x site) ordered(read timeReader) order.Input {
	p := x.node.ports[0]
	in := order.Input{Type: p.typ, Key: p.key, Clocked: x.node.clocked, Sequential: x.chain.sequential()}
	in.Releases = x.chain.releases
	if times := timesByOutput(p); times != nil {
		for _, from := range x.chain.inputs {
			in.Times = append(in.Times, read(times[from.stream.from]))
		}
	}
	return in
}

// sequential reports whether one chain of single tasks leads from a source without partitions to each task of the operator.
func (o *chain) sequential() bool {
	return len(o.inputs) == 0 && !o.nodes[0].partitioned() || len(o.inputs) == 1 && o.inputs[0].from.parallel == 1 && o.inputs[0].from.sequential()
}

// interleaves reports whether the order of an operator's values with event time depends on how far one task before it
// is ahead of another, or one partition.
func (o *chain) interleaves() bool {
	if o.assigns() {
		return o.nodes[0].partitioned()
	}
	channels := 0
	for _, in := range o.inputs {
		if in.stream.from.node.emitsEventTime() {
			if channels += in.from.parallel; channels > 1 || in.from.interleaves() {
				return true
			}
		}
	}
	return false
}

// timesByOutput returns the func(T) time.Time of each output that a port reads; nil if one is unknown.
func timesByOutput(p port) map[*output]any {
	times := make(map[*output]any)
	for _, e := range p.edges {
		when := p.timeBy(e)
		other, twice := times[e.from]
		if when == nil || twice && !operator.Same(when, other) {
			return nil
		}
		times[e.from] = when
	}
	return times
}

// needsTimes rejects a step if it is not known when its values happened.
func (n *node) needsTimes(remedy string) {
	p := n.ports[0]
	if from := untimed(p); from != "" {
		n.t.reject(n.name, "it goes by event time, which does not reach it: call AssignTime between it and step %q%s", from, remedy)
	} else if timesByOutput(p) == nil {
		timeOf(n.t, n.name, p) // says why
	}
}

// ordered adds a step that emits values of the stream as they are.
func (g *grouped) ordered(name, method string, values *operator.Type) (*node, *output) {
	n := declared(g.t, name).add(name, step, g.port(values))
	n.keeps, n.timed, n.passesOn = true, true, true
	if g.combine || g.every > 0 || g.expire > 0 {
		n.t.reject(name, "%s emits values and aggregates none: leave out Combine, Every and ExpireAfter", method)
	}
	out := n.computes(values)
	out.key = g.route.OfValues
	return n, out
}
