package stream

import (
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/order"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/meaning"
)

// Deduplicate lets a value pass unless one of its key has passed whose event time is less than d from its own, before
// or after. D is at least a millisecond. A duplicate does not prolong that time: of a key that comes each second, one
// value passes every d. The values keep their event times.
//
// Where one chain of single tasks leads from one source to the step, a value passes at once, and the first to come
// wins. Otherwise values wait for event time and the earliest wins, as if Sort came before. So the result does not
// depend on how far one source is read ahead of another.
//
// If each source declares IdleAfter, the values that wait pass when all sources are idle. Event time stays, so nothing
// is late because of that, but an earlier duplicate that comes afterwards is the one that is dropped. With CloseIdle
// event time moves to the last of the values. The step has that unasked if a later one would go on while the sources
// are idle, by its own CloseIdle or with another source. Without IdleAfter the job warns if values wait for long.
//
// A value that has passed is forgotten when event time is d past it, so the step cannot vouch for a value behind the
// watermark. It drops such a value if it remembers the original. Any other is late: a step must read these (Late), or
// DropLate drops them. If repeats can come long after their timestamp, go ByProcessingTime.
//
// The stream must know when its values happened; see AssignTime and TimeBy. With ByProcessingTime the time of a value
// is that of its arrival, and no value waits.
func (k Keyed[K, T]) Deduplicate(name string, d time.Duration) Stream[T] {
	return streamOf[T](k.g.deduplicate(name, d, operator.TypeOf[T](), readTime[T]))
}

func (g *grouped) deduplicate(name string, d time.Duration, values *operator.Type, read timeReader) *output {
	n, out := g.ordered(name, "Deduplicate", values)
	n.state.Kind, n.semantics = meaning.Deduplicate, "no duplicates within "+d.String()
	if d < time.Millisecond || d > timeline.MaxSpan {
		n.t.reject(name, "Deduplicate(%v): take 1ms to %v", d, timeline.MaxSpan)
	}
	if n.ports[0].clocked() {
		n.goByClock(hundredth(d))
	} else {
		n.needsTimes(", or ByProcessingTime on the stream to go by the time of the machine")
		late := n.computes(values)
		late.tag = &tagging{name: "late", typ: values}
		n.late = []*output{late}
	}
	n.make = func(x site) *operator.Part {
		var tooLate func(operator.Ref)
		if !n.clocked {
			tooLate = x.pushLate(n.late[0])
		}
		return order.Deduplicate(x.Host, x.ordered(read), d, x.push(out).At, tooLate)
	}
	return out
}
