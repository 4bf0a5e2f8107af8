package usercode

import (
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
	v := reflect.Indirect(reflect.ValueOf(b))
	if v.Kind() != reflect.Struct {
		return nil
	}
	own := reflect.New(v.Type()).Elem() // only a field with an address can be read although it is not exported
	own.Set(v)
	for _, field := range own.Fields() {
		if field.Kind() != reflect.Interface {
			continue
		}
		held := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface()
		if inner, ok := held.(bolt.Bolt); ok {
			all = append(all, inner)
			all = append(all, wrapped(inner, depth-1)...)
		}
	}
	return all
}
