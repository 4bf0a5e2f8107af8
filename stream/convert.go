package stream

import (
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
)

// Convert declares how a step turns the values of type Old that an earlier program has stored into values of type New. It
// applies when state moves to this program: at an upgrade, and at a start from a savepoint or after a clean stop. An error
// of f fails that start, and the stored state stays as it is.
//
// New may be the type of the step's accumulators, of the values that it holds or of a State, or a part of such a type. Old is a
// copy of the type that was there; its name does not count, but the names and types of its fields do. The conversion
// applies only where the stored values are exactly those of Old, so it may stay in the program. For that, Old and New must
// differ in a field. Several conversions of a step form a chain: from the first type to the second, and on to the third.
//
// The accumulators of Mean, Min, Max, First, Last and Both have types without exported names. As Old or New, give a
// struct with the fields that the refusal prints. This turns a Sum into Both of that Sum and a Count:
//
//	type both struct{ First, Second int64 }
//	stream.Convert(t, "sum", func(sum int64) (both, error) { return both{First: sum}, nil })
//
// A restored task may call f again for the same value, and must get the same result. Keys are not converted.
func Convert[Old, New any](t *Topology, step string, f func(Old) (New, error)) {
	c := shape.Conversion{Old: reflect.TypeFor[Old](), New: reflect.TypeFor[New](), Do: func(from, to unsafe.Pointer) (err error) {
		*(*New)(to), err = f(*(*Old)(from))
		return err
	}}
	declared(t, "of Convert").convert(step, c, f != nil)
}

// A conversion is that of one step.
type conversion struct {
	step string
	shape.Conversion
}

func (t *Topology) convert(step string, c shape.Conversion, has bool) {
	switch {
	case !has:
		t.reject(step, "Convert: its function is nil: give one")
	case c.Old == c.New:
		t.reject(step, "Convert: from %v to the same type, it would convert its own results: give the new type a field of another name", c.Old)
	case slices.ContainsFunc(t.conversions, func(o conversion) bool { return o.step == step && o.Old == c.Old && o.New == c.New }):
		t.reject(step, "Convert: from %v to %v is declared twice: leave one out", c.Old, c.New)
	}
	t.conversions = append(t.conversions, conversion{step, c})
}

// checkConversions rejects those of steps that keep no values.
func (c *compiler) checkConversions() {
	for _, by := range c.t.conversions {
		if !slices.ContainsFunc(c.t.nodes, func(n *node) bool {
			return n.name == by.step && n.state.Kind != "" && n.state.Kind != meaning.AssignTime && !n.combines
		}) {
			c.reject(by.step, "Convert: there is no step of that name that keeps values: name one, or leave Convert out")
		}
	}
}

// conversions returns those of a step. One that combines has those of the step that it does so for.
func (n *node) conversions() (all []shape.Conversion) {
	for _, c := range n.t.conversions {
		if !n.combines && n.name == c.step || n.combines && n.name == c.step+savepoint.CombineSuffix {
			all = append(all, c.Conversion)
		}
	}
	return all
}
