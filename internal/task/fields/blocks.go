package fields

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"unsafe"
)

// A reference identifies what a pointer, a map, a slice or a handle refers to.
type reference struct {
	at  unsafe.Pointer
	typ reflect.Type
	len int // of a slice
}

// referenceOf returns the reference in an addressable value. It is zero for a struct or a number.
func referenceOf(v reflect.Value) reference {
	switch v.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Chan, reflect.UnsafePointer:
		return reference{at: v.UnsafePointer(), typ: v.Type()}
	case reflect.Slice:
		return reference{v.UnsafePointer(), v.Type(), v.Len()}
	case reflect.Func: // the closure, and not its code
		return reference{at: *(*unsafe.Pointer)(address(v)), typ: v.Type()}
	case reflect.Interface:
		return reference{at: (*[2]unsafe.Pointer)(address(v))[1], typ: v.Type()}
	}
	return reference{}
}

// size returns the bytes of the block that a pointer or a slice refers to.
func (r reference) size() uintptr {
	if r.typ.Kind() == reflect.Slice {
		return uintptr(r.len) * r.typ.Elem().Size()
	}
	return r.typ.Elem().Size()
}

// An interior is the place of a pointer's target within a larger block, such as the root of a list.List.
type interior struct {
	block reference
	steps []string // the names of fields, and indexes
}

// interiors returns the pointers among some pointers and slices that lead into another of them. It sorts the blocks.
func interiors(blocks []reference) map[reference]interior {
	slices.SortFunc(blocks, func(a, b reference) int {
		if order := cmp.Or(cmp.Compare(uintptr(a.at), uintptr(b.at)), cmp.Compare(b.size(), a.size())); order != 0 {
			return order
		}
		return cmp.Compare(b.depth(), a.depth())
	})
	found := map[reference]interior{}
	var outer reference
	for _, r := range blocks {
		switch {
		case r.size() == 0, r == outer:
		case outer.at == nil || uintptr(r.at)+r.size() > uintptr(outer.at)+outer.size():
			outer = r
		case r.typ.Kind() == reflect.Pointer:
			if steps, ok := outer.locate(r); ok {
				found[r] = interior{outer, steps}
			}
		}
	}
	return found
}

// depth orders blocks of one address and size: it counts the values that begin there, each within the one before.
func (r reference) depth() (n int) {
	if r.typ.Kind() == reflect.Slice {
		n++
	}
	for t := r.typ.Elem(); ; n++ {
		switch {
		case t.Kind() == reflect.Array:
			t = t.Elem()
		case t.Kind() == reflect.Struct && t.NumField() > 0:
			t = t.Field(0).Type
		default:
			return n
		}
	}
}

// locate returns the steps from a block to the target of a pointer.
func (r reference) locate(pointer reference) (steps []string, ok bool) {
	t, offset := r.typ, uintptr(pointer.at)-uintptr(r.at)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	} else {
		steps = append(steps, strconv.Itoa(int(offset/t.Elem().Size())))
		t, offset = t.Elem(), offset%t.Elem().Size()
	}
	for offset != 0 || t != pointer.typ.Elem() {
		if t.Kind() == reflect.Array {
			steps = append(steps, strconv.Itoa(int(offset/t.Elem().Size())))
			t, offset = t.Elem(), offset%t.Elem().Size()
			continue
		}
		f, ok := fieldAt(t, offset)
		if !ok {
			return nil, false
		}
		steps = append(steps, f.Name)
		t, offset = f.Type, offset-f.Offset
	}
	return steps, true
}

func fieldAt(t reflect.Type, offset uintptr) (reflect.StructField, bool) {
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			if f.Offset <= offset && offset < f.Offset+f.Type.Size() {
				return f, true
			}
		}
	}
	return reflect.StructField{}, false
}

// follow reverses locate. The result is not valid if the block has no such place.
func follow(block reflect.Value, steps []string) reflect.Value {
	v := reflect.Indirect(block)
	for _, step := range steps {
		switch i, err := strconv.Atoi(step); {
		case v.Kind() == reflect.Struct:
			v = v.FieldByName(step)
		case (v.Kind() == reflect.Slice || v.Kind() == reflect.Array) && err == nil && uint(i) < uint(v.Len()):
			v = v.Index(i)
		default:
			return reflect.Value{}
		}
	}
	if !v.CanAddr() {
		return reflect.Value{}
	}
	return reflect.NewAt(v.Type(), address(v))
}
