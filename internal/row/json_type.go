package row

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// The interfaces by which a type converts itself for encoding/json.
var (
	jsonWriters = []reflect.Type{reflect.TypeFor[json.Marshaler](), TextWriter}
	jsonReaders = []reflect.Type{reflect.TypeFor[json.Unmarshaler](), TextReader}
)

// A JSONMember is a field under its name in JSON.
type JSONMember struct {
	Field
	Key string
	// Alias is another key that is read into the field: user_id for UserID without a tag. It may be "".
	Alias string
}

// JSONMembers returns the fields of a struct that encoding/json converts.
func JSONMembers(t reflect.Type) []JSONMember {
	var all []JSONMember
	for _, f := range Fields(t, "json", jsonInlines) {
		if f.IsExported() || f.Anonymous && Pointee(f.Type).Kind() == reflect.Struct {
			all = append(all, JSONMember{Field: f, Key: cmp.Or(jsonTag(f.StructField), f.Name)})
		}
	}
	members, _ := Visible(all, func(m JSONMember) (string, int) {
		if jsonTag(m.StructField) == "" {
			return m.Key, 2*len(m.Index) + 1
		}
		return m.Key, 2 * len(m.Index)
	})
	for i, m := range members {
		alias := Snake(m.Name)
		taken := slices.ContainsFunc(all, func(o JSONMember) bool {
			return strings.EqualFold(o.Key, alias) || o.Key != m.Key && Snake(o.Key) == alias
		})
		if jsonTag(m.StructField) == "" && !taken {
			members[i].Alias = alias
		}
	}
	return members
}

func jsonTag(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

func jsonInlines(f reflect.StructField) bool {
	t := Pointee(f.Type)
	return f.Anonymous && jsonTag(f) == "" && t.Kind() == reflect.Struct && !IsValue(t)
}

var writtenTypes sync.Map // the results of WrittenInJSON

// WrittenInJSON returns the type as which encoding/json must be given the values of t; see As. That is t, unless it
// has a time or a decimal without methods, such as `type Day time.Time`, which that package would write as {}. Then it
// is a twin: a type with the same memory that has the Standard in those places.
//
// A type that contains itself has a twin only at its first level.
func WrittenInJSON(t reflect.Type) reflect.Type {
	known, ok := writtenTypes.Load(t)
	if !ok {
		known, _ = writtenTypes.LoadOrStore(t, twins{jsonWriters}.of(t, nil))
	}
	return known.(reflect.Type)
}

// twins makes twins for reading or for writing.
type twins struct{ methods []reflect.Type }

// of returns the twin of a type, or the type if it needs none. Outer has the types that hold it.
func (w twins) of(t reflect.Type, outer []reflect.Type) reflect.Type {
	if Has(t, w.methods...) || slices.Contains(outer, t) {
		return t
	}
	switch KindOf(t) {
	case Time, Decimal:
		return Standard(t)
	case Struct, Null:
		twin, differs := w.ofStruct(t, outer)
		if differs {
			return twin
		}
	case Pointer, List, Map:
		element := w.of(t.Elem(), append(outer, t))
		if element != t.Elem() {
			return withElement(t, element)
		}
	}
	return t
}

func withElement(t, element reflect.Type) reflect.Type {
	switch t.Kind() {
	case reflect.Pointer:
		return reflect.PointerTo(element)
	case reflect.Slice:
		return reflect.SliceOf(element)
	case reflect.Array:
		return reflect.ArrayOf(t.Len(), element)
	}
	return reflect.MapOf(t.Key(), element)
}

// ofStruct returns a twin without methods, and whether encoding/json treats it differently. It returns nil if package
// reflect cannot make one.
func (w twins) ofStruct(t reflect.Type, outer []reflect.Type) (twin reflect.Type, differs bool) {
	if slices.Contains(outer, t) {
		return nil, false
	}
	outer = append(outer, t)
	var fields []reflect.StructField
	for f := range t.Fields() {
		// Each field keeps its place, and gets a name that is valid and unique.
		next := reflect.StructField{Name: f.Name, Type: f.Type, Tag: f.Tag}
		if !f.IsExported() {
			next.Name = fmt.Sprintf("Unexported%d_", f.Index[0])
		}
		switch {
		case f.Tag.Get("json") == "-":
		case jsonInlines(f):
			inner, innerDiffers := w.ofStruct(Pointee(f.Type), outer)
			if inner == nil {
				return nil, false
			}
			if f.Type.Kind() == reflect.Pointer {
				inner = reflect.PointerTo(inner)
			}
			next.Type, next.Anonymous = inner, true
			differs = differs || innerDiffers
		case f.IsExported():
			next.Type = w.of(f.Type, outer)
			differs = differs || next.Type != f.Type
		case f.Anonymous: // it is lost or odd, and only the type itself shows that
			return nil, false
		default:
			next.Name, next.PkgPath = fmt.Sprintf("unexported%d", f.Index[0]), "row"
		}
		fields = append(fields, next)
	}
	return reflect.StructOf(fields), differs
}
