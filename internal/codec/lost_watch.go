package codec

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"
)

// A JSONWatch finds the data that encoding/json does not write. It looks at values, because only they tell what an
// interface holds. Its zero value is ready, for one goroutine.
type JSONWatch struct {
	types   map[reflect.Type]*watchedType
	settled reflect.Type // one that has been checked, and holds no interface

	// The state of one call of Lost.
	path   []string // of the field at hand
	cyclic bool     // the value has reached watchDepth
	found  error
}

type watchedType struct {
	checked   bool         // it has been met in an interface
	open      bool         // it can hold an interface
	byAddress bool         // a pointer to it converts itself
	members   []jsonMember // of a struct, those that are open
}

// watchDepth ends the search in a cycle. A value that was written can have one only in a field that omitzero left out.
const watchDepth = 10_000

// Lost returns an error if a value that has been written lost data, once for each type that does.
// Field is the name of the field that has the value, or "".
func (w *JSONWatch) Lost(v any, field string) error {
	t := reflect.TypeOf(v)
	if t == w.settled || t == nil {
		return nil
	}
	w.path, w.cyclic, w.found = append(w.path[:0], field), false, nil
	w.check(v, 0)
	if !w.about(t).open {
		w.settled = t
	}
	return w.found
}

// Settled tells a caller whose values all have one type that Lost will find nothing more.
func (w *JSONWatch) Settled() bool { return w.settled != nil }

// check looks at what an interface holds. The types of decoded JSON need no reflection.
func (w *JSONWatch) check(held any, depth int) {
	if w.givesUp(depth) {
		return
	}
	switch held := held.(type) {
	case nil, string, float64, bool, int, int64, time.Time:
	case map[string]any:
		for _, element := range held {
			w.check(element, depth+1)
		}
	case []any:
		for _, element := range held {
			w.check(element, depth+1)
		}
	default:
		v := reflect.ValueOf(held)
		if about := w.about(v.Type()); !about.checked {
			about.checked = true
			field := strings.TrimPrefix(strings.Join(w.path, "."), ".")
			w.found = errors.Join(w.found, unwrittenInJSON(v.Type(), field))
		}
		w.descend(v, depth)
	}
}

// descend finds the interfaces within a value.
func (w *JSONWatch) descend(v reflect.Value, depth int) {
	if !v.IsValid() || w.givesUp(depth) {
		return
	}
	about := w.about(v.Type())
	if !about.open || about.byAddress && v.CanAddr() {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		w.check(v.Interface(), depth+1)
	case reflect.Pointer:
		w.descend(v.Elem(), depth+1)
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			w.descend(v.Index(i), depth+1)
		}
	case reflect.Map:
		if object, ok := reflect.TypeAssert[map[string]any](v); ok {
			w.check(object, depth)
			return
		}
		for entries := v.MapRange(); entries.Next(); {
			w.descend(entries.Value(), depth+1)
		}
	case reflect.Struct:
		for _, m := range about.members {
			w.path = append(w.path, m.path)
			w.descend(m.in(v), depth+1)
			w.path = w.path[:len(w.path)-1]
		}
	}
}

func (w *JSONWatch) givesUp(depth int) bool {
	w.cyclic = w.cyclic || depth > watchDepth
	return w.cyclic
}

func (w *JSONWatch) about(t reflect.Type) *watchedType {
	if known := w.types[t]; known != nil {
		return known
	}
	about := &watchedType{open: holdsInterface(t, map[reflect.Type]bool{}), byAddress: jsonWriters.of(t, true) != ""}
	if t.Kind() == reflect.Struct {
		members, _ := jsonMembers(t)
		about.members = slices.DeleteFunc(members, func(m jsonMember) bool {
			return !holdsInterface(m.typ, map[reflect.Type]bool{})
		})
	}
	if w.types == nil {
		w.types = map[reflect.Type]*watchedType{}
	}
	w.types[t] = about
	return about
}

// holdsInterface reports whether encoding/json can meet an interface within a type. Errors are reported by their type.
func holdsInterface(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || jsonWriters.of(t, false) != "" {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Interface:
		return t != reflect.TypeFor[error]()
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return holdsInterface(t.Elem(), seen)
	case reflect.Struct:
		members, _ := jsonMembers(t)
		return slices.ContainsFunc(members, func(m jsonMember) bool { return holdsInterface(m.typ, seen) })
	}
	return false
}
