package relation

import (
	"reflect"
	"slices"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/operator"
)

// ScaledKey gives the decimals in the key of a group their scale back, which their encoding drops so that 1.5 and 1.50
// are one key. If keys have decimals, it appends a cell that keeps those keys which lose zeros. The function that it
// returns replaces a decoded key by one as a row of the group has it.
func ScaledKey(to *[]Cell, keys *operator.Type, of func(operator.Ref) operator.Ref) func(operator.Ref) operator.Ref {
	each := decimalsOf(keys.Type, nil)
	if each == nil {
		return func(key operator.Ref) operator.Ref { return key }
	}
	var loses bool
	look := func(d *decimal.Decimal) { loses = loses || *d != d.Trim() }
	c := NewCell(Any, keys, of, keys.Make())
	c.Where = append(c.Where, func(row operator.Ref) bool {
		loses = false
		each(of(row), look)
		return loses
	})
	*to = append(*to, c)
	return func(key operator.Ref) operator.Ref {
		if *c.Filled {
			return c.Result
		}
		return key
	}
}

// A decimalVisitor calls a function for each decimal in a key.
type decimalVisitor func(v operator.Ref, visit func(*decimal.Decimal))

// decimalsOf returns the visitor of a type that is a part of the types above; nil if it has no decimals.
func decimalsOf(t reflect.Type, above []reflect.Type) decimalVisitor {
	if t == decimalType {
		return func(v operator.Ref, visit func(*decimal.Decimal)) { visit(operator.As[decimal.Decimal](v)) }
	}
	if slices.Contains(above, t) {
		return nil
	}
	switch t.Kind() {
	case reflect.Struct:
		return decimalsOfFields(t, append(above, t))
	case reflect.Pointer, reflect.Array:
		return decimalsOfElements(t, append(above, t))
	}
	return nil
}

func decimalsOfFields(t reflect.Type, above []reflect.Type) decimalVisitor {
	var offsets []uintptr
	var visitors []decimalVisitor
	for f := range t.Fields() {
		each := decimalsOf(f.Type, above)
		if each != nil && (f.IsExported() || f.Anonymous) {
			offsets = append(offsets, f.Offset)
			visitors = append(visitors, each)
		}
	}
	if visitors == nil {
		return nil
	}
	return func(v operator.Ref, visit func(*decimal.Decimal)) {
		for i, each := range visitors {
			each(operator.Field(v, offsets[i]), visit)
		}
	}
}

func decimalsOfElements(t reflect.Type, above []reflect.Type) decimalVisitor {
	each := decimalsOf(t.Elem(), above)
	if each == nil {
		return nil
	}
	if t.Kind() == reflect.Pointer {
		return func(v operator.Ref, visit func(*decimal.Decimal)) {
			to := *operator.As[operator.Ref](v)
			if to != nil {
				each(to, visit)
			}
		}
	}
	return func(v operator.Ref, visit func(*decimal.Decimal)) {
		for i := range uintptr(t.Len()) {
			each(operator.Field(v, i*t.Elem().Size()), visit)
		}
	}
}
