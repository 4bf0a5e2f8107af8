package stream

import (
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/order"
	"github.com/askback/askback/internal/stored/meaning"
)

// Sort returns the values of a stream in the order of their event times. A value waits until event time has reached it.
// Values of the same time are in the order of the merged streams, then of their tasks, then of their arrival.
//
// The step has one task, and so have the steps behind it unless Parallel says otherwise: they all see this order.
// Keyed.Sort orders the values of each key, with any number of tasks.
//
// A value that is earlier than event time is late. A step must read such values (Late), or DropLate drops them. The
// stream must know when its values happened; see AssignTime and TimeBy.
func Sort[T any](in Stream[T], name string) Stream[T] {
	all := grouped{t: in.t, from: regrouped(in.from, global)}
	return streamOf[T](all.sort(name, operator.TypeOf[T](), readTime[T]))
}

// Sort is the function Sort for each task of the step. All values of a key come to one task, so they are in order.
func (k Keyed[K, T]) Sort(name string) Stream[T] {
	return streamOf[T](k.g.sort(name, operator.TypeOf[T](), readTime[T]))
}

// DropLate drops the values that come too late for the step, which is a Sort, a Deduplicate or an AggregateOver, or
// has windows. The report counts them.
func (s Stream[T]) DropLate() Stream[T] {
	stepOf(s.t, s.from, "DropLate").dropLate()
	return s
}

func (n *node) dropLate() {
	if len(n.late) == 0 {
		n.t.reject(n.name, "DropLate: the step has no stream of late values: "+
			"call it on the stream that Sort returns, or leave it out")
	}
	n.dropsLate = true
}

func (g *grouped) sort(name string, values *operator.Type, read timeReader) *output {
	n, out := g.ordered(name, "Sort", values)
	n.state.Kind, n.semantics = meaning.Sort, "sorted by event time"
	n.needsTimes("")
	late := n.computes(values)
	late.tag = &tagging{name: "late", typ: values}
	n.late = []*output{late}
	n.make = func(x site) *operator.Part {
		return order.Sort(x.Host, x.ordered(read), x.push(out).At, x.pushLate(late))
	}
	return out
}

// checkSort rejects a Sort that would not do what it says.
func (c *compiler) checkSort(n *node) {
	if tasks := c.declaredTasks(n); n.ports[0].key == nil && tasks > 1 {
		c.reject(n.name, "Parallel(%d): one task sorts all values: leave it out, or sort the values of each key by KeyBy(…).Sort", tasks)
	}
}
