package stream

import (
	"slices"
	"sync"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/meaning"
)

// lower describes a chain to package operator, which executes it.
func (c *compiler) lower(o *chain) *operator.Operator {
	o.releases = c.releasesWhenIdle(o.nodes[0])
	op := &operator.Operator{Meaning: sync.OnceValue(o.meaning), Retimed: c.retimed(o), Routes: c.routes(o), Pointwise: o.pointwise, EndsEarly: c.endsEarly(o)}
	op.Traced.Store(c.request.Attempts == 1)
	if o.nodes[0].closeIdle {
		op.Trust = trustOf(o.nodes[0])
	}
	o.holders = c.holders(o)
	for _, n := range o.nodes {
		op.Steps = append(op.Steps, c.lowerStep(o, n))
	}
	for _, in := range o.inputs {
		op.Inputs = append(op.Inputs, operator.Input{
			Stream:   operator.Stream{Name: in.streamName(), Key: in.stream.key, Exact: in.exact()},
			Operator: in.from.name(), Tasks: in.from.parallel, Type: in.stream.from.typ, Targets: o.targets(in.readers),
			Untimed: o.untimed(in), Forward: in.route.Forward,
			Step: in.stream.from.node.name, Output: in.stream.from.label(), Combined: in.stream.from.node.combines,
		})
	}
	return op
}

func (c *compiler) lowerStep(o *chain, n *node) operator.Step {
	s := operator.Step{
		Name: n.name, Source: n.from, Sink: n.kind == sink, Make: func(h operator.Host) *operator.Part { return n.part(site{h, n, o}) },
		Ticks: n.tick != 0, Clocked: n.clocked, AllTime: n.state.Kind == meaning.AllTime, Assigns: n.assigns, Combines: n.combines,
		Small: n.small, Detaches: n.kept.holdsViews(), DropsLate: n.dropsLate, Lateness: n.lateness, Conversions: n.conversions(),
	}
	s.Followed, s.Plain = c.followed[n], n.plain
	s.Reuse, s.Piecemeal = n.reuse(), n.piecemeal
	s.Passes = n.assigns || n.filter != nil
	if !n.nondeterministic && !n.hasPolicy() {
		s.Keeps = n.filter
	}
	s.Followers, s.HeldRemedy = c.followers(n), c.heldRemedy(n)
	s.Position = n.position()
	n.describe(&s)
	for _, p := range n.ports {
		s.Ports = append(s.Ports, operator.Port{Type: p.typ, Merged: len(p.edges) > 1})
	}
	for _, out := range n.outputs {
		lowered := operator.Output{Name: out.label(), Type: out.typ, Calls: o.targets(o.calls[out])}
		lowered.Key, lowered.Keyed, lowered.OneKey = out.resultKey(), n.keeps && c.heritage[out].keyed, n.mixesKeys()
		for _, stream := range o.streams {
			if stream.from == out {
				lowered.Streams = append(lowered.Streams, operator.Stream{Name: stream.name, Key: stream.key, Exact: o.exact(stream)})
			}
		}
		s.Outputs = append(s.Outputs, lowered)
	}
	return s
}

// reuse tells whether the step goes on using the values that it has emitted.
func (n *node) reuse() operator.Reuse {
	held, _ := n.from.(valueHolder)
	switch {
	case held != nil && held.holdsValues():
		return operator.ReusesState
	case n.piecemeal:
		return operator.ReusesBuffers
	case n.assigns || n.combines || n.passesOn || n.table != nil:
	case n.state.Running: // it copies its results itself
	case n.keeps && n.kind == step:
		return operator.ReusesState
	}
	return operator.NoReuse
}

// label tells an output from the others of its step. Savepoints store it.
func (o *output) label() string {
	switch {
	case o.dead || o.records:
		return "dead letters"
	case o.tag != nil:
		return o.tag.name
	case o != o.node.outputs[0]:
		return o.typ.String()
	}
	return ""
}

func (o *chain) targets(ports []portOf) (all []operator.Target) {
	for _, p := range ports {
		all = append(all, operator.Target{Step: slices.Index(o.nodes, p.node), Port: p.port, Edge: p.edge})
	}
	return all
}

// A site is where a step is made for one task. The step's code gets the Host and what its declaration
// derives from the graph, never the graph itself.
type site struct {
	operator.Host
	node  *node
	chain *chain
}

// push returns the function that takes the values of one of the step's outputs.
func (x site) push(o *output) operator.Push { return x.Output(slices.Index(x.node.outputs, o)) }

// stateless returns the part of a step that has one port, and nothing else.
//
//go:noinline
func stateless(port operator.Push) *operator.Part {
	return &operator.Part{Ports: []operator.Push{port}}
}

// meaning describes the operator for the plan's version.
func (o *chain) meaning() *meaning.Operator {
	m := &meaning.Operator{Identifies: writesAs[Identifier](o.nodes[0]), Warnings: o.warnings, Refusals: o.refusals}
	m.Names, m.Display, m.Releases = namesOf(o.nodes), o.display(), o.releases
	m.Assigns, m.NeedsOrderOf, m.Orders = o.assigns(), o.needsOrderOf, o.orders
	m.Watches = o.nodes[0].table != nil && o.nodes[0].table.Watches > 0
	for _, n := range o.nodes {
		if s := n.meaning(); s.Kind != "" {
			m.Steps = append(m.Steps, s)
		}
	}
	for _, in := range o.inputs {
		shown := in.shown
		shown.NewAim = in.aimOfRows()
		m.Inputs = append(m.Inputs, shown)
	}
	for _, s := range o.streams {
		if form, err := codec.For(s.from.typ.Type); err == nil { // else Build fails
			m.Values = append(m.Values, form.Layout())
		}
	}
	return m
}

// meaning describes the state of a step. Its kind is empty if the step keeps none.
func (n *node) meaning() meaning.Step {
	s := n.state
	s.Name, s.Clocked = n.name, n.clocked
	if writesAs[bolt.Snapshotter](n) {
		s.Kind = meaning.Sink
	}
	for _, p := range n.ports {
		if p.key != nil {
			s.Keys = append(s.Keys, p.key.Form.Layout())
		}
	}
	return s
}

// An exactSink got the offsets of times, and empty bytes that are not nil, under the rules of format 2, when no other step did.
type exactSink interface{ Exact() }

// exact reports whether all steps that read an input are such sinks.
func (in *channelIn) exact() bool {
	return !slices.ContainsFunc(in.readers, func(r portOf) bool { return !r.node.exact })
}

// exact reports whether one of the operator's streams kept the difference for such a sink. None did after a step with state.
func (o *chain) exact(s *channelOut) bool {
	holds := func(n *node) bool { return n.kind == step && n.keeps && !n.assigns }
	return !slices.ContainsFunc(o.nodes, holds) && slices.ContainsFunc(s.to, func(to *chain) bool {
		return slices.ContainsFunc(to.inputs, func(in *channelIn) bool { return in.stream == s && in.exact() })
	})
}
