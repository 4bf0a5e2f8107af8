package row

import (
	"reflect"
	"slices"
	"strings"
)

// A Field is one of a row, or of a struct that the row embeds. Its Index leads to it from the row. So does its
// Offset, unless it is embedded through a pointer.
type Field struct {
	reflect.StructField
	// Path has the Go names from the row to the field, such as "Base.ID".
	Path string
}

// Fields returns the fields of a struct in their order, without those that have "-" as their tag under a key. Where
// inlines reports true for a struct or a pointer to one, its fields take its place. Unexported fields are included,
// so that a format can name one that it cannot keep.
func Fields(t reflect.Type, key string, inlines func(reflect.StructField) bool) []Field {
	w := walk{key: key, inlines: inlines}
	w.add(t, Field{}, nil)
	return w.fields
}

type walk struct {
	key     string
	inlines func(reflect.StructField) bool
	fields  []Field
}

// add adds the fields of a struct in a field. Outer has the structs that embed it, to which it may embed a pointer.
func (w *walk) add(t reflect.Type, in Field, outer []reflect.Type) {
	if slices.Contains(outer, t) {
		return
	}
	for own := range t.Fields() {
		f := Field{own, strings.TrimPrefix(in.Path+"."+own.Name, ".")}
		f.Index = slices.Concat(in.Index, own.Index)
		f.Offset += in.Offset
		switch {
		case f.Tag.Get(w.key) == "-":
		case w.inlines(own):
			w.add(Pointee(f.Type), f, append(outer, t))
		default:
			w.fields = append(w.fields, f)
		}
	}
}

// Embeds reports whether a field is an embedded struct that consists of its fields, as a time or a decimal does not.
func Embeds(f reflect.StructField) bool {
	return f.Anonymous && f.Type.Kind() == reflect.Struct && !IsValue(f.Type)
}

// IsValue reports whether a type is time.Time or decimal.Decimal, or is defined as one of them.
func IsValue(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && (t.ConvertibleTo(TimeType) || t.ConvertibleTo(DecimalType))
}

// Visible returns the items that no other of the same name hides. Of those with one name the lowest rank counts, as
// the shallowest field does in Go. Items that share the lowest rank are ambiguous instead.
func Visible[T any](items []T, of func(T) (name string, rank int)) (visible, ambiguous []T) {
	ranks := map[string][]int{}
	for _, item := range items {
		name, rank := of(item)
		ranks[name] = append(ranks[name], rank)
	}
	for _, item := range items {
		name, rank := of(item)
		rivals := ranks[name]
		slices.Sort(rivals)
		switch {
		case rank > rivals[0]:
		case len(rivals) > 1 && rivals[1] == rank:
			ambiguous = append(ambiguous, item)
		default:
			visible = append(visible, item)
		}
	}
	return visible, ambiguous
}
