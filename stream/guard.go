package stream

import (
	"context"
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

// holding returns the function of a TryFlatMap as one that passes values on only if it succeeds.
func holding[T, U any](f func(context.Context, T, func(U)) error, detach func(operator.Ref)) func(context.Context, T, func(U)) error {
	var held []U
	hold := func(u U) {
		if held = append(held, u); detach != nil {
			detach(operator.RefTo(&held[len(held)-1]))
		}
	}
	return func(ctx context.Context, v T, out func(U)) error {
		err := f(ctx, v, hold)
		for i := 0; err == nil && i < len(held); i++ {
			out(held[i])
		}
		clear(held)
		held = held[:0]
		return err
	}
}
