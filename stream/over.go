package stream

import (
	"reflect"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/order"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
)

// An Aggregated is a value with the aggregate of its range; see AggregateOver.
type Aggregated[T, R any] struct {
	Value     T
	Aggregate R
}

// AggregateOver emits each value with the aggregate of its key's values in the last d, which is at least a
// millisecond. The aggregation needs Merge.
//
//	recent := stream.AggregateOver(byCard, "recent", 5*time.Minute, stream.Count[Payment]()).DropLate()
//
// That is SQL's OVER (PARTITION BY key ORDER BY time RANGE BETWEEN d PRECEDING AND CURRENT ROW). The range has
// the value itself, all others of the same time, and those that are exactly d older. So a value waits until event
// time has passed it; CloseIdle releases the last ones when all sources are idle. Values are aggregated and emitted
// in the order of Keyed.Sort, and keep their event times.
//
// A value that is earlier than event time is late, and in no range. A step must read such values (Late), or
// DropLate drops them. With ByProcessingTime a value is emitted at once, with the aggregate of those that have
// arrived so far, and none is late.
//
// A key keeps one accumulator for each distinct time in its range, and is forgotten when it has had no value
// for d. With n such times a value costs O(log n) calls of Merge. For Collect and Distinct, each of these
// takes as long as its accumulator is large.
func AggregateOver[K, T, A, R any](
	k Keyed[K, T], name string, d time.Duration, agg Aggregation[T, A, R],
) Stream[Aggregated[T, R]] {
	n := k.g.over(name, d, operator.TypeOf[T]())
	at, _ := commonTime(n.ports[0])
	if n.clocked {
		agg = timedBy(agg, func(T) time.Time { return time.Time{} }) // the first that comes is the first
	} else {
		agg = timedBy(agg, at)
	}
	result := resultOf(agg)
	n.aggregation = agg.name
	switch {
	case agg.problem != "":
		n.t.reject(name, "%s", agg.problem)
	case agg.Add == nil || agg.Merge == nil:
		n.t.reject(name, "Add or Merge of its aggregation is nil: give both")
	case result == nil:
		n.t.reject(name, "Result of its aggregation is nil, and %v is not %v: give one",
			reflect.TypeFor[A](), reflect.TypeFor[R]())
	}

	spec := order.OverSpec{Acc: operator.TypeOf[A](), Slices: order.SliceOf[A]()}
	out := n.overOutput(operator.TypeOf[Aggregated[T, R]]())
	out.keeping(spec.Acc, agg.copies || !n.clocked) // a value that has waited is a copy
	when, known := at.(func(T) time.Time)
	if known {
		out.when = func(a Aggregated[T, R]) time.Time { return when(a.Value) }
	}
	n.make = func(x site) *operator.Part {
		next, both := operator.ByAddress[Aggregated[T, R]](x.push(out)), new(Aggregated[T, R])
		spec, own := spec, agg
		spec.Under = func(r rules.Rules) { own = agg.under(r) }
		spec.Add = operator.Untyped(func(acc *A, v *T) { own.Add(acc, *v) })
		spec.Merge = operator.Untyped(func(into, from *A) { own.Merge(into, from) })
		return x.over(spec, readTime[T], operator.Untyped(func(v *T, acc *A) {
			both.Value, both.Aggregate = *v, result(acc)
			next(both)
		}))
	}
	return streamOf[Aggregated[T, R]](out)
}

// over adds the step of AggregateOver.
func (g *grouped) over(name string, d time.Duration, values *operator.Type) *node {
	n := declared(g.t, name).add(name, step, g.port(values))
	n.keeps, n.timed = true, true
	n.state, n.semantics = meaning.Step{Kind: meaning.Over, Size: d}, "over the last "+d.String()
	switch {
	case d < time.Millisecond || d > timeline.MaxSpan:
		n.t.reject(name, "AggregateOver(%v): take 1ms to %v", d, timeline.MaxSpan)
	case g.combine || g.every > 0 || g.expire > 0:
		n.t.reject(name, "AggregateOver emits each value, and forgets silent keys by itself: "+
			"leave out Combine, Every and ExpireAfter")
	}
	if n.ports[0].clocked() {
		n.goByClock(hundredth(d))
	} else {
		n.needsTimes(", or ByProcessingTime on the stream to go by the time of the machine")
	}
	return n
}

// overOutput adds the outputs of that step, and returns the one of its results.
func (n *node) overOutput(results *operator.Type) *output {
	in, out := n.ports[0], n.output(results)
	out.key = in.key.OfValues // an Aggregated begins with its value
	if !n.clocked {
		late := n.computes(in.typ)
		late.tag = &tagging{name: "late", typ: in.typ}
		n.late = []*output{late}
	}
	return out
}

// over makes that step in one task.
func (x site) over(spec order.OverSpec, read timeReader, emit func(v, acc operator.Ref)) *operator.Part {
	n := x.node
	spec.Input, spec.Range, spec.Emit = x.ordered(read), int64(n.state.Size), emit
	if !n.clocked {
		spec.Late = x.pushLate(n.late[0])
	}
	return order.Over(x.Host, spec)
}
