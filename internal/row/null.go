package row

import "reflect"

// Nullable returns the type of the values that a pointer or an sql.Null type holds when it is not NULL. For any other
// type it returns nil.
func Nullable(t reflect.Type) reflect.Type {
	switch KindOf(t) {
	case Pointer:
		return t.Elem()
	case Null:
		return t.Field(0).Type
	}
	return nil
}

// Held returns what a Nullable value holds, and false if it is NULL.
func Held(v reflect.Value) (held reflect.Value, ok bool) {
	if v.Kind() == reflect.Pointer {
		return v.Elem(), !v.IsNil()
	}
	return v.Field(0), v.Field(1).Bool()
}

// Fill makes a Nullable value, which is zero, hold the zero value. It returns that, to be set.
func Fill(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		return v.Elem()
	}
	v.Field(1).SetBool(true)
	return v.Field(0)
}

// Pointee returns what a type points to, through any number of pointers, or the type itself.
func Pointee(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer && t.Elem() != t {
		t = t.Elem()
	}
	return t
}
