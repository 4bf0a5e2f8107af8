package codec

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A Mapping describes how a format treats the fields of a struct, so that the format can warn of those that it loses.
// An unexported field with a name of its own is left out on purpose, and does not count as lost.
type Mapping struct {
	// Tag is the key of the struct tag in which "-" leaves a field out.
	Tag string
	// Whole reports whether the format converts a field as one value, and not by its parts. It is asked again with
	// the element type of a pointer, slice, array or map.
	Whole func(reflect.StructField) bool
	// SkipsPointers is set if the format ignores an embedded pointer to an unexported struct.
	SkipsPointers bool
}

// Lost returns a warning that names the parts of t that the format loses, or nil.
// Field is the name of the field that has the type t, or "".
func (m Mapping) Lost(t reflect.Type, field string) error {
	s := lossSearch{Mapping: m, entered: map[reflect.Type]bool{}}
	s.divide(reflect.StructField{Type: t}, field)
	if len(s.found) == 0 {
		return nil
	}
	return fmt.Errorf("%s: to keep the data, use a named, exported field of type time.Time or string, "+
		"or of a struct with exported fields; to leave it out, give the field a name in lower case",
		strings.Join(s.found, "; "))
}

type lossSearch struct {
	Mapping
	entered map[reflect.Type]bool
	found   []string
}

func (s *lossSearch) visit(f reflect.StructField, path string) {
	if !s.Whole(f) {
		s.divide(f, path)
	}
}

// divide looks at a field that the format can only convert by its parts.
func (s *lossSearch) divide(f reflect.StructField, path string) {
	what := "the value"
	if path != "" {
		what = "field " + path
	}
	kind := f.Type.Kind()
	promotes := kind == reflect.Struct || kind == reflect.Pointer && !s.SkipsPointers
	switch {
	case !hasData(pointee(f.Type)):
	case !f.IsExported() && !promotes:
		s.found = append(s.found, what+" is embedded, and its type is not exported")
	case f.Type == reflect.TypeFor[error]():
		s.found = append(s.found, what+" holds an error, and most errors have no exported fields")
	case kind == reflect.Struct && !showsData(f.Type):
		s.found = append(s.found, fmt.Sprintf("%s holds a %v, whose data is in unexported fields", what, f.Type))
	default:
		s.enter(f, path)
	}
}

// enter visits the parts of a field. It enters a named type only once, since that may contain itself.
func (s *lossSearch) enter(f reflect.StructField, path string) {
	t := f.Type
	if s.entered[t] {
		return
	}
	s.entered[t] = t.Name() != ""
	switch t.Kind() {
	case reflect.Pointer:
		f.Type = t.Elem()
		s.visit(f, path)
	case reflect.Slice, reflect.Array, reflect.Map:
		s.visit(reflect.StructField{Type: t.Elem()}, path)
	case reflect.Struct:
		for part := range t.Fields() {
			if part.Tag.Get(s.Tag) != "-" && (part.IsExported() || part.Anonymous) {
				s.visit(part, strings.TrimPrefix(path+"."+part.Name, "."))
			}
		}
	}
}

// hasData reports whether values of a type can differ in a way that matters to their reader. Locks cannot.
func hasData(t reflect.Type) bool {
	base := pointee(t)
	if base.PkgPath() == "sync" && base.Name() != "Map" {
		return false
	}
	if t.Kind() == reflect.Struct {
		return len(dataFields(t)) > 0
	}
	return t.Size() > 0
}

// showsData reports whether a struct has data in a field that is exported or embedded.
func showsData(t reflect.Type) bool {
	return slices.ContainsFunc(dataFields(t), func(f reflect.StructField) bool {
		return f.IsExported() || f.Anonymous
	})
}

// messageInternals are the fields that a generated protobuf message has for its own use, beside those named XXX_….
var messageInternals = []string{"state", "sizeCache", "unknownFields", "extensionFields", "weakFields"}

func dataFields(t reflect.Type) (fields []reflect.StructField) {
	_, message := reflect.PointerTo(t).MethodByName("ProtoReflect")
	for f := range t.Fields() {
		internal := message && (slices.Contains(messageInternals, f.Name) || strings.HasPrefix(f.Name, "XXX_"))
		if !internal && f.Name != "_" && hasData(f.Type) {
			fields = append(fields, f)
		}
	}
	return fields
}
