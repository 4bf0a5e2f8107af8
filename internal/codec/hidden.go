package codec

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
)

// Hides reports whether a struct has a method only from an embedded field, beside exported fields of which that method
// knows nothing. A field whose tag has "-" under one of the keys does not count.
func Hides(t reflect.Type, method string, keys ...string) bool {
	if _, has := reflect.PointerTo(t).MethodByName(method); !has || !inherits(t, method) {
		return false
	}
	fields := 0
	for f := range t.Fields() {
		switch {
		case f.Anonymous && Hides(pointee(f.Type), method, keys...):
			return true
		case slices.ContainsFunc(keys, func(key string) bool { return f.Tag.Get(key) == "-" }):
		case f.IsExported() || f.Anonymous && showsAny(pointee(f.Type), method):
			fields++
		}
	}
	return fields > 1
}

// showsAny reports whether a type that is embedded under a name that is not exported brings the method or an exported field.
func showsAny(t reflect.Type, method string) bool {
	_, has := reflect.PointerTo(t).MethodByName(method)
	return has || t.Kind() == reflect.Struct && slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// LostInJSON returns why package encoding/json would leave out a part of a value without an error; nil if it would not.
// It calls the methods of a pointer, such as those of a big.Int, only for a value that it reaches by address.
func LostInJSON(t reflect.Type, byAddress bool) error { return lostInJSON(t, byAddress, nil) }

func lostInJSON(t reflect.Type, byAddress bool, above []reflect.Type) error {
	if slices.Contains(above, t) {
		return nil
	}
	above = append(above, t)
	if t.Kind() == reflect.Pointer {
		return lostInJSON(t.Elem(), true, above)
	}
	for _, m := range []reflect.Type{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler]()} {
		switch name := m.Method(0).Name; {
		case !reflect.PointerTo(t).Implements(m):
		case !byAddress && !t.Implements(m):
			if t.Kind() == reflect.Struct && !slices.ContainsFunc(reflect.VisibleFields(t), isOwnExported) {
				return fmt.Errorf("%v would be written as {}, since only a pointer to it has the method %s: use *%v", t, name, t)
			}
		case Hides(t, name, "json"):
			return fmt.Errorf("%v has the method %s of an embedded field, which leaves out its other fields: "+
				"name that field instead of embedding it, or give the type a %s of its own", t, name, name)
		default:
			return nil
		}
	}
	switch t.Kind() {
	case reflect.Slice, reflect.Array, reflect.Map:
		return lostInJSON(t.Elem(), t.Kind() == reflect.Slice || t.Kind() == reflect.Array && byAddress, above)
	case reflect.Struct:
		for f := range t.Fields() {
			if f.Tag.Get("json") == "-" || !f.IsExported() && !f.Anonymous {
				continue
			}
			if err := lostInJSON(f.Type, byAddress, above); err != nil {
				return err
			}
		}
	}
	return nil
}

func isOwnExported(f reflect.StructField) bool {
	return f.IsExported() && !(f.Anonymous && f.Type.Kind() == reflect.Struct)
}
