package codec

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Opaque reports whether t is a struct that has data, and all of it in unexported fields. A format that maps exported
// fields loses such a value. Locks and the bookkeeping of protobuf messages do not count as data.
func Opaque(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || !hasData(t) {
		return false
	}
	return !slices.ContainsFunc(reflect.VisibleFields(t), isOwnExported)
}

func hasData(t reflect.Type) bool {
	base := pointee(t)
	_, message := reflect.PointerTo(base).MethodByName("ProtoReflect")
	if message || base.PkgPath() == "sync" && base.Name() != "Map" {
		return false
	}
	if t.Kind() != reflect.Struct {
		return t.Size() > 0
	}
	for f := range t.Fields() {
		if f.Name != "_" && hasData(f.Type) {
			return true
		}
	}
	return false
}

// UnwrittenInJSON returns a warning that names the fields of t whose values encoding/json does not write, or nil.
// Field is the name of the field that has the type t, or "".
func UnwrittenInJSON(t reflect.Type, field string) error {
	return opaqueInJSON(t, field, reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]())
}

// UnreadInJSON returns a warning that names the fields of t that encoding/json cannot fill, or nil.
func UnreadInJSON(t reflect.Type) error {
	return opaqueInJSON(t, "", reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler]())
}

func opaqueInJSON(t reflect.Type, field string, methods ...reflect.Type) error {
	s := opaqueSearch{methods: methods, entered: map[reflect.Type]bool{}}
	s.visit(t, field)
	if len(s.found) == 0 {
		return nil
	}
	return fmt.Errorf("%s: use a named field of type time.Time or string, or a struct with exported fields",
		strings.Join(s.found, "; "))
}

// An opaqueSearch follows the fields that encoding/json follows.
type opaqueSearch struct {
	methods []reflect.Type // the interfaces by which a type converts itself
	entered map[reflect.Type]bool
	found   []string
}

func (s *opaqueSearch) visit(t reflect.Type, field string) {
	what := "the value"
	if field != "" {
		what = "field " + field
	}
	switch {
	case slices.ContainsFunc(s.methods, reflect.PointerTo(t).Implements):
	case t == reflect.TypeFor[error]():
		s.found = append(s.found, what+" holds an error, and most errors have no exported fields")
	case Opaque(t):
		s.found = append(s.found, fmt.Sprintf("%s holds a %v, which has no exported fields", what, t))
	default:
		s.enter(t, field)
	}
}

// enter visits the parts of a type. It enters a named type only once, since that may contain itself.
func (s *opaqueSearch) enter(t reflect.Type, field string) {
	if s.entered[t] {
		return
	}
	s.entered[t] = t.Name() != ""
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		s.visit(t.Elem(), field)
	case reflect.Struct:
		for f := range t.Fields() {
			switch {
			case f.Tag.Get("json") == "-":
			case f.IsExported():
				s.visit(f.Type, strings.TrimPrefix(field+"."+f.Name, "."))
			case f.Anonymous && pointee(f.Type).Kind() == reflect.Struct:
				s.enter(pointee(f.Type), field)
			}
		}
	}
}
