package stream

import (
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/meaning"
)

// checkLate rejects a step that would lose late values without a word.
func (c *compiler) checkLate(n *node) {
	if n.dropsLate || len(n.late) == 0 {
		return
	}
	var unhandled []port
	for i, late := range n.late {
		if !c.t.reads(late) && !c.onTime(n, n.ports[i], c.sleeper(n)) {
			unhandled = append(unhandled, n.ports[i])
		}
	}
	combined := slices.ContainsFunc(n.ports[0].edges, func(e edge) bool { return e.from.node.combines })
	var problem string
	switch {
	case combined && (len(unhandled) > 0 || c.t.reads(n.late[0])):
		problem = "Combine: late values have been combined when they are found out: call DropLate, or leave Combine out"
	case len(unhandled) == 0:
		return
	case n.state.Kind == meaning.Sort:
		problem = "no step reads the values that come too late to be sorted: read them with Late, or call DropLate"
	case n.state.Kind == meaning.Over:
		problem = "no step reads the values that come too late to be in a range: read them with Late, or call DropLate"
	case n.state.Kind == meaning.Deduplicate:
		c.refuse(n, "no step reads the values that come too late to be told from duplicates: "+
			"read them with Late, call DropLate, or let the step go ByProcessingTime")
		return
	case len(n.late) == 1:
		problem = "no step reads the values that come when their window is closed: " +
			"read them with Late, or call DropLate"
	default:
		problem = "no step reads the values that come too late to be joined: " +
			"read them with LateLeft and LateRight, or call DropLate"
	}
	if len(unhandled) > 0 && c.onTime(n, unhandled[0], nil) {
		problem += fmt.Sprintf(". Source %q declares IdleAfter, and results that follow a silence can be late "+
			"in a step that reads several tasks or has CloseIdle", c.sleeper(n).name)
	}
	c.reject(n.name, "%s", problem)
}

// sleeper returns a source whose silence lets the event time of a step go on; nil if there is none.
func (c *compiler) sleeper(n *node) *node {
	for _, before := range upstream(n.ports, c.followsClock) {
		if before.idleAfter > 0 {
			return before
		}
	}
	return nil
}

// onTime reports whether no value can be behind the step's event time when it comes to a port. That holds for the
// results of steps that wait for event time themselves, since they emit them before the watermark that passes them.
// With a sleeper it holds only along a single channel, because a task goes on without an idle one.
func (c *compiler) onTime(n *node, p port, sleeper *node) bool {
	if sleeper != nil && (n.closeIdle || c.of[n].nodes[0] == n && c.of[n].channels() > 1) {
		return false
	}
	for _, e := range p.edges {
		from := e.from.node
		switch {
		case c.of[from] == nil || e.when != nil || e.from != from.outputs[0]:
			return false
		case from.filter != nil || from.combines:
			if !c.onTime(from, from.ports[0], sleeper) {
				return false
			}
		case c.followsClock(from):
		case len(from.late) == 0 || from.clocked || from.state.Kind == meaning.AllTime,
			from.state.Kind == meaning.Deduplicate:
			return false
		}
	}
	return true
}

// channels returns how many lead to each task of the operator.
func (o *chain) channels() (n int) {
	for _, in := range o.inputs {
		n += in.from.parallel
	}
	return n
}

var errLateResult = errors.New("a result of an earlier step came late, and the step does not handle late values. " +
	"That happens when event time has gone on without that step, as after the end of an earlier input: " +
	"call DropLate on this step, or read its late values")

// pushLate returns the function that takes the late values of an output. A step that need not handle any
// (see onTime) fails if one comes after all, as a deploy can bring about.
func (x site) pushLate(o *output) func(operator.Ref) {
	if x.node.dropsLate || x.IsRead(slices.Index(x.node.outputs, o)) {
		return x.explainLate(x.push(o).At)
	}
	return func(operator.Ref) { x.Fail(bolt.Permanent(x.Named(errLateResult))) }
}

// holders returns, for the steps of an operator that may get late values, the name of a ticked bolt or Process behind
// their AssignTime. Watermarks pass it at once, and overtake what it holds until its tick. They cannot wait for the
// tick, since that would delay the results behind each ticked step that holds nothing.
func (c *compiler) holders(o *chain) map[*node]string {
	holds := func(n *node) bool {
		ticked := func(op bridge.Operator) bool { return op.Name == n.name && op.Ticks }
		onTick := n.state.Kind == meaning.Process && n.tick > 0 && n.anyKey
		return (onTick || slices.ContainsFunc(c.request.Operators, ticked)) && n.hasEventTime()
	}
	holders := map[*node]string{}
	for _, n := range o.nodes {
		if len(n.late) == 0 {
			continue
		}
		before := upstream(n.ports, func(n *node) bool { return n.assigns })
		if i := slices.IndexFunc(before, holds); i >= 0 {
			holders[n] = before[i].name
		}
	}
	return holders
}

// explainLate has the first late value name a cause that the counts of AssignTime do not show.
func (x site) explainLate(push func(operator.Ref)) func(operator.Ref) {
	holder := x.chain.holders[x.node]
	if holder == "" {
		return push
	}
	warned := false
	return func(v operator.Ref) {
		if !warned {
			warned = true
			x.WarnOnce(fmt.Sprintf("values come late. If %q holds values until its tick, watermarks overtake them: "+
				"call AssignTime on its output", holder))
		}
		push(v)
	}
}
