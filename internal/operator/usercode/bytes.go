package usercode

import "reflect"

// MayKeepBytes reports whether a bolt of the user's has a field, or keyed state, in which a []byte fits. It does not
// look into the structs of other packages, such as clients and buffers: these copy what they keep.
func MayKeepBytes(b any) bool {
	if !OfUser(b) {
		return false
	}
	t := reflect.TypeOf(b)
	s := byteSearch{home: pointee(t).PkgPath(), seen: map[reflect.Type]bool{}}
	return s.finds(t, false)
}

type byteSearch struct {
	home string // the package of the bolt
	seen map[reflect.Type]bool
}

// finds searches a type. That of an element, in a list, a map or a channel, is a record, wherever it is declared.
func (s byteSearch) finds(t reflect.Type, element bool) bool {
	if s.seen[t] {
		return false
	}
	s.seen[t] = true
	switch t.Kind() {
	case reflect.Interface:
		return t.NumMethod() == 0
	case reflect.Slice:
		return t.Elem().Kind() == reflect.Uint8 || s.finds(t.Elem(), true)
	case reflect.Array, reflect.Map, reflect.Chan:
		return s.finds(t.Elem(), true)
	case reflect.Pointer:
		if entry, ok := t.MethodByName("Entry"); ok && t.Elem().PkgPath() == "github.com/askback/askback/state" {
			return s.finds(entry.Type.Out(0), true)
		}
		return s.finds(t.Elem(), element)
	case reflect.Struct:
		for f := range t.Fields() {
			reached := t.PkgPath() == s.home || t.Name() == "" || element && f.IsExported()
			if reached && s.finds(f.Type, element) {
				return true
			}
		}
	}
	return false
}
