package stream

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/operator"
)

// A Tag names a side output of processors, of values of type T. Make it once, with NewTag; Emit emits a value, and Side is
// the stream of these values.
type Tag[T any] struct{ tagging *tagging }

type tagging struct {
	name string
	typ  *operator.Type
}

// NewTag makes a side output's tag. The name is for errors and for the printed plan.
func NewTag[T any](name string) Tag[T] {
	return Tag[T]{&tagging{name: name, typ: operator.TypeOf[T]()}}
}

// Emit emits a value on the side. It fails the call if no step reads the side output.
func (t Tag[T]) Emit(c *Context, v T) {
	next, ok := c.tags[t.tagging].(func(T))
	if !ok {
		next = operator.Lend[T](c.run.Outlet, c.side(t.tagging))
		c.tags[t.tagging] = next
	}
	next(v)
}

// side makes the receiver of a side output's values, when the processor first emits one. If no step
// reads them, it fails the call.
func (c *Context) side(tag *tagging) operator.Push {
	for i, o := range c.x.node.outputs {
		if o.tag == tag && c.x.IsRead(i) {
			return c.x.Output(i)
		}
	}
	err := fmt.Errorf("no step reads the side output %s of step %s: read it with stream.Side, or do not emit on it", tag.name, c.x.node.name)
	return operator.Push{At: func(v operator.Ref) { c.x.FailValue(err, tag.typ, v) }}
}

// Side returns the stream of the values that a Process emits on the side under a tag.
func Side[T, U any](of Stream[T], tag Tag[U]) Stream[U] {
	return Stream[U]{of.t, sideOf(of.t, of.from, tag.tagging)}
}

func sideOf(t *Topology, from []edge, tag *tagging) []edge {
	n := producer(t, from, "Side")
	if n == nil || tag == nil {
		declared(t, "of Side").reject("", "Side of a stream that is not a Process's: give it the stream of a Process, and a tag made by NewTag")
		return nil
	}
	i := slices.IndexFunc(n.outputs, func(o *output) bool { return o.tag == tag })
	if i < 0 {
		i = len(n.outputs)
		n.output(tag.typ).tag = tag
	}
	return []edge{{from: n.outputs[i]}}
}
