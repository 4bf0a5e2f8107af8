package stream

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/meaning"
)

// TimeBy declares when the values of the stream happened, for a Window, Join or Enrich that reads it. AssignTime has declared it also for the steps behind,
// as long as they compute values of the same type; results of windows and pairs of joins have a time of their own. TimeBy is for steps that make
// values of another type. A value must not be earlier than event time was when the step made it, or it comes late.
func (s Stream[T]) TimeBy(of func(v T) time.Time) Stream[T] {
	return Stream[T]{s.t, timedEdges(s.t, s.from, of, of != nil)}
}

func timedEdges(t *Topology, from []edge, of any, has bool) []edge {
	if !has {
		declared(t, "of TimeBy").reject("", "TimeBy: its function is nil: give one")
		return from
	}
	return edited(from, func(e *edge) { e.when = of })
}

// commonTime returns the function that tells when the values of a port happened, a func(T) time.Time; nil if it is unknown, with the step that does
// not know, or "" if several streams were merged that have different ones.
func commonTime(p port) (at any, unknown string) {
	for i, e := range p.edges {
		own := p.timeBy(e)
		switch {
		case own == nil:
			return nil, e.from.node.name
		case i > 0 && !operator.Same(own, at):
			return nil, ""
		}
		at = own
	}
	return at, ""
}

// timeBy is commonTime for one of the port's edges.
func (p port) timeBy(e edge) any {
	if when := cmp.Or(e.when, e.from.when); when != nil && reflect.TypeOf(when).In(0) == p.typ.Type {
		return when
	}
	return nil
}

// timeOf returns the function that tells when the values of a port happened. It rejects the step of a name if that is unknown.
func timeOf(t *Topology, name string, p port) any {
	at, unknown := commonTime(p)
	switch {
	case at != nil || untimed(p) != "": // for which there is an error already
	case slices.ContainsFunc(p.edges, func(e edge) bool { return e.from == e.from.node.revisions }):
		t.reject(name, "reads revisions, each of which replaces the one before: a window would count them again. Let it read the results")
	case unknown != "":
		t.reject(name, "it is not known when the values of step %q happened, which are of another type than those given to AssignTime: declare it with TimeBy", unknown)
	default:
		t.reject(name, "reads several streams, and each has a function of its own that tells when a value happened: call TimeBy on the merged stream")
	}
	return at
}

// untimed returns a source from which values reach a port without event time; "" if there is none. Windows of processing time count
// as such a source. The values of a Process have event time if one of its inputs has.
func untimed(p port) string {
	timed := func(n *node) bool { return n.assigns || n.state.Kind == meaning.Process && n.hasEventTime() }
	return sourceWithout(p, timed, (*node).clockedWindows)
}

// retimes reports whether a step that assigns event time reads values that have one. Release 0.1 took the values of a Process with
// an untimed input for untimed, and fused the step. Its plans stay, unless a window, a join or expiry goes by the time of such values,
// which it refused.
func (c *compiler) retimes(n *node) bool {
	mixed := port.partlyUntimed
	needs := func(n *node) bool {
		kind := n.state.Kind
		return n.timed && !n.clocked && !n.combines && kind != meaning.Process && kind != meaning.AllTime && slices.ContainsFunc(n.ports, mixed)
	}
	return untimed(n.ports[0]) == "" && (!mixed(n.ports[0]) || slices.ContainsFunc(c.t.nodes, needs))
}

// sourceWithout returns a source from which values reach a port, and meet no step on their way, the source included, that has a property; "" if there
// is none. Other steps may count as sources.
func sourceWithout(p port, has, counts func(*node) bool) string {
	for _, from := range upstream([]port{p}, func(n *node) bool { return has(n) || counts(n) }) {
		if (from.kind == source || counts(from)) && !has(from) {
			return from.name
		}
	}
	return ""
}

// hasEventTime reports whether watermarks reach the step: some input has an AssignTime before it.
func (n *node) hasEventTime() bool {
	return slices.ContainsFunc(upstream(n.ports, (*node).endsEventTime), func(from *node) bool { return from.assigns })
}

// emitsEventTime reports whether the step's outputs have watermarks.
func (n *node) emitsEventTime() bool { return n.assigns || !n.endsEventTime() && n.hasEventTime() }

// endsEventTime reports whether the outputs of a step have no event time, whatever comes before it. A bolt with several
// inputs waits for the watermarks of each, so one without event time holds back the others.
func (n *node) endsEventTime() bool {
	if !n.standsIn || len(n.ports) < 2 {
		return n.clockedWindows()
	}
	return slices.ContainsFunc(n.ports, port.partlyUntimed)
}

// partlyUntimed reports whether some values reach the port without an AssignTime on their way.
func (p port) partlyUntimed() bool {
	return sourceWithout(p, func(n *node) bool { return n.assigns }, (*node).clockedWindows) != ""
}

// clockedWindows reports whether the step has windows of processing time. Their results have no event time.
func (n *node) clockedWindows() bool { return n.clocked && len(n.late) > 0 }

// retimed reports whether an operator, or one behind it, assigns event time.
func (c *compiler) retimed(o *chain) bool {
	own := func(n *node) bool { return c.of[n] == o }
	return slices.ContainsFunc(c.t.nodes, func(n *node) bool {
		return n.assigns && (own(n) || slices.ContainsFunc(n.ancestors(), own))
	})
}
