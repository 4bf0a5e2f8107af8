package stream

import (
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/codec"
)

// An exactSink tells values apart that are the same in a tuple: times in different zones, nil and empty bytes. The stream
// that it reads keeps the difference; see codec.Exact.
type exactSink interface{ Exact() }

// exact reports whether the steps that read an input want such values. No others see the difference.
func (in *channelIn) exact() bool {
	return !slices.ContainsFunc(in.readers, func(r portOf) bool { return !r.node.exact })
}

// exact reports whether one of the operator's streams keeps the difference. It cannot after a step that holds values:
// its state does not, so a restored task would emit other bytes.
func (o *operator) exact(s *channelOut) bool {
	holds := func(n *node) bool { return n.kind == step && n.keeps && !n.assigns }
	return !slices.ContainsFunc(o.nodes, holds) && slices.ContainsFunc(s.to, func(to *operator) bool {
		return slices.ContainsFunc(to.inputs, func(in *channelIn) bool { return in.stream == s && in.exact() })
	})
}

// form returns the form in which values travel.
func (t *valueType) form(exact bool) (*codec.Form, error) {
	if exact {
		if c, err := codec.Exact(t.Type); err == nil { // else it nests too deep for the offsets
			return c, nil
		}
	}
	return codec.For(t.Type)
}

// emitExact is emit for a stream that keeps the difference, unless the task goes on from a log in which it did not.
func (t *valueType) emitExact(x *instance, s *channelOut) push {
	flat, exact := t.emit(x, s, false).at, t.emit(x, s, true).at
	return push{at: func(v unsafe.Pointer) {
		if x.flattens {
			flat(v)
		} else {
			exact(v)
		}
	}}
}
