package stream

import (
	"fmt"

	"github.com/askback/askback/topology"
)

// Fuse makes a step with Drop or DeadLetters a part of its source's operator, which saves encoding each value. The
// step then has no tasks of its own: reports and metrics count its values under the source's name, and a panic
// restarts the source as often as its restart policy allows.
//
// The step must have no state, Retry or IncludePanics, and the source must be a connector. Build rejects a step that
// cannot be fused. A step without a policy is fused anyway.
func (s Stream[T]) Fuse() Stream[T] {
	stepOf(s.t, s.from, "Fuse").fuse = true
	return s
}

// Fuse makes the sink a part of its source's operator, which saves encoding each value. The sink keeps its guarantee,
// and has no tasks of its own: it restarts with the source, and reports and metrics show it under the source's name.
// Its writers are asked for each snapshot also while no value comes. A replay repeats no Now or Rand of theirs.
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
		c.reject(n.name, "Fuse: %s", why)
	}
}

const leaveOut = "leave Fuse out"

// whyApart returns why a step is not fused as Fuse promises, and the remedy; "" if it is.
func (c *compiler) whyApart(n *node) string {
	o := c.of[n]
	switch head := o.nodes[0]; {
	case n.kind == source:
		return "a source begins an operator: " + leaveOut
	case n.isolated:
		return "it is declared Isolate or Nondeterministic, or is a Lookup: " + leaveOut
	case head == n:
		return c.whyFirst(n)
	case n.guarded && !head.partitioned():
		return "it does not follow a source of package connect, with only fused steps between them: " + leaveOut
	case n.kind == sink && head.kind != source:
		return fmt.Sprintf("it shares the tasks of step %q, which is not fused with a source: %s", head.name, leaveOut)
	case n.kind == sink && !n.plain && len(o.streams) > 0:
		return fmt.Sprintf("step %q gets values of the same source, and is not fused with it: "+
			"declare that step Fuse too, if it can be, or %s", o.streams[0].to[0].name(), leaveOut)
	}
	return ""
}

// whyFirst is whyApart for a step that begins an operator.
func (c *compiler) whyFirst(n *node) string {
	obstacle := n.stepObstacle()
	if n.kind == sink {
		obstacle = n.sinkObstacle(c.of[n].parallel)
	}
	if obstacle != "" {
		return obstacle + ": " + leaveOut
	}
	for e := range n.edges {
		from := c.of[e.from.node]
		if from == nil || e.grouping != forward {
			continue
		}
		switch head := from.nodes[0]; {
		case head.logsAhead() && n.kind == sink:
			return fmt.Sprintf("source %q logs ahead, so it must go on storing input while the sink is down: "+
				"declare it LogAhead(false), if it can read its input again, or %s", head.name, leaveOut)
		case head.hasPolicy():
			return fmt.Sprintf("step %q before it has an error policy, and is not fused with a source: "+
				"declare that step Fuse too, if it can be, or %s", head.name, leaveOut)
		}
	}
	return "its values come from other tasks, through a grouping or a Merge, from an isolated step, " +
		"or from a step with another Parallel: " + leaveOut
}
