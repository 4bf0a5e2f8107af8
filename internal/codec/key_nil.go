package codec

import (
	"reflect"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// present returns the coder of what a pointer in a key points to. A mark precedes the value, whose own bytes may be
// none, or begin as those of nil do.
func present(value *coder) *coder {
	return &coder{
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) { return value.write(append(dst, wire.True), p) },
		read: func(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
			if len(src) == 0 || src[0] != wire.True {
				return nil, &tuple.FieldError{Want: "a pointer", Got: "another value"}
			}
			return value.read(src[1:], p)
		},
	}
}

// NilTest returns the function that reports whether a key is a nil pointer, or has one among its parts.
func (k *KeyForm) NilTest() func(key unsafe.Pointer) bool {
	pointers := pointersOf(k.typ, 0)
	return func(key unsafe.Pointer) bool { return anyNil(pointers, key) }
}

// A keyPointer is a pointer at an offset in a key, with the pointers in the value that it points to.
type keyPointer struct {
	offset uintptr
	behind []keyPointer
}

// pointersOf returns those of a part of a key. It does not look into a type with a form of its own.
func pointersOf(t reflect.Type, offset uintptr) (all []keyPointer) {
	opaque := isTime(t) || formOf(t) != noForm
	switch {
	case t.Kind() == reflect.Pointer && opaque:
		return []keyPointer{{offset: offset}}
	case t.Kind() == reflect.Pointer:
		return []keyPointer{{offset, pointersOf(t.Elem(), 0)}}
	case opaque:
	case t.Kind() == reflect.Array:
		for i := range uintptr(t.Len()) {
			all = append(all, pointersOf(t.Elem(), offset+i*t.Elem().Size())...)
		}
	case t.Kind() == reflect.Struct:
		members, _ := (&deriver{key: true, coders: map[reflect.Type]*coder{}}).members(t, "")
		for _, m := range members {
			all = append(all, pointersOf(m.typ, offset+m.offset)...)
		}
	}
	return all
}

func anyNil(pointers []keyPointer, value unsafe.Pointer) bool {
	for _, p := range pointers {
		to := *(*unsafe.Pointer)(unsafe.Add(value, p.offset))
		if to == nil || anyNil(p.behind, to) {
			return true
		}
	}
	return false
}
