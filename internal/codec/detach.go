package codec

import (
	"bytes"
	"reflect"
	"slices"
	"unsafe"
)

// Detacher returns the function that replaces each []byte in the value at p by a copy, so that the value may be kept
// after the tuple that it was read from. Slices, maps and pointers on the way to one are copied too, and what the
// value referred to stays as it is. It returns nil for a type that holds no []byte.
func Detacher(t reflect.Type) func(p unsafe.Pointer) { return detacher(t, nil) }

func detacher(t reflect.Type, above []reflect.Type) func(unsafe.Pointer) {
	if t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 {
		return func(p unsafe.Pointer) { *(*[]byte)(p) = bytes.Clone(*(*[]byte)(p)) }
	}
	if isTime(t) || slices.Contains(above, t) || t.Kind() == reflect.Pointer && hasForm(t) {
		return nil
	}
	above = append(above, t)
	switch t.Kind() {
	case reflect.Struct:
		private := hasForm(t) // a method that reads a form copies what it keeps
		return eachField(t, func(f reflect.StructField) func(unsafe.Pointer) {
			shared := f.Type.Kind() == reflect.Pointer && (!f.IsExported() || f.Tag.Get("askback") == "-") // such as a client
			if shared || private && !f.IsExported() {
				return nil
			}
			return detacher(f.Type, above)
		})
	case reflect.Array, reflect.Slice, reflect.Pointer, reflect.Map:
		if elem := detacher(t.Elem(), above); elem != nil {
			return func(p unsafe.Pointer) { detachElements(reflect.NewAt(t, p).Elem(), elem) }
		}
	}
	return nil
}

// eachField joins the functions that copy the fields of a struct; nil if no field has one.
func eachField(t reflect.Type, of func(reflect.StructField) func(unsafe.Pointer)) func(unsafe.Pointer) {
	var offsets []uintptr
	var each []func(unsafe.Pointer)
	for f := range t.Fields() {
		if detach := of(f); detach != nil {
			offsets, each = append(offsets, f.Offset), append(each, detach)
		}
	}
	if each == nil {
		return nil
	}
	return func(p unsafe.Pointer) {
		for i, detach := range each {
			detach(unsafe.Add(p, offsets[i]))
		}
	}
}

func detachElements(v reflect.Value, elem func(unsafe.Pointer)) {
	t := v.Type()
	switch {
	case t.Kind() != reflect.Array && v.IsNil():
	case t.Kind() == reflect.Pointer:
		own := reflect.New(t.Elem())
		own.Elem().Set(v.Elem())
		elem(own.UnsafePointer())
		v.Set(own)
	case t.Kind() == reflect.Map:
		own, value := reflect.MakeMapWithSize(t, v.Len()), reflect.New(t.Elem())
		for key, was := range v.Seq2() {
			value.Elem().Set(was)
			elem(value.UnsafePointer())
			own.SetMapIndex(key, value.Elem())
		}
		v.Set(own)
	default:
		if t.Kind() == reflect.Slice {
			v.Set(reflect.AppendSlice(reflect.MakeSlice(t, 0, v.Len()), v))
		}
		for i := range v.Len() {
			elem(v.Index(i).Addr().UnsafePointer())
		}
	}
}
