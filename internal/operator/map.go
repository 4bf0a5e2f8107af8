package operator

import (
	"reflect"
	"unsafe"

	"github.com/askback/askback/state"
)

// A Map is keyed state by encoded keys, whose values have a type that the code around it is not
// compiled for. Its pointers are Refs. Get, Peek, Put and the values of All must not be used.
type Map struct {
	*state.Map[string, value]
	typ   reflect.Type
	find  func(key []byte) unsafe.Pointer
	form  string // see Entry.Form
	write func(dst []byte, v unsafe.Pointer) ([]byte, error)
	read  func(form string, src []byte, v unsafe.Pointer) error
}

// OpenMap is state.Open for values of a type.
func OpenMap(ctx state.Opener, name string, t reflect.Type) (m *Map, err error) {
	m = &Map{typ: t}
	m.Map, err = state.Open[string, value](opener{ctx, m}, name)
	return m, err
}

// Find returns the value of a key, for reading; nil if there is none.
func (m *Map) Find(key []byte) Ref { return Ref(m.find(key)) }

// An opener tells package state the type of a Map's values.
type opener struct {
	state.Opener
	of *Map
}

func (o opener) Untyped(find func(key []byte) unsafe.Pointer) reflect.Type {
	o.of.find = find
	return o.of.typ
}

func (o opener) Encodes(form string, write func([]byte, unsafe.Pointer) ([]byte, error), read func(string, []byte, unsafe.Pointer) error) {
	o.of.form, o.of.write, o.of.read = form, write, read
}
