package stream

import (
	"errors"
	"reflect"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/state"
)

// A keptState is what an aggregating step keeps of its values.
type keptState struct {
	typ    reflect.Type // of an accumulator; nil: the step has none
	copies bool         // the step copies the []byte that it keeps
}

// keeping declares the accumulators of the output's step, and of the step that combines for it.
func (o *output) keeping(t *operator.Type, copies bool) *output {
	n := o.node
	n.kept = keptState{t.Type, copies}
	if edges := n.ports[0].edges; len(edges) == 1 && edges[0].from.node.combines {
		edges[0].from.node.kept = n.kept
		n.kept.copies = false // it merges accumulators that have travelled
	}
	return o
}

// checkKept rejects a step whose accumulators would not survive a restore.
func (c *compiler) checkKept(n *node) {
	if n.kept.typ == nil || n.combines {
		return
	}
	_, err := operator.OpenMap(state.NewStore().Within("step"), "check", n.kept.typ)
	if reason, ok := errors.AsType[*codec.TypeError](err); ok {
		c.reject(n.name, "its accumulator cannot be kept: %v", reason)
	}
	if whole, err := codec.WholeFor(n.kept.typ); err == nil && whole.Loss() != nil {
		c.refuse(n, "its state cannot be restored: %v", whole.Loss())
	}
}

// holdsViews reports whether the step could keep a []byte of a value. That is a view of a frame, which is used again.
func (k keptState) holdsViews() bool {
	return k.typ != nil && !k.copies && codec.Detacher(k.typ) != nil
}

// A detacher copies the []byte of values that an aggregation keeps. It is nil for a type without any.
type detacher[T any] func(operator.Ref)

func copier[T any]() detacher[T] { return operator.TypeOf[T]().Detach() }

func (d detacher[T]) detach(v *T) {
	if d != nil {
		d(operator.RefTo(v))
	}
}

// ownsBytes reports whether Add may be given views: it copies them, or has no place for one.
func (a Aggregation[T, A, R]) ownsBytes() bool { return a.copies || copier[A]() == nil }
