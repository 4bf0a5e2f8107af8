package stream

import (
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
	to, ok := c.tags[t.tagging]
	if !ok {
		to = t.side(c)
	}
	if next, ok := to.(func(T)); ok {
		next(v)
		return
	}
	t.unread(c, v)
}

// unread fails the call for a value that no step reads.
func (t Tag[T]) unread(c *Context, v T) {
	c.x.FailValue(errUnread{t.tagging.name, c.x.node.name}, t.tagging.typ, operator.RefTo(&v))
}

// side makes the receiver of the side output's values, when the processor first emits one.
func (t Tag[T]) side(c *Context) any {
	if c.tags == nil {
		c.tags = make(map[*tagging]any)
	}
	c.tags[t.tagging] = nil
	for i, o := range c.x.node.outputs {
		if o.tag == t.tagging && c.x.IsRead(i) {
			c.tags[t.tagging] = operator.ByValue[T](c.x.Output(i))
		}
	}
	return c.tags[t.tagging]
}

type errUnread struct{ tag, step string }

func (e errUnread) Error() string {
	return "no step reads the side output " + e.tag + " of step " + e.step + ": read it with stream.Side, or do not emit on it"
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
