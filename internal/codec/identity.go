package codec

import "reflect"

// An Identity tells which values of a comparable type are one key, where == does not.
type Identity struct {
	// Times are the offsets of the times in a value. In UTC, equal instants are ==.
	Times []uintptr
	// Form writes the same bytes for values that are one key, and is for writing only. It is nil if == tells the same of
	// values whose times are in UTC.
	Form *Whole
	// OnlyNaN means that Form is needed only for values that hold a NaN.
	OnlyNaN bool

	floats, pointers bool
}

// IdentityFor returns the identity of a type's values. It returns nil if == tells all, and for a type that cannot be kept.
func IdentityFor(t reflect.Type) *Identity {
	id := new(Identity)
	id.visit(t, 0, false)
	if !id.floats && !id.pointers || holdsAddress(t) {
		if id.Times == nil {
			return nil
		}
		return id
	}
	var err error
	if id.Form, err = (&keeper{identity: true}).whole(t); err != nil {
		return nil
	}
	id.OnlyNaN = !id.pointers
	return id
}

// visit notes the parts of a type that is at an offset. Within a form of its own, that decides which times are the same.
func (id *Identity) visit(t reflect.Type, at uintptr, inForm bool) {
	inForm = inForm || hasForm(t)
	switch kind := t.Kind(); {
	case isTime(t) && !inForm:
		id.Times = append(id.Times, at)
	case kind == reflect.Float32 || kind == reflect.Float64:
		id.floats = true
	case kind == reflect.Pointer || kind == reflect.Interface || t == decimalType: // == tells equal values apart
		id.pointers = true
	case kind == reflect.Array:
		for i := range uintptr(t.Len()) {
			id.visit(t.Elem(), at+i*t.Elem().Size(), inForm)
		}
	case kind == reflect.Struct && t.PkgPath() != "unique": // equal values have one handle, as in a netip.Addr
		for f := range t.Fields() {
			id.visit(f.Type, at+f.Offset, inForm)
		}
	}
}
