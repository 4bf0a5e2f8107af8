package stream

import (
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// Lateness keeps each window for d after its end, and late values change its result meanwhile. A result is final, and emitted, when event time has come
// to d after the end of its window. The steps behind this one learn of event time d later, so that results are never late for their windows.
//
// Revisions is the stream of what the results are until then. Some step must read it: if results are not needed before they are final, give
// AssignTime a longer bound instead.
func (w Windowed[K, T]) Lateness(d time.Duration) Windowed[K, T] {
	w.w.setLateness(d)
	return w
}

func (w *windowed) setLateness(d time.Duration) {
	t := declared(w.g.t, "Lateness")
	switch {
	case d < time.Millisecond || d > timeline.MaxSpan:
		t.reject("", "Lateness(%v): take 1ms to %v, or leave it out", d, timeline.MaxSpan)
	case w.windows.all():
		t.reject("", "Lateness(%v): AllTime ends with the input, and nothing is late for it: leave it out", d)
	}
	w.lateness = d
}

// Early has the stream Revisions tell the results of windows before they end: each time that event time comes to a full interval of at least a
// millisecond, those that have changed. It changes nothing about the results themselves.
func (w Windowed[K, T]) Early(interval time.Duration) Windowed[K, T] {
	w.w.setEarly(interval)
	return w
}

func (w *windowed) setEarly(interval time.Duration) {
	t := declared(w.g.t, "Early")
	if interval < time.Millisecond || interval > timeline.MaxSpan {
		t.reject("", "Early(%v): take 1ms to %v, or leave it out", interval, timeline.MaxSpan)
	}
	if from := untimed(w.g.port(nil)); from != "" && !w.g.port(nil).clocked() {
		t.reject("", "Early(%v): it is an interval of event time, which does not reach its stream: call AssignTime between it and step %q", interval, from)
	}
	w.early = interval
}

// revises reports whether results are told before they are final.
func (w *windowed) revises() bool { return w.early > 0 || w.lateness > 0 }

// maxRevised is how many windows may hold a value if their results are told before they are final: each has an accumulator of its own then.
const maxRevised = 1000

// A Revision is what a result is by now. It replaces the last revision with the same Key and Start, as a row replaces another one in a table with that key.
type Revision[K, V any] struct {
	Key        K
	Start, End time.Time
	Value      V

	// Gone tells that there is no result for Key and Start any more: an earlier value has come, and the session begins before. The revision of the
	// session that it has become a part of follows at once. Value and End are zero. Only sessions have such revisions.
	Gone bool
}

// Revisions returns the stream of what the results of windows are before they are final (Lateness, Early). A result that has changed is told when event
// time has come to the end of its window; after that, when event time goes on; and with Early, at each interval before. The last revision of a result
// is equal to the final one.
//
// Revisions replace each other, so windows cannot read them: they would count a value as often as its result was told. Give windows the results.
func Revisions[K, V any](of Stream[Result[K, V]]) Stream[Revision[K, V]] {
	n := producer(of.t, of.from, "Revisions")
	if n == nil || n.revisions == nil {
		declared(of.t, "of Revisions").reject("", "Revisions of a step whose results do not change: declare Lateness or Early for its windows, or read the results alone")
		return Stream[Revision[K, V]]{t: of.t}
	}
	n.revisions.typ = operator.TypeOf[Revision[K, V]]() // known here first, so that windows without revisions are compiled without them
	n.revisions.tag.typ = n.revisions.typ
	n.revise = func(next operator.Push) func(operator.Ref, bool) {
		told := new(Revision[K, V])
		return func(result operator.Ref, gone bool) {
			r := operator.As[Result[K, V]](result)
			*told = Revision[K, V]{Key: r.Key, Start: r.Start, Gone: gone}
			if !gone {
				told.End, told.Value = r.End, r.Value
			}
			next.At(operator.RefTo(told))
		}
	}
	return streamOf[Revision[K, V]](n.revisions)
}

// addRevisions adds the output for revisions to the step. Revisions gives it its type.
func (w *windowed) addRevisions(n *node) {
	if w.windows.shape.Every > 0 && w.windows.shape.Size/w.windows.shape.Every > maxRevised {
		n.t.reject(n.name, "Lateness and Early keep each window by itself, and a value would be in %d: take at most %d", w.windows.shape.Size/w.windows.shape.Every, maxRevised)
	}
	n.revisions = n.output(nil)
	n.revisions.tag = &tagging{name: "revisions"}
	n.lateness = w.lateness
}
