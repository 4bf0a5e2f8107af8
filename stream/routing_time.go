package stream

import (
	"slices"

	"github.com/askback/askback/internal/stored/meaning"
)

// planTime keeps event time going where it is assigned behind a steered edge: a task there may get no values.
//
// Between a source and AssignTime each task goes by the tasks that send to it, as if the steps were fused. It is
// idle when they are, and its event time ends with them. That does not help a task whose keys are silent, nor is it
// one watermark for all partitions of an isolated source. There each task gets samples of the times of all values.
// Behind a bolt it gets none: the values of a task that falls behind the others would be late.
func (c *compiler) planTime(o *chain) {
	steered := func(in *channelIn) bool { return in.route.Forward && in.route.Key == nil || in.route.LastKey }
	if !c.retimed(o) || !slices.ContainsFunc(o.inputs, steered) {
		return
	}
	head := o.nodes[0]
	before := append(head.ancestors(), head)
	regrouped := head.hasEventTime() || slices.ContainsFunc(before, func(n *node) bool {
		return slices.ContainsFunc(slices.Collect(n.edges), func(e edge) bool {
			return e.grouping == keyed || e.grouping == global && c.of[n].parallel > 1
		})
	})
	pooled := slices.ContainsFunc(before, func(n *node) bool { return n.partitioned() && n.isolated })
	switch i := slices.IndexFunc(o.nodes, func(n *node) bool { return n.assigns }); {
	case i < 0 || !regrouped && !pooled:
	case slices.ContainsFunc(o.inputs, (*channelIn).ofRows):
	case i == 0:
		for _, in := range o.inputs {
			if steered(in) {
				in.route.Samples, in.route.Clocked = head.timeOf, o.follows != nil
			}
		}
		return
	default:
		c.warn(o.nodes[i], "each of its tasks has the event time of its own keys or partitions, and one that gets no values holds all windows back. "+
			"Call Isolate on it to give them a common event time")
	}
	// A source's task without partitions is idle undeclared, and Combine would keep its values meanwhile.
	holds := pooled && !head.mayBeIdle() && slices.ContainsFunc(o.nodes, func(n *node) bool { return n.combines })
	o.pointwise = !regrouped && !holds
}

// endsEarly reports whether the event time of an operator may end long before its input. Where it ends only because that
// of all pointwise tasks has, the end of the input follows at once, and what ticks emit until then must not be late.
func (c *compiler) endsEarly(o *chain) bool {
	if o.pointwise {
		return o.tick == 0
	}
	mixed := func(n *node) bool { return slices.ContainsFunc(c.of[n].inputs, c.of[n].untimed) }
	if n := o.nodes[0]; n.rounds != nil && n.state.Kind != meaning.TableEnrich && n.state.Kind != "" {
		return false // a sequencer does not pass that on
	}
	return !o.assigns() && (mixed(o.nodes[0]) || slices.ContainsFunc(o.nodes[0].ancestors(), mixed))
}

// untimed reports whether an input of the operator has no event time, while another one has.
func (o *chain) untimed(in *channelIn) bool {
	timed := func(in *channelIn) bool { return !in.aside() && in.stream.from.node.emitsEventTime() }
	return in.aside() || !timed(in) && !o.assigns() && slices.ContainsFunc(o.inputs, timed)
}
