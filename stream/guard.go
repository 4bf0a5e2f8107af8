package stream

import (
	"slices"

	"github.com/askback/askback/internal/operator"
)

// planGuard decides whether a step applies its policy in place, so that it can be fused. Those do that are declared
// Fuse, or would otherwise part AssignTime from the partitions of its source. Release 0.2 refused all such graphs, so
// none of its plans changes. The decision does not depend on numbers of tasks, which a rescale changes.
func (c *compiler) planGuard(n *node) {
	leadsTo := func(to *node) bool {
		return to.assigns && (to == n || to.untimedFrom(func(from *node) bool { return from == n }) != "")
	}
	partitioned := func(from *node) bool { return from.partitioned() && !from.isolated }
	guarded := n.kind == step && len(n.policies) > 0 && !n.isolated && n.stepObstacle() == "" &&
		(n.fuse || n.untimedFrom(partitioned) != "" && slices.ContainsFunc(c.t.nodes, leadsTo))
	if guarded == n.guarded {
		return // tasks of an earlier Build may be reading the step
	}
	n.guarded = guarded
	for _, o := range n.outputs {
		if o.letters == nil {
			continue
		}
		if o.dead, o.records, o.typ = !guarded, guarded, o.letters; !guarded {
			o.typ = n.ports[0].typ.Dead(o.letters)
		}
	}
}

// untimedFrom returns the name of one of some steps whose values reach the step with no AssignTime
// between; "" if there is none. The step has a port.
func (n *node) untimedFrom(of func(*node) bool) string {
	excused := func(from *node) bool {
		return from.assigns || from.clockedWindows() || from.kind == source && !of(from)
	}
	return sourceWithout(n.ports[0], excused, of)
}

// part makes the step's part of one task, with its guard.
func (n *node) part(x site) *operator.Part {
	p := n.make(x)
	if !n.guarded {
		return p
	}
	var dead func(id, reason string, v operator.Ref)
	if i := slices.IndexFunc(n.outputs, func(o *output) bool { return o.records }); i >= 0 {
		dead = n.ports[0].typ.Letters(n.outputs[i].typ, x.Output(i))
	}
	p.Ports[0] = x.Guard(p.Ports[0], dead)
	return p
}

// A holder keeps the values of one call of a FlatMap, and passes them on only if the call succeeds.
type holder struct {
	x      site
	typ    *operator.Type
	to     operator.Push
	values []operator.Ref // their memory is used again
	n      int
}

func newHolder(x site, typ *operator.Type, to operator.Push) *holder {
	return &holder{x: x, typ: typ, to: to}
}

// port returns the push that holds a value. It takes a copy, since the function may go on to change it.
func (h *holder) port() operator.Push {
	clone, detach := h.typ.Clone(), h.typ.Detach()
	return operator.Push{At: func(v operator.Ref) {
		if h.n == len(h.values) {
			h.values = append(h.values, h.typ.Make())
		}
		own := h.values[h.n]
		h.n++
		h.typ.Set(own, v)
		if clone != nil && h.x.Rules().CopiesForFusedSteps() {
			clone(own)
		} else if detach != nil {
			detach(own)
		}
	}}
}

// begin begins a call, and drops what a panic has left. Earlier rules passed that on with the values of this call.
func (h *holder) begin() {
	if h.x.Rules().UndoesFailedCalls() {
		h.n = 0
	}
}

// end ends the call, and passes its values on if it has succeeded.
func (h *holder) end(succeeded bool) {
	for i := 0; succeeded && i < h.n; i++ {
		h.to.At(h.values[i])
	}
	h.n = 0
}
