package relation

import (
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
)

// distinctRows returns an itemizer of one task that gives equal rows one key. The data ends with the row; see tail.
//
// The key is the row's encoding, unless the row has decimals. Their encoding tells 1.5 from 1.50, and SQL does not.
func distinctRows(t *operator.Type) Itemizer {
	rows := newCoder(t)
	var identity *codec.Identity
	if hasDecimals(t.Type, nil) {
		identity = codec.IdentityFor(t.Type)
	}
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		data, err = rows.appendTail(data, row)
		switch {
		case err != nil:
		case identity != nil && identity.Form != nil:
			key, err = identity.Form.Append(key, unsafe.Pointer(row))
		default:
			key = append(key, tail(data)...)
		}
		return key, data, err
	}
}

// hasDecimals reports whether a type has one among its parts. Above are the types that it is a part of.
func hasDecimals(t reflect.Type, above []reflect.Type) bool {
	if slices.Contains(above, t) {
		return false
	}
	above = append(above, t)
	switch t.Kind() {
	case reflect.Pointer, reflect.Array, reflect.Slice, reflect.Map:
		return hasDecimals(t.Elem(), above)
	case reflect.Struct:
		for f := range t.Fields() {
			if hasDecimals(f.Type, above) {
				return true
			}
		}
	}
	return t == reflect.TypeFor[decimal.Decimal]()
}
