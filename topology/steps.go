package topology

import (
	"maps"
	"slices"

	"github.com/askback/askback/internal/bridge"
)

// Bridge returns what joins the builder to typed steps. It is for package stream; programs call stream.Of.
func (b *Builder) Bridge() any {
	if b.bridge == nil {
		b.bridge = &bridge.Bridge[*Builder]{Operators: func() []bridge.Operator { return b.described(nil) }}
	}
	return b.bridge
}

func (b *Builder) hasSteps() bool { return b.bridge != nil && b.bridge.Steps != nil }

// withSteps returns the builder of the whole topology: the operators of the typed steps, and then the spouts and bolts.
func (b *Builder) withSteps() *Builder {
	if !b.hasSteps() {
		return b
	}
	whole := *b
	whole.bridge, whole.nodes, whole.override = nil, nil, nil
	whole.problems = slices.Clone(b.problems)
	tasks := map[string]int{}
	for _, n := range b.nodes {
		if rescaled, other := b.rescaled[n.op.Name]; other {
			tasks[n.op.Name] = rescaled
		}
	}
	maps.Copy(tasks, b.override)
	request := bridge.Request{Operators: b.described(tasks), Rescaled: b.rescaled, Attempts: b.restart.Attempts}
	streams, ok := b.bridge.Steps.Declare(&whole, request)
	if !ok {
		return &whole // the bolts would only report that the steps are missing
	}
	whole.override = tasks
	for _, n := range b.nodes {
		whole.add(n.subscribedTo(streams))
	}
	return &whole
}

// subscribedTo returns a copy of the node that reads the streams of operators in place of steps.
func (n *Node) subscribedTo(streams map[bridge.Subscription]bridge.Stream) *Node {
	other := *n
	other.inputs = slices.Clone(n.inputs)
	for i := range other.inputs {
		in := &other.inputs[i]
		if stream, ok := streams[bridge.Subscription{Bolt: n.op.Name, Input: i}]; ok {
			in.step, in.from, in.decimals = in.from, stream.Name, stream.Decimals
		}
	}
	return &other
}

// described describes the spouts and bolts. Tasks has numbers in place of the declared ones.
func (b *Builder) described(tasks map[string]int) (all []bridge.Operator) {
	for _, n := range b.nodes {
		o := bridge.Operator{
			Name: n.op.Name, IsSpout: n.isSpout, Source: n.op.Spout, Tasks: n.op.Parallel, IdleAfter: n.op.IdleAfter,
			Ticks: n.op.Tick > 0, Streams: map[string][]string{},
		}
		if other, ok := tasks[o.Name]; ok {
			o.Tasks = other
		}
		for _, s := range n.streams {
			o.Streams[s.name] = s.fields
		}
		if slices.Contains(n.policies, DeadLetter) {
			o.Streams[DeadStream] = deadFields()
		}
		for _, in := range n.inputs {
			o.Inputs = append(o.Inputs, bridge.Input{From: in.from, Grouping: in.grouping.class()})
		}
		all = append(all, o)
	}
	return all
}

// deadFields returns the fields of DeadStream.
func deadFields() []string { return []string{"id", "error", "tuple"} }

func (g Grouping) class() bridge.Grouping {
	switch g {
	case Shuffle, LocalOrShuffle:
		return bridge.InTurn
	case Direct, Keyed:
		return bridge.ByEmitter
	case All:
		return bridge.ToAll
	case Global:
		return bridge.ToFirst
	}
	return bridge.ByContent
}
