package keyed

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/tuple"
)

// The remedies of ErrKind. A new name alone is none: a task must open every map that its snapshot holds.
const (
	secondMap = "keep opening this map with its old types, and open a second one under a new name"
	keepType  = "go on with the type of the last program, or " + secondMap + moveState
	keepField = "go on with a type that has all stored fields, such as that of the last program, or " + secondMap + moveState
	moveState = "; or drain the last program, and let its state move to this one: then --drop-state STEP.Field gives a field up, and stream.Convert changes a type"
)

// within puts the error of a field into the part of a value that has the field.
func within(part string, err error) error {
	if field, ok := errors.AsType[*tuple.FieldError](err); ok {
		field.Field = part + field.Field
	}
	return err
}

// pathAt names the field that is at an offset in a type, such as ".Path[1].X".
func pathAt(t reflect.Type, at uintptr) string {
	switch t.Kind() {
	case reflect.Array:
		size := t.Elem().Size()
		return fmt.Sprintf("[%d]%s", at/size, pathAt(t.Elem(), at%size))
	case reflect.Struct:
		for f := range t.Fields() {
			if f.Offset <= at && at < f.Offset+f.Type.Size() {
				return "." + f.Name + pathAt(f.Type, at-f.Offset)
			}
		}
	}
	return ""
}

// matchStored returns where the fields of values that were stored under another name are in t: the types have the same
// fields, or t has gained some, in any order. The names come from a snapshot, so nothing about them is certain.
func matchStored(name string, t reflect.Type) ([]field, error) {
	m := matcher{Scanner: shape.Scanner{Rest: name}, whole: t}
	m.match(t, 0, "")
	if m.err == nil && m.Rest != "" {
		m.fail("", "there is more than that: %q", m.Rest)
	}
	return m.fields, m.err
}

// A matcher walks over the name of a kind, as flatten writes it, and over a type.
type matcher struct {
	shape.Scanner
	whole  reflect.Type
	fields []field // in the order in which they are stored
	err    error
}

func (m *matcher) fail(path, reason string, args ...any) {
	if m.err == nil {
		m.err = fmt.Errorf("%w: %v%s %s: %s", ErrKind, m.whole, path, fmt.Sprintf(reason, args...), keepField)
	}
}

// match matches what the name goes on with to a type that is at an offset in the whole.
func (m *matcher) match(t reflect.Type, at uintptr, path string) {
	switch {
	case m.err != nil:
	case codec.Marshals(t) && codec.Declares(t, "MarshalBinary", "MarshalText", "MarshalMsgpack", "EncodeMsgpack"):
		m.fail(path, "is %v now, which has a form of its own", t)
	case m.Take("{"):
		m.matchStruct(t, at, path)
	case m.Take("[]"):
		m.matchList(t, at, path)
	case m.Take("["):
		m.matchArray(t, at, path)
	default:
		stored := m.Word(" }")
		if one := nameOfOne(t); one != stored {
			m.fail(path, "is stored as %.40q and is %v now", stored, t)
			return
		}
		if m.fields = append(m.fields, field{offset: at, kind: t.Kind()}); len(m.fields) > maxFields {
			m.fail(path, "is one too many")
		}
	}
}

func (m *matcher) matchStruct(t reflect.Type, at uintptr, path string) {
	if t.Kind() != reflect.Struct {
		m.fail(path, "is stored as a struct and is %v now", t)
		return
	}
	found := make(map[int]bool)
	for n := 0; m.err == nil && !m.Take("}"); n++ {
		if n > 0 && !m.Take(" ") {
			m.fail(path, "is stored as nothing known: %.40q", m.Rest)
			return
		}
		name := m.Word(":")
		i := m.find(t, name, found)
		if i < 0 || !m.Take(":") {
			m.fail(path+"."+name, "is stored and %v has no such field, so it would be lost", t)
			return
		}
		found[i] = true
		f := t.Field(i)
		m.match(f.Type, at+f.Offset, path+"."+name)
	}
}

// find returns the first field of a name that was not found before, or -1.
func (m *matcher) find(t reflect.Type, name string, found map[int]bool) int {
	for i := range t.NumField() {
		if f := t.Field(i); f.Name == name && !found[i] && f.Tag.Get("msgpack") != "-" {
			return i
		}
	}
	for i := range t.NumField() { // it was renamed
		if f := t.Field(i); f.Tag.Get("askback") == name && name != "" && !found[i] && f.Tag.Get("msgpack") != "-" {
			return i
		}
	}
	return -1
}

func (m *matcher) matchArray(t reflect.Type, at uintptr, path string) {
	length := m.Word("]")
	if t.Kind() != reflect.Array || t.Len() > maxFields || strconv.Itoa(t.Len()) != length {
		m.fail(path, "is stored as an array of %.20s and is %v now", length, t)
		return
	}
	m.Take("]")
	elem := m.Rest
	for i := 0; i < t.Len() && m.err == nil; i++ {
		m.Rest = elem
		m.match(t.Elem(), at+uintptr(i)*t.Elem().Size(), path+"["+strconv.Itoa(i)+"]")
	}
}

func (m *matcher) matchList(t reflect.Type, at uintptr, path string) {
	if t.Kind() != reflect.Slice {
		m.fail(path, "is stored as a slice and is %v now", t)
		return
	}
	outer := m.fields
	m.fields = nil
	if m.match(t.Elem(), 0, path+"[]"); len(m.fields) == 0 {
		m.fail(path, "is stored as a slice of elements without a field")
	}
	m.fields = append(outer, field{offset: at, kind: reflect.Slice, list: &list{t, m.fields}})
}

// Converts reports whether Convert can make the map's values, if it makes them of a type. Values on
// disk are read only when they are needed.
func (m *Map) Converts(t reflect.Type) bool { return !m.OnDisk() && m.memory.value == t }

// Convert has a restore read the values by a function, until undo is called. They must all have been
// stored under one ValueKind.
func (m *Map) Convert(kind string, read func(src []byte, p unsafe.Pointer) error) (undo func()) {
	own := m.value
	m.value.name = ""
	m.value.olderNamed = func(name string) (valueKind, error) {
		if name != kind {
			return valueKind{}, fmt.Errorf("%w: some values are of a still earlier type: %s", ErrKind, keepType)
		}
		return valueKind{name: name, foreign: true, read: func(src []byte, p unsafe.Pointer) error {
			if err := read(src, p); err != nil {
				return fmt.Errorf("%w: %w", ErrKind, err)
			}
			return nil
		}}, nil
	}
	return func() { m.value = own }
}
