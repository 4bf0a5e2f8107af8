package stream

import "slices"

// edges yields the edges into all ports of a step.
func (n *node) edges(yield func(edge) bool) {
	for _, p := range n.ports {
		for _, e := range p.edges {
			if !yield(e) {
				return
			}
		}
	}
}

// ancestors returns the steps before a step, each after those that it reads.
func (n *node) ancestors() (all []*node) {
	seen := map[*node]bool{}
	var visit func(n *node)
	visit = func(n *node) {
		for e := range n.edges {
			if from := e.from.node; !seen[from] {
				seen[from] = true
				visit(from)
				all = append(all, from)
			}
		}
	}
	visit(n)
	return all
}

// hasEventTime reports whether watermarks reach the step: some input has an AssignTime before it.
func (n *node) hasEventTime() bool { return n.reached(map[*node]bool{}) }

// emitsEventTime reports whether the step's outputs have watermarks.
func (n *node) emitsEventTime() bool { return n.assigns || !n.clockedWindows() && n.hasEventTime() }

func (n *node) reached(seen map[*node]bool) bool {
	for e := range n.edges {
		from := e.from.node
		if from.assigns {
			return true
		}
		if !seen[from] && !from.clockedWindows() {
			if seen[from] = true; from.reached(seen) {
				return true
			}
		}
	}
	return false
}

// clockedWindows reports whether the step has windows of processing time. Their results have no event time.
func (n *node) clockedWindows() bool { return n.clocked && len(n.late) > 0 }

// retimed reports whether an operator, or one behind it, assigns event time.
func (c *compiler) retimed(o *operator) bool {
	own := func(n *node) bool { return c.of[n] == o }
	return slices.ContainsFunc(c.t.nodes, func(n *node) bool {
		return n.assigns && (own(n) || slices.ContainsFunc(n.ancestors(), own))
	})
}

// planTime notes what the tasks of an operator must know about the event time of the steps around it. None of that is in the plan.
func (c *compiler) planTime(o *operator) {
	o.retimed = c.retimed(o)
	if o.nodes[0].closeIdle {
		o.trust = trustOf(o.nodes[0])
	}
	timed := func(in *channelIn) bool { return in.stream.from.node.emitsEventTime() }
	if !o.assigns() && slices.ContainsFunc(o.inputs, timed) {
		for _, in := range o.inputs {
			in.untimed = !timed(in)
		}
	}
}

// Untimed implements eventtime.Inputs.
func (x *instance) Untimed(operator, stream string) bool {
	in := x.op.input(operator, stream)
	return in != nil && in.untimed
}

// Retimed implements eventtime.Inputs.
func (x *instance) Retimed() bool { return x.op.retimed }
