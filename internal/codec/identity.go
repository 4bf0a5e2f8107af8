package codec

import (
	"reflect"
	"slices"
)

// An Identity gives the same bytes to values of a comparable type that are one key: every NaN is one, and so are the times
// of one instant. It is for writing only.
type Identity struct {
	*Whole
	// OnlyNaN means that == tells the same of values that hold no NaN.
	OnlyNaN bool
}

// IdentityFor returns the identity of a type's values. It returns nil if == tells the same, and for a type that cannot be kept.
func IdentityFor(t reflect.Type) *Identity {
	pointers := holdsKind(t, reflect.Pointer, reflect.Interface) // a time holds one
	if !pointers && !holdsKind(t, reflect.Float32, reflect.Float64) {
		return nil
	}
	w, err := (&keeper{identity: true}).whole(t)
	if err != nil {
		return nil
	}
	return &Identity{Whole: w, OnlyNaN: !pointers}
}

// holdsKind reports whether a comparable type has a part of one of some kinds.
func holdsKind(t reflect.Type, kinds ...reflect.Kind) bool {
	switch t.Kind() {
	case reflect.Array:
		return holdsKind(t.Elem(), kinds...)
	case reflect.Struct:
		if t.PkgPath() == "unique" { // equal values have one handle, as in a netip.Addr
			return false
		}
		for f := range t.Fields() {
			if holdsKind(f.Type, kinds...) {
				return true
			}
		}
	}
	return slices.Contains(kinds, t.Kind())
}
