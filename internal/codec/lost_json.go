package codec

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"
)

// jsonMethods are the interfaces by which a type converts itself for encoding/json.
type jsonMethods []reflect.Type

var (
	jsonWriters = jsonMethods{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()}
	jsonReaders = jsonMethods{reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler]()}
)

func (m jsonMethods) convert(t reflect.Type) bool {
	return slices.ContainsFunc(m, reflect.PointerTo(t).Implements)
}

func (m jsonMethods) lost(t reflect.Type, field string) error {
	if m.convert(t) {
		return nil
	}
	whole := func(f reflect.StructField) bool {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		inlined := f.Anonymous && name == "" && f.Type.Kind() == reflect.Struct
		return !inlined && m.convert(f.Type)
	}
	return Mapping{Tag: "json", Whole: whole}.Lost(t, field)
}

// UnreadInJSON returns a warning that names the fields of t that encoding/json cannot fill, or nil.
func UnreadInJSON(t reflect.Type) error { return jsonReaders.lost(t, "") }

// UnreadInColumn is UnreadInJSON for a field that is filled from a column of a database. A struct there is read from
// JSON, unless it is a time or scans the column itself.
func UnreadInColumn(t reflect.Type, field string) error {
	base := t
	for base.Name() == "" && (base.Kind() == reflect.Pointer || base.Kind() == reflect.Slice) {
		base = base.Elem()
	}
	scans := reflect.PointerTo(base).Implements(reflect.TypeFor[interface{ Scan(any) error }]())
	if scans || base.ConvertibleTo(reflect.TypeFor[time.Time]()) {
		return nil
	}
	return jsonReaders.lost(t, field)
}

// A JSONWatch finds the data that encoding/json does not write. It looks at values, because only they tell what an
// interface holds. Its zero value is ready, for one goroutine.
type JSONWatch struct {
	settled reflect.Type           // a type that has been checked, and holds no interface
	checked map[reflect.Type]bool  // the types that have been met in an interface
	open    map[reflect.Type]bool  // whether a type can hold an interface
	fields  map[reflect.Type][]way // of a struct, those that can
	found   error
}

// A way is a field that leads to an interface.
type way struct {
	index int
	name  string
}

// watchDepth ends a cycle through a field that another hides. Other cycles cannot be written.
const watchDepth = 1000

// Lost returns a warning if a value that has been written lost data, once for each type that does.
// Field is the name of the field that has the value, or "".
func (w *JSONWatch) Lost(v any, field string) error {
	t := reflect.TypeOf(v)
	if t == w.settled || t == nil {
		return nil
	}
	if w.checked == nil {
		w.checked = map[reflect.Type]bool{}
		w.open = map[reflect.Type]bool{}
		w.fields = map[reflect.Type][]way{}
	}
	w.found = nil
	w.check(v, field, 0)
	if !w.isOpen(t) {
		w.settled = t
	}
	return w.found
}

// check looks at what an interface holds. The types of decoded JSON need no reflection.
func (w *JSONWatch) check(held any, field string, depth int) {
	if depth > watchDepth {
		return
	}
	switch held := held.(type) {
	case nil, string, float64, bool, int, int64, time.Time:
	case map[string]any:
		for _, element := range held {
			w.check(element, field, depth+1)
		}
	case []any:
		for _, element := range held {
			w.check(element, field, depth+1)
		}
	default:
		t := reflect.TypeOf(held)
		if !w.checked[t] {
			w.checked[t] = true
			w.found = errors.Join(w.found, cmp.Or(LostInJSON(t, false), jsonWriters.lost(t, field)))
		}
		if w.isOpen(t) {
			w.descend(reflect.ValueOf(held), field, depth)
		}
	}
}

// descend finds the interfaces within a value whose type can hold some.
func (w *JSONWatch) descend(v reflect.Value, field string, depth int) {
	if depth > watchDepth {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		w.check(v.Interface(), field, depth+1)
	case reflect.Pointer:
		w.descend(v.Elem(), field, depth+1)
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			w.descend(v.Index(i), field, depth+1)
		}
	case reflect.Map:
		if object, ok := reflect.TypeAssert[map[string]any](v); ok {
			w.check(object, field, depth)
			return
		}
		for entries := v.MapRange(); entries.Next(); {
			w.descend(entries.Value(), field, depth+1)
		}
	case reflect.Struct:
		for _, f := range w.waysOf(v.Type()) {
			w.descend(v.Field(f.index), f.name, depth+1)
		}
	}
}

func (w *JSONWatch) isOpen(t reflect.Type) bool {
	open, known := w.open[t]
	if !known {
		open = holdsInterface(t, map[reflect.Type]bool{})
		w.open[t] = open
	}
	return open
}

func (w *JSONWatch) waysOf(t reflect.Type) []way {
	ways, known := w.fields[t]
	if known {
		return ways
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if inJSON(f) && w.isOpen(f.Type) {
			ways = append(ways, way{i, f.Name})
		}
	}
	w.fields[t] = ways
	return ways
}

// holdsInterface reports whether encoding/json can meet an interface within a type. Errors are reported by their type.
func holdsInterface(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || jsonWriters.convert(t) {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Interface:
		return t != reflect.TypeFor[error]()
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return holdsInterface(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if inJSON(f) && holdsInterface(f.Type, seen) {
				return true
			}
		}
	}
	return false
}

func inJSON(f reflect.StructField) bool {
	promotes := f.Anonymous && pointee(f.Type).Kind() == reflect.Struct
	return f.Tag.Get("json") != "-" && (f.IsExported() || promotes)
}
