package codec

import (
	"reflect"
	"strconv"
	"strings"
)

// The texts of this file are hashed into the versions of plans: never change one.

// Layout returns the names and kinds of the tuple's fields, in their order. Types with the same layout find their
// fields at the same positions. What a field holds within is left out, since that is read by name.
func (c *Form) Layout() string {
	fields := make([]string, len(c.steps))
	for i, s := range c.steps {
		fields[i] = c.names[i] + ":" + scalars[s.kind].layout
	}
	return strings.Join(fields, " ")
}

// Layout returns the kinds and the order of the key's parts. Types with the same layout give equal keys the same
// bytes. It has the names of fields too, though the bytes have none: only these show that two fields of one kind were exchanged.
func (k *KeyForm) Layout() string { return keyLayout(k.typ) }

func keyLayout(t reflect.Type) string {
	switch form := formOf(t); {
	case isTime(t):
		return scalars[kindTime].layout
	case form == wrappedForm:
		return keyLayout(t.Field(0).Type)
	case form != noForm:
		return string(form)
	case t.Kind() == reflect.Pointer && formOf(t.Elem()) == noForm:
		return "*" + keyLayout(t.Elem())
	case t.Kind() == reflect.Pointer:
		return keyLayout(t.Elem())
	case t.Kind() == reflect.Slice: // no other slice is a key
		return scalars[kindBytes].layout
	case t.Kind() == reflect.Array && isByte(t.Elem()):
		return "binary" + strconv.Itoa(t.Len())
	case t.Kind() == reflect.Array:
		return "[" + strconv.Itoa(t.Len()) + "]" + keyLayout(t.Elem())
	case t.Kind() == reflect.Struct:
		members, _ := (&deriver{key: true, coders: map[reflect.Type]*coder{}}).members(t, "")
		fields := make([]string, len(members))
		for i, m := range members {
			fields[i] = m.name + ":" + keyLayout(m.typ)
		}
		return "{" + strings.Join(fields, " ") + "}"
	}
	return scalars[scalarKind(t)].layout
}
