package usercode

import (
	"iter"
	"reflect"

	"github.com/askback/askback/bolt"
)

// deepestWrapper bounds the search of Wrapped, since bolts may refer to each other.
const deepestWrapper = 4

// Wrapped returns the bolts that a bolt of the user's holds in its fields, exported or not, and those that these hold.
func Wrapped(b any) []bolt.Bolt { return wrapped(b, deepestWrapper) }

func wrapped(b any, depth int) (all []bolt.Bolt) {
	if depth == 0 || !OfUser(b) {
		return nil
	}
	for _, held := range interfaceFields(b) {
		if inner, ok := held.(bolt.Bolt); ok {
			all = append(all, inner)
			all = append(all, wrapped(inner, depth-1)...)
		}
	}
	return all
}

// interfaceFields yields the fields of a struct that are interfaces, exported or not, and their values.
func interfaceFields(of any) iter.Seq2[reflect.StructField, any] {
	return func(yield func(reflect.StructField, any) bool) {
		v := reflect.Indirect(reflect.ValueOf(of))
		if v.Kind() != reflect.Struct {
			return
		}
		if !v.CanAddr() { // only a field with an address can be read although it is not exported
			own := reflect.New(v.Type()).Elem()
			own.Set(v)
			v = own
		}
		for f, field := range v.Fields() {
			if field.Kind() != reflect.Interface {
				continue
			}
			held := reflect.NewAt(f.Type, field.Addr().UnsafePointer()).Elem().Interface()
			if !yield(f, held) {
				return
			}
		}
	}
}
