package operator

import (
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/codec"
)

// A scrubber removes from a sample all that its key does not depend on. It finds that out by trial: it makes a change,
// and takes it back if the key has changed.
//
// Texts and numbers that were set get a constant and not zero. So a key function that begins to use one gives another
// key, even if it only appends or adds it.
type scrubber struct {
	same  func() bool // reports whether the sample still has its key
	tries *int        // that are left
	// foreign is set within a value that other code has read. What it refers to may be shared, and is never changed.
	foreign bool
}

// scrubTries bounds the calls of a key function for one sample. Each byte of a key takes about two.
const scrubTries = 1 << 12

// scrub scrubs a value that shares nothing with any other. It reports false if it has run out of tries.
func scrub(v reflect.Value, same func() bool) bool {
	s := scrubber{same: same, tries: new(scrubTries)}
	s.value(v)
	return *s.tries >= 0
}

// holds reports whether the key has stayed the same. A key function that panics needs what was removed.
func (s scrubber) holds() (same bool) {
	defer func() { _ = recover() }()
	*s.tries--
	return *s.tries >= 0 && s.same()
}

// try sets a part of the sample, unless the key depends on it.
func (s scrubber) try(part reflect.Value, to any) bool {
	was := reflect.New(part.Type()).Elem()
	was.Set(part)
	if to == nil {
		part.SetZero()
	} else {
		part.Set(reflect.ValueOf(to).Convert(part.Type()))
	}
	if s.holds() {
		return true
	}
	part.Set(was)
	return false
}

func (s scrubber) value(v reflect.Value) {
	switch t, kind := v.Type(), v.Kind(); {
	case v.IsZero():
	case v.CanInt() || v.CanUint() || v.CanFloat():
		_ = s.try(v, 1) || s.try(v, nil)
	case kind == reflect.String || kind == reflect.Slice && t.Elem() == reflect.TypeFor[byte]():
		if !s.try(v, "x") {
			s.text(v)
		}
	case kind == reflect.Struct && !codec.Marshals(t) && !codec.HasForm(t):
		s.fields(v, s.foreign)
	case kind == reflect.Pointer && !s.foreign && !codec.HasForm(t):
		s.value(v.Elem())
	case s.try(v, nil):
	case codec.IsMessage(t):
		s.message(v)
	case kind == reflect.Struct:
		s.foreign = true
		s.fields(v, true)
	case s.foreign || codec.HasForm(t):
	case kind == reflect.Slice || kind == reflect.Array:
		for i := range v.Len() {
			s.value(v.Index(i))
		}
	case kind == reflect.Interface:
		s.within(v.Elem(), v.Set)
	case kind == reflect.Map:
		s.entries(v)
	}
}

// fields scrubs those of a struct. The private ones of a type that encodes itself may depend on each other.
func (s scrubber) fields(v reflect.Value, exportedOnly bool) {
	for i := range v.NumField() {
		switch f := v.Field(i); {
		case f.CanSet():
			s.value(f)
		case exportedOnly:
		case f.Kind() == reflect.Pointer: // its target may be shared, as is the zone in a type defined as time.Time
			s.try(settable(f), nil)
		default:
			s.value(settable(f))
		}
	}
}

// message scrubs a protobuf message. Two of its private fields hold data, and another refers to tables that all
// messages of its type share.
func (s scrubber) message(v reflect.Value) {
	for _, name := range []string{"unknownFields", "extensionFields"} {
		if f := v.FieldByName(name); f.IsValid() {
			s.try(settable(f), nil)
		}
	}
	s.fields(v, true)
}

func settable(private reflect.Value) reflect.Value {
	return reflect.NewAt(private.Type(), unsafe.Pointer(private.UnsafeAddr())).Elem()
}

func (s scrubber) entries(m reflect.Value) {
	for _, key := range m.MapKeys() {
		was := m.MapIndex(key)
		if !was.IsValid() { // the key is NaN
			continue
		}
		m.SetMapIndex(key, reflect.Value{})
		if !s.holds() {
			s.within(was, func(v reflect.Value) { m.SetMapIndex(key, v) })
		}
	}
}

// within scrubs a value that has no address. Store puts it into the sample.
func (s scrubber) within(held reflect.Value, store func(reflect.Value)) {
	own := reflect.New(held.Type()).Elem()
	own.Set(held)
	inner := scrubber{tries: s.tries, same: func() bool {
		store(own)
		return s.same()
	}}
	inner.value(own)
	store(own)
}

// text masks the letters and digits of a text that the key needs only in part, as it does a line of a log.
func (s scrubber) text(v reflect.Value) {
	kept := slices.Clone(v.Convert(reflect.TypeFor[[]byte]()).Bytes())
	var mask func(from, to int)
	mask = func(from, to int) {
		masked := slices.Clone(kept)
		for i := from; i < to; i++ {
			masked[i] = maskOf(masked[i])
		}
		switch {
		case slices.Equal(masked, kept) || *s.tries < 0:
		case s.try(v, masked):
			kept = masked
		case to-from > 1:
			mask(from, (from+to)/2)
			mask((from+to)/2, to)
		}
	}
	mask(0, len(kept))
}

// maskOf returns the byte that stands for all of its class. Separators stay, since a key function may count them.
func maskOf(c byte) byte {
	switch traitsOfByte[c] {
	case hasUpper:
		return 'X'
	case hasLower, hasHighBit:
		return 'x'
	case hasDigit:
		return '1'
	}
	return c
}
