package relation

import (
	"reflect"
	"slices"
	"time"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/operator"
)

// WholeKey gives the key of a group back what its encoding drops so that equal values are one key: the scale of
// decimals, and with zones the zone of times. If keys have such parts, it appends a cell that keeps those keys which
// lose something. The function that it returns replaces a decoded key by one as a row of the group has it.
func WholeKey(
	to *[]Cell, keys *operator.Type, of func(operator.Ref) operator.Ref, zones bool,
) func(operator.Ref) operator.Ref {
	decimals := partsOf(decimalType, keys.Type, nil)
	var times visitor
	if zones {
		times = partsOf(reflect.TypeFor[time.Time](), keys.Type, nil)
	}
	if decimals == nil && times == nil {
		return func(key operator.Ref) operator.Ref { return key }
	}
	var loses bool
	checkScale := func(part operator.Ref) {
		d := *operator.As[decimal.Decimal](part)
		loses = loses || d != d.Trim()
	}
	checkZone := func(part operator.Ref) { loses = loses || operator.As[time.Time](part).Location() != time.UTC }
	c := NewCell(Any, keys, of, keys.Make())
	c.Where = append(c.Where, func(row operator.Ref) bool {
		loses = false
		key := of(row)
		if decimals != nil {
			decimals(key, checkScale)
		}
		if times != nil {
			times(key, checkZone)
		}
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

// A visitor calls a function for each part of a key that has a certain type.
type visitor func(v operator.Ref, visit func(part operator.Ref))

// partsOf returns the visitor of a type that is a part of the types above; nil if it has no part of the sought type.
func partsOf(sought, t reflect.Type, above []reflect.Type) visitor {
	if t == sought {
		return func(v operator.Ref, visit func(operator.Ref)) { visit(v) }
	}
	if slices.Contains(above, t) {
		return nil
	}
	switch t.Kind() {
	case reflect.Struct:
		return partsOfFields(sought, t, append(above, t))
	case reflect.Pointer, reflect.Array:
		return partsOfElements(sought, t, append(above, t))
	}
	return nil
}

func partsOfFields(sought, t reflect.Type, above []reflect.Type) visitor {
	var offsets []uintptr
	var visitors []visitor
	for f := range t.Fields() {
		each := partsOf(sought, f.Type, above)
		if each != nil && (f.IsExported() || f.Anonymous) {
			offsets = append(offsets, f.Offset)
			visitors = append(visitors, each)
		}
	}
	if visitors == nil {
		return nil
	}
	return func(v operator.Ref, visit func(operator.Ref)) {
		for i, each := range visitors {
			each(operator.Field(v, offsets[i]), visit)
		}
	}
}

func partsOfElements(sought, t reflect.Type, above []reflect.Type) visitor {
	each := partsOf(sought, t.Elem(), above)
	if each == nil {
		return nil
	}
	if t.Kind() == reflect.Pointer {
		return func(v operator.Ref, visit func(operator.Ref)) {
			to := *operator.As[operator.Ref](v)
			if to != nil {
				each(to, visit)
			}
		}
	}
	return func(v operator.Ref, visit func(operator.Ref)) {
		for i := range uintptr(t.Len()) {
			each(operator.Field(v, i*t.Elem().Size()), visit)
		}
	}
}
