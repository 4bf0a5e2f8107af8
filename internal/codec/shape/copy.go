package shape

import (
	"reflect"
	"slices"
	"unsafe"
)

// The accumulators of the library's aggregations have types that users cannot name. So a conversion may return a copy
// of such a type, with the fields that a refusal prints. This file moves its values into the library's type.

// A mover sets a zero value to an addressable one of another type with the same shape.
type mover func(to, from reflect.Value)

// reach reports whether a conversion that returns t can fill a part of the state. The mover is nil if t is that
// part's own type.
func (m matcher) reach(t reflect.Type, now *Shape) (move mover, reaches bool) {
	if t == now.Type {
		return nil, true
	}
	if !now.holdsOurs() {
		return nil, false
	}
	copied := m.ShapeOf(t)
	if !copied.Equal(now) {
		return nil, false
	}
	move = moverOf(now, copied)
	return move, move != nil
}

// holdsOurs reports whether a shape is a struct of the library's, or a collection of these.
func (s *Shape) holdsOurs() bool { return len(ours(s)) > 0 || s.Elem != nil && s.Elem.holdsOurs() }

// movedBy returns the conversion that has its results moved into values of the type t.
func (c Conversion) movedBy(move mover, t reflect.Type) Conversion {
	if move == nil {
		return c
	}
	moved := c
	moved.Do = func(from, to unsafe.Pointer) error {
		result := reflect.New(c.New)
		if err := c.Do(from, result.UnsafePointer()); err != nil {
			return err
		}
		move(reflect.NewAt(t, to).Elem(), result.Elem())
		return nil
	}
	return moved
}

// moverOf returns the mover between two equal shapes. It is nil if they hold different types that write themselves.
func moverOf(to, from *Shape) mover {
	switch {
	case to.Type == from.Type:
		return reflect.Value.Set
	case to.Kind == Struct:
		return moveFields(to, from)
	case to.Kind == Map:
		return moveEntries(moverOf(to.Key, from.Key), moverOf(to.Elem, from.Elem))
	case to.Kind == Pointer:
		return movePointer(to.Elem.Type, from.Elem.Type, moverOf(to.Elem, from.Elem))
	case to.Kind == List || to.Kind == Array:
		return moveElements(moverOf(to.Elem, from.Elem))
	case to.Kind.opaque() || to.Kind == Other || !from.Type.ConvertibleTo(to.Type):
		return nil
	}
	return func(to, from reflect.Value) { to.Set(from.Convert(to.Type())) }
}

func moveFields(to, from *Shape) mover {
	sources, moves := make([]Field, len(to.Fields)), make([]mover, len(to.Fields))
	for i, f := range to.Fields {
		sources[i] = from.Fields[slices.IndexFunc(from.Fields, func(g Field) bool { return g.Name == f.Name })]
		if moves[i] = moverOf(f.Shape, sources[i].Shape); moves[i] == nil {
			return nil
		}
	}
	return func(dst, src reflect.Value) {
		for i, f := range to.Fields {
			moves[i](f.in(dst), sources[i].in(src))
		}
	}
}

// in returns the field of an addressable struct, also if it is not exported.
func (f Field) in(whole reflect.Value) reflect.Value {
	return reflect.NewAt(f.Type, unsafe.Add(whole.Addr().UnsafePointer(), f.Offset)).Elem()
}

func moveElements(elem mover) mover {
	if elem == nil {
		return nil
	}
	return func(to, from reflect.Value) {
		if to.Kind() == reflect.Slice && !from.IsNil() {
			to.Set(reflect.MakeSlice(to.Type(), from.Len(), from.Len()))
		}
		for i := range from.Len() {
			elem(to.Index(i), from.Index(i))
		}
	}
}

func moveEntries(key, elem mover) mover {
	if key == nil || elem == nil {
		return nil
	}
	moved := func(move mover, t reflect.Type, v reflect.Value) reflect.Value {
		to, from := reflect.New(t).Elem(), reflect.New(v.Type()).Elem()
		from.Set(v)
		move(to, from)
		return to
	}
	return func(to, from reflect.Value) {
		if from.IsNil() {
			return
		}
		to.Set(reflect.MakeMapWithSize(to.Type(), from.Len()))
		for k, v := range from.Seq2() {
			to.SetMapIndex(moved(key, to.Type().Key(), k), moved(elem, to.Type().Elem(), v))
		}
	}
}

// movePointer is given the types of the shapes behind the pointers, which may be arrays of one element.
func movePointer(toElem, fromElem reflect.Type, elem mover) mover {
	if elem == nil {
		return nil
	}
	return func(to, from reflect.Value) {
		if from.IsNil() {
			return
		}
		to.Set(reflect.New(to.Type().Elem()))
		elem(reflect.NewAt(toElem, to.UnsafePointer()).Elem(), reflect.NewAt(fromElem, from.UnsafePointer()).Elem())
	}
}
