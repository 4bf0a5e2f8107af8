package stream

import (
	"fmt"
	"slices"

	"github.com/askback/askback/topology"
)

// Fuse makes a step with Drop or DeadLetters a part of its source's operator, which saves encoding each value. The
// step then has no tasks of its own: reports and metrics count its values under the source's name.
//
// The step must have no state, Retry or IncludePanics, and the source must be a connector. Build rejects a step that
// cannot be fused. A step without a policy is fused anyway.
func (s Stream[T]) Fuse() Stream[T] {
	stepOf(s.t, s.from, "Fuse").fuse = true
	return s
}

// Fuse makes the sink a part of its source's operator, which saves encoding each value. The sink keeps its guarantee,
// and has no tasks of its own: it restarts with the source, and reports and metrics show it under the source's name.
//
// That suits the file sink and PostgreSQL with Hold, in a job whose steps are all fused with the source. Build rejects
// a sink that needs message ids or ticks, or has retries or a policy, and one whose source logs ahead.
func (s *SinkStep[T]) Fuse() *SinkStep[T] {
	s.n.fuse = true
	return s
}

// sinkObstacle returns why a sink with so many tasks can be fused with no source; "" if it can.
func (n *node) sinkObstacle(tasks int) string {
	switch {
	case writesAs[Identifier](n):
		return "it recognizes repeated values by their message ids, which only a channel has"
	case n.tick > 0:
		return "it is ticked, and a source is not"
	case n.hasPolicy():
		return "it has Retry, Drop or DeadLetters"
	case n.sinkKey != nil && tasks > 1:
		return "each of its keys must reach one task, and it has several"
	}
	return ""
}

// stepObstacle returns why a step cannot apply its policy within a source's operator; "" if it can.
func (n *node) stepObstacle() string {
	switch {
	case n.retry != topology.Retry{} || n.panics:
		return "it has Retry or IncludePanics"
	case n.keeps && !n.assigns:
		return "it has state"
	}
	return ""
}

// checkFuse rejects a step that was declared Fuse, and is not fused as that promises.
func (c *compiler) checkFuse(n *node) {
	if !n.fuse {
		return
	}
	if why := c.whyApart(n); why != "" {
		c.reject(n.name, "Fuse: %s; leave Fuse out", why)
	}
}

// whyApart returns why a step is not fused as Fuse promises; "" if it is.
func (c *compiler) whyApart(n *node) string {
	o := c.of[n]
	head := o.nodes[0]
	switch {
	case n.kind == source:
		return "a source begins an operator"
	case n.isolated:
		return "it is declared Isolate or Nondeterministic, or is a Lookup"
	case n.kind == sink && n.sinkObstacle(o.parallel) != "" && head == n:
		return n.sinkObstacle(o.parallel)
	case n.kind == step && n.stepObstacle() != "" && head == n:
		return n.stepObstacle()
	case n.kind == sink && head == n && c.readsLoggedAhead(n):
		return "its source logs ahead, and must go on storing input while the sink is down"
	case head == n:
		return "its values come from other tasks: through a grouping or a Merge, from an isolated step, " +
			"or from a step with another Parallel"
	case n.guarded && !head.partitioned():
		return "it does not follow a source of package connect, with only fused steps between them"
	case n.kind == sink && !n.plain && head.kind == source && len(o.streams) > 0:
		return fmt.Sprintf("step %q gets values of the same source, and is not fused with it", o.streams[0].to[0].name())
	}
	return ""
}

// readsLoggedAhead reports whether a step reads from the operator of a source that logs ahead.
func (c *compiler) readsLoggedAhead(n *node) bool {
	return slices.ContainsFunc(slices.Collect(n.edges), func(e edge) bool {
		from := c.of[e.from.node]
		return from != nil && from.nodes[0].logsAhead()
	})
}
