package keyed

import (
	"reflect"
	"time"
	"unsafe"
)

// A memory makes, copies and clears the entries of a table. The collector knows what refers to what by the types that memory was made
// with, so it is package reflect that makes an entry's and changes values with pointers.
type memory struct {
	value    reflect.Type
	entry    reflect.Type // a cell and its value
	row      reflect.Type // a slice of these
	size     uintptr      // of a value
	pointers []uintptr    // where it has these
	bytes    bool         // it has none
}

func memoryOf(value reflect.Type) memory {
	entry := reflect.StructOf([]reflect.StructField{{Name: "Cell", Type: reflect.TypeFor[cell]()}, {Name: "Value", Type: value}})
	return memory{value: value, entry: entry, row: reflect.SliceOf(entry), size: value.Size(), pointers: pointersOf(nil, value, 0), bytes: !refers(value)}
}

// refers reports whether values of a type may have pointers.
func refers(t reflect.Type) bool { return pointersOf(nil, t, 0) != nil }

// holdsText reports whether a string may be reached from a value of a type. That of a time's zone does not count.
func holdsText(t reflect.Type, seen map[reflect.Type]bool) (holds bool) {
	if seen[t] || t == reflect.TypeFor[time.Time]() {
		return false
	}
	switch seen[t] = true; t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return holdsText(t.Elem(), seen)
	case reflect.Map:
		return holdsText(t.Key(), seen) || holdsText(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			holds = holds || holdsText(t.Field(i).Type, seen)
		}
		return holds
	}
	return t.Kind() > reflect.Complex128
}

// pointersOf appends where a value at an offset has the pointers that the collector follows.
func pointersOf(dst []uintptr, t reflect.Type, at uintptr) []uintptr {
	switch k := t.Kind(); {
	case k <= reflect.Complex128:
	case k == reflect.Array:
		for _, within := range pointersOf(nil, t.Elem(), at) {
			for i := range t.Len() {
				dst = append(dst, within+uintptr(i)*t.Elem().Size())
			}
		}
	case k == reflect.Struct:
		for f := range t.Fields() {
			dst = pointersOf(dst, f.Type, at+f.Offset)
		}
	case k == reflect.Interface:
		dst = append(dst, at+t.Size()/2)
	default:
		dst = append(dst, at)
	}
	return dst
}

// make returns the first of n entries.
func (m *memory) make(n int) unsafe.Pointer { return reflect.MakeSlice(m.row, n, n).UnsafePointer() }

// copyRow copies n entries.
func (m *memory) copyRow(to, from unsafe.Pointer, n int) {
	if n > 0 {
		reflect.Copy(reflect.SliceAt(m.entry, to, n), reflect.SliceAt(m.entry, from, n))
	}
}

// copy copies an entry.
func (m *memory) copy(to, from *cell) {
	*to = *from
	m.set(to.value(), from.value())
}

// set copies a value.
func (m *memory) set(to, from unsafe.Pointer) {
	if m.bytes {
		copy(unsafe.Slice((*byte)(to), m.size), unsafe.Slice((*byte)(from), m.size))
		return
	}
	reflect.NewAt(m.value, to).Elem().Set(reflect.NewAt(m.value, from).Elem())
}

// zero sets a value to the zero value. Its pointers go first, as pointers, so that the collector is told.
func (m *memory) zero(p unsafe.Pointer) {
	for _, at := range m.pointers {
		*(*unsafe.Pointer)(unsafe.Add(p, at)) = nil
	}
	clear(unsafe.Slice((*byte)(p), m.size))
}
