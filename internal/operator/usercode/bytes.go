package usercode

import (
	"reflect"

	"github.com/askback/askback/tuple"
)

// MayKeepBytes reports whether a bolt of the user's has a field, or keyed state, in which a []byte fits. It does not
// look into the structs of other packages, such as clients and buffers: these copy what they keep. What a function has
// captured cannot be seen, so one that is given bytes or a tuple may keep them, as that of bolt.Func.
func MayKeepBytes(b any) bool {
	t := reflect.TypeOf(b)
	if !OfUser(b) && t.Kind() != reflect.Func {
		return false
	}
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
	case reflect.Func:
		for in := range t.Ins() {
			if in == reflect.TypeFor[tuple.Tuple]() || s.finds(in, true) {
				return true
			}
		}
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
