// Package unsaved finds fields of an operator that look like state which no snapshot holds. A restored task begins with the
// zero value of such a field, so that what it counted is lost.
//
//	w := unsaved.New("", op)      // after Prepare
//	for _, f := range w.Look() {  // at each snapshot
//		log.Warn(f.String())
//	}
//
// Whether a field is state cannot be known: a cache or a statistic changes, too. So a finding is a question, is made once for
// each field, and can be answered with the tag `askback:"transient"`.
package unsaved

import (
	"fmt"
	"hash/maphash"
	"math"
	"reflect"
	"strings"
)

// A Finding is a field that has changed between snapshots.
type Finding struct {
	Step  string // of a composed operator; "" for one that is not
	Type  string // of the operator
	Field string
}

// String returns the question, with the remedies.
func (f Finding) String() string {
	step := ""
	if f.Step != "" {
		step = fmt.Sprintf("step %q: ", f.Step)
	}
	return fmt.Sprintf("%sfield %s of %s changes, and no snapshot holds it: is it state? A restored task begins with its zero value: "+
		"keep it in state.Open or make the operator a bolt.Snapshotter; if it may be lost, tag it `askback:\"transient\"`", step, f.Field, f.Type)
}

// A Watch compares the fields of one operator from snapshot to snapshot. It belongs to one goroutine, that of the task.
type Watch struct {
	step   string
	value  reflect.Value // the struct
	fields []field
	seed   maphash.Seed
}

type field struct {
	index   []int
	name    string
	last    uint64
	changes int // how many looks have found another value
}

// enough is how often a field must be found changed: what is set once, with the first tuple, is no state as a rule.
const enough = 2

// New returns the watch over an operator as it is now. It returns nil for one without fields that could be watched: it is no
// pointer to a struct, or its fields are guarded, so that other goroutines may change them.
func New(step string, op any) *Watch {
	v := reflect.ValueOf(op)
	if v.Kind() != reflect.Pointer || v.IsNil() || v.Elem().Kind() != reflect.Struct {
		return nil
	}
	w := &Watch{step: step, value: v.Elem(), seed: maphash.MakeSeed()}
	if !w.collect(w.value.Type(), nil, "") || len(w.fields) == 0 {
		return nil
	}
	for i := range w.fields {
		w.fields[i].last = w.print(&w.fields[i])
	}
	return w
}

// collect gathers the fields of a struct, those of embedded structs among them. It returns false for one with a lock.
func (w *Watch) collect(t reflect.Type, index []int, prefix string) bool {
	for i := range t.NumField() {
		f := t.Field(i)
		at := append(index[:len(index):len(index)], i)
		switch {
		case f.Type.PkgPath() == "sync" || f.Type.PkgPath() == "sync/atomic":
			return false
		case f.Tag.Get("askback") == "transient":
		case f.Anonymous && f.Type.Kind() == reflect.Struct:
			if !w.collect(f.Type, at, prefix+f.Name+".") {
				return false
			}
		case holds(f.Type):
			w.fields = append(w.fields, field{index: at, name: prefix + f.Name})
		}
	}
	return true
}

// holds reports whether a value of a type can be state by itself. What a pointer, an interface, a channel or a function leads to
// belongs to others as well, and is not looked at.
func holds(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Chan, reflect.Func, reflect.UnsafePointer:
		return false
	case reflect.Struct:
		for i := range t.NumField() {
			if holds(t.Field(i).Type) {
				return true
			}
		}
		return false
	case reflect.Array:
		return holds(t.Elem())
	}
	return true
}

// Look returns the fields that have changed often enough by now, each once.
func (w *Watch) Look() (found []Finding) {
	if w == nil {
		return nil
	}
	left := w.fields[:0]
	for _, f := range w.fields {
		if now := w.print(&f); now != f.last {
			f.last = now
			f.changes++
		}
		if f.changes >= enough && !w.value.FieldByIndex(f.index).IsZero() {
			found = append(found, Finding{Step: w.step, Type: strings.TrimPrefix(w.value.Type().String(), "*"), Field: f.name})
			continue
		}
		left = append(left, f)
	}
	w.fields = left
	return found
}

// print returns a fingerprint of a field.
func (w *Watch) print(f *field) uint64 {
	var h maphash.Hash
	h.SetSeed(w.seed)
	add(&h, w.value.FieldByIndex(f.index))
	return h.Sum64()
}

// add adds a value to a fingerprint: of maps and slices the length only, which costs nothing however large they are.
func add(h *maphash.Hash, v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		maphash.WriteComparable(h, v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		maphash.WriteComparable(h, v.Int())
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		maphash.WriteComparable(h, v.Uint())
	case reflect.Float32, reflect.Float64:
		maphash.WriteComparable(h, math.Float64bits(v.Float()))
	case reflect.Complex64, reflect.Complex128:
		maphash.WriteComparable(h, math.Float64bits(real(v.Complex())))
		maphash.WriteComparable(h, math.Float64bits(imag(v.Complex())))
	case reflect.String:
		_, _ = h.WriteString(v.String()) // it never fails
	case reflect.Map, reflect.Slice:
		maphash.WriteComparable(h, v.Len())
	case reflect.Struct:
		for i := range v.NumField() {
			add(h, v.Field(i))
		}
	case reflect.Array:
		for i := range min(v.Len(), 64) {
			add(h, v.Index(i))
		}
	}
}
