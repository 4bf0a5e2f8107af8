package codec

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A Mapping describes how a format treats the fields of a struct, so that the format can refuse those that it loses.
// An unexported field with a name of its own is left out on purpose, and does not count as lost.
type Mapping struct {
	// Tag is the key of the struct tag in which "-" leaves a field out.
	Tag string
	// Inlines reports whether the fields of an embedded field count as those of the struct around it.
	Inlines func(reflect.StructField) bool
	// Whole reports whether the format converts a part of a type as one value, so that the search ends there. A part
	// is a field, or the element of a pointer, slice, array or map. If Whole is nil, the search ends at each exported
	// field that is not inlined.
	Whole func(of reflect.Type, part reflect.StructField) bool
}

// Lost returns an error that names the parts of t that the format loses, or nil.
// Field is the name of the field that has the type t, or "".
func (m Mapping) Lost(t reflect.Type, field string) error { return m.search(t, field).err() }

func (m Mapping) search(t reflect.Type, field string) losses {
	if m.Whole == nil {
		m.Whole = func(_ reflect.Type, f reflect.StructField) bool { return f.IsExported() && !m.Inlines(f) }
	}
	s := lossSearch{Mapping: m, entered: map[reflect.Type]bool{}}
	s.divide(reflect.StructField{Type: t}, field)
	return s.losses
}

// losses has a sentence for each lost field, with its remedy.
type losses []string

func (l *losses) add(path, format string, args ...any) {
	what := "the value "
	if path != "" {
		what = "field " + path + " "
	}
	*l = append(*l, what+fmt.Sprintf(format, args...))
}

func (l losses) err() error {
	if len(l) == 0 {
		return nil
	}
	return errors.New(strings.Join(l, "; "))
}

type lossSearch struct {
	Mapping
	losses
	entered map[reflect.Type]bool
}

func (s *lossSearch) visit(of reflect.Type, part reflect.StructField, path string) {
	if !s.omits(part) && !s.Whole(of, part) {
		s.divide(part, path)
	}
}

// omits reports whether the user has left a field out.
func (s *lossSearch) omits(f reflect.StructField) bool {
	return isPrivate(f) || tagName(f, s.Tag) == "-"
}

// divide looks at a field that the format can only convert by its parts.
func (s *lossSearch) divide(f reflect.StructField, path string) {
	const orOmit = ", or tag it `%s:\"-\"` if it is not needed"
	ignored := !f.IsExported() && !s.Inlines(f)
	switch {
	case !hasData(pointee(f.Type)):
	case ignored && f.Type.Kind() == reflect.Pointer:
		s.add(path, "embeds a pointer to an unexported type: embed the type itself"+orOmit, s.Tag)
	case ignored:
		s.add(path, "embeds an unexported type: give the field an exported name"+orOmit, s.Tag)
	case !s.isOpaque(f.Type):
		s.enter(f, path)
	case f.Anonymous:
		s.add(path, "embeds a %v, whose data is unexported: "+
			"give the field a name, and a type such as time.Time or string"+orOmit, f.Type, s.Tag)
	default:
		s.add(path, "holds a %v, whose data is unexported: "+
			"use a type such as time.Time or string, or give it MarshalText and UnmarshalText", f.Type)
	}
}

// isOpaque reports whether t is a struct that has data in unexported fields, and none that the format can reach.
func (s *lossSearch) isOpaque(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	fields := dataFields(t)
	return slices.ContainsFunc(fields, isPrivate) && len(slices.DeleteFunc(fields, s.omits)) == 0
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
		s.visit(t, f, path)
	case reflect.Slice, reflect.Array, reflect.Map:
		s.visit(t, reflect.StructField{Type: t.Elem()}, path)
	case reflect.Struct:
		for part := range t.Fields() {
			s.visit(t, part, joinPath(path, part.Name))
		}
	}
}

func joinPath(outer, name string) string { return strings.TrimPrefix(outer+"."+name, ".") }

func isPrivate(f reflect.StructField) bool { return !f.IsExported() && !f.Anonymous }

func tagName(f reflect.StructField, key string) string {
	name, _, _ := strings.Cut(f.Tag.Get(key), ",")
	return name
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
