package relation

import (
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"github.com/askback/askback/internal/operator"
)

// SortedFields returns the fields of a row whose texts a function returns as they are, also within a struct. It calls
// the function with a row in which each text has an address of its own. A function that panics returns none.
func SortedFields(row, result reflect.Type, of func(operator.Ref) operator.Ref) (fields []operator.RowField) {
	defer func() { _ = recover() }()
	hasText := false
	eachText(reflect.New(result).Elem(), nil, true, func(reflect.Value, []operator.RowField) { hasText = true })
	if !hasText {
		return nil
	}
	sample, paths := reflect.New(row), map[*byte][]operator.RowField{}
	eachText(sample.Elem(), nil, true, func(text reflect.Value, path []operator.RowField) {
		text.SetString(strings.Clone("text"))
		paths[unsafe.StringData(text.String())] = path
	})
	got := reflect.NewAt(result, unsafe.Pointer(of(operator.Ref(sample.UnsafePointer())))).Elem()
	eachText(got, nil, false, func(text reflect.Value, _ []operator.RowField) {
		path := paths[unsafe.StringData(text.String())]
		for i, outer := range path {
			for _, inner := range path[i:] {
				fields = append(fields, operator.RowField{Of: outer.Of, Name: inner.Name})
			}
		}
	})
	return fields
}

// eachText visits the texts in a value, with the fields that lead to them. If it fills, it leaves no pointer nil, and
// sets each bool, such as the one that tells a text from NULL.
func eachText(v reflect.Value, path []operator.RowField, fills bool, visit func(reflect.Value, []operator.RowField)) {
	again := func(f operator.RowField) bool { return f.Of == v.Type() }
	switch kind := v.Kind(); {
	case kind == reflect.Struct && !slices.ContainsFunc(path, again):
		for f, field := range v.Fields() {
			eachText(field, append(slices.Clip(path), operator.RowField{Of: v.Type(), Name: f.Name}), fills, visit)
		}
	case !v.CanSet():
	case kind == reflect.String:
		visit(v, path)
	case kind == reflect.Bool && fills:
		v.SetBool(true)
	case kind == reflect.Pointer && v.Type().Elem().Kind() != reflect.Pointer:
		if fills {
			v.Set(reflect.New(v.Type().Elem()))
		}
		eachText(v.Elem(), path, fills, visit)
	}
}
