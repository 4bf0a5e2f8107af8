// Package unsaved finds the fields of an operator that accumulate, although no snapshot holds them. A restored task
// begins with the zero value of such a field, so what it has counted or collected is lost.
//
//	w := unsaved.New("", op)  // after the restore
//	w.Look()                  // between calls
//	err := w.Err()            // at each snapshot
//
// A field accumulates if it changes twice in one of these ways:
//
//   - a number takes another value;
//   - in a map of numbers, a key gets another value;
//   - a set, which is a map of struct{} or of true, gains a key;
//   - a slice, or one in a map, gets longer and keeps its elements.
//
// So a cache, whose entries come and go but never change, does not count. Neither does a buffer, a string, a nested
// struct, what a pointer leads to, or any field of a struct with a lock. The tag `askback:"transient"` exempts a field.
package unsaved

import (
	"fmt"
	"hash/maphash"
	"math"
	"reflect"
	"strings"
	"unsafe"
)

// A Watch compares the fields of one operator from look to look. It belongs to the task's goroutine.
type Watch struct {
	step   string
	typ    reflect.Type
	fields []*field
}

type field struct {
	name    string
	value   reflect.Value
	last    mark
	keys    []reflect.Value // some of a map
	marks   []mark          // of their values
	changes int
}

// A mark is what is remembered of a value: its length if it has one, and a fingerprint.
type mark struct {
	len int
	sum uint64
}

const (
	enough      = 2  // changes of a field: what is set once, with the first tuple, is no state
	watchedKeys = 32 // of a map
)

var seed = maphash.MakeSeed()

// New returns the watch over an operator as it is now. It returns nil if the operator is no pointer to a struct, has no
// field that could accumulate, or has a lock, so that other goroutines may change its fields.
func New(step string, op any) *Watch {
	v := reflect.ValueOf(op)
	if v.Kind() != reflect.Pointer || v.IsNil() || v.Elem().Kind() != reflect.Struct {
		return nil
	}
	w := &Watch{step: step, typ: v.Type().Elem()}
	if !w.collect(v.Elem(), "") || len(w.fields) == 0 {
		return nil
	}
	for _, f := range w.fields {
		f.note()
	}
	return w
}

// collect gathers the fields of a struct, with those of embedded structs. It returns false for one with a lock.
func (w *Watch) collect(v reflect.Value, prefix string) bool {
	for i := range v.NumField() {
		f := v.Type().Field(i)
		value := reflect.NewAt(f.Type, unsafe.Pointer(v.Field(i).UnsafeAddr())).Elem()
		switch {
		case isLock(f.Type):
			return false
		case f.Tag.Get("askback") == "transient":
		case f.Anonymous && f.Type.Kind() == reflect.Struct:
			if !w.collect(value, prefix+f.Name+".") {
				return false
			}
		case accumulates(f.Type), f.Type.Kind() == reflect.Map && (isSet(f.Type) || accumulates(f.Type.Elem())):
			w.fields = append(w.fields, &field{name: prefix + f.Name, value: value})
		}
	}
	return true
}

func isLock(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
		return t.PkgPath() == "sync"
	}
	return t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic"
}

// accumulates reports whether a type is a number, or a slice other than one of bytes.
func accumulates(t reflect.Type) bool {
	if t.Kind() == reflect.Slice {
		return t.Elem().Kind() != reflect.Uint8
	}
	return reflect.Int <= t.Kind() && t.Kind() <= reflect.Float64
}

func isSet(t reflect.Type) bool { return t.Elem().Size() == 0 || t.Elem().Kind() == reflect.Bool }

// Look compares the fields with the last look.
func (w *Watch) Look() {
	for _, f := range w.fields {
		if f.accumulated() {
			f.changes++
		} else if f.value.Kind() == reflect.Slice && markOf(f.value, f.value.Len()) != f.last {
			f.changes = math.MinInt // it was overwritten, so it is a buffer
		}
		f.note()
	}
}

// Err returns an error that names a field which has accumulated, and holds something; nil if there is none.
func (w *Watch) Err() error {
	for _, f := range w.fields {
		if f.changes < enough || f.last == (mark{}) {
			continue
		}
		step := ""
		if w.step != "" {
			step = fmt.Sprintf("step %q: ", w.step)
		}
		return fmt.Errorf("%sfield %s of %s changes, and no snapshot holds it, so a restart would lose it: keep it in "+
			"keyed state (stream.OpenState, state.Open) or in a bolt.Snapshotter; if it may be lost, tag it "+
			"`askback:\"transient\"`", step, f.name, strings.TrimPrefix(w.typ.String(), "*"))
	}
	return nil
}

func (f *field) accumulated() bool {
	v := f.value
	switch {
	case v.Kind() != reflect.Map:
		return grown(v, f.last)
	case isSet(v.Type()):
		return v.Len() > f.last.len
	}
	for i, key := range f.keys {
		if now := v.MapIndex(key); now.IsValid() && grown(now, f.marks[i]) {
			return true
		}
	}
	return false
}

// grown reports whether a number has changed, or a slice has been appended to.
func grown(v reflect.Value, last mark) bool {
	if v.Kind() == reflect.Slice {
		return v.Len() > last.len && markOf(v, last.len) == last
	}
	return markOf(v, 0) != last
}

// note remembers the field as it is.
func (f *field) note() {
	v := f.value
	if v.Kind() != reflect.Map {
		f.last = markOf(v, lengthOf(v))
		return
	}
	f.last, f.keys, f.marks = mark{len: v.Len()}, f.keys[:0], f.marks[:0]
	for entries := v.MapRange(); len(f.keys) < watchedKeys && entries.Next(); {
		value := entries.Value()
		if value.Kind() == reflect.Bool && !value.Bool() {
			f.changes = math.MinInt // it holds answers, so it is a cache
		}
		f.keys, f.marks = append(f.keys, entries.Key()), append(f.marks, markOf(value, lengthOf(value)))
	}
}

func lengthOf(v reflect.Value) int {
	if v.Kind() == reflect.Slice {
		return v.Len()
	}
	return 0
}

// markOf returns the mark of a number, or of the first n elements of a slice. It looks at the ends of these only.
func markOf(v reflect.Value, n int) mark {
	switch {
	case v.Kind() != reflect.Slice:
		return mark{sum: sumOf(v)}
	case n == 0:
		return mark{}
	}
	return mark{n, maphash.Comparable(seed, [2]uint64{sumOf(v.Index(0)), sumOf(v.Index(n - 1))})}
}

// sumOf returns the fingerprint of a value, without following its pointers. That of a number is 0 only for zero.
func sumOf(v reflect.Value) (sum uint64) {
	switch kind := v.Kind(); {
	case v.CanInt():
		return uint64(v.Int())
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return math.Float64bits(v.Float())
	case kind == reflect.String:
		return maphash.String(seed, v.String())
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return maphash.Bytes(seed, v.Bytes())
	case kind == reflect.Slice || kind == reflect.Map || kind == reflect.Pointer:
		return uint64(v.Pointer())
	case kind == reflect.Interface:
		return sumOf(v.Elem())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			sum = maphash.Comparable(seed, [2]uint64{sum, sumOf(v.Field(i))})
		}
	}
	return sum
}
