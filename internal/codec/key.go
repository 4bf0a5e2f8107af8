package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// ErrKey occurs when bytes are not those of a key of the type as which they are read.
var ErrKey = errors.New("codec: not a key of this type")

// A KeyForm writes values of one type as bytes that are equal if and only if the values are, and reads them. It does not
// change, and any goroutine may use it.
//
// A key that is one value is written as what a grouping by a field of that value hashes: the bytes of text, the msgpack
// form of all else. The values of a struct or an array follow each other in msgpack form. So a key is stable as long
// as the types and the order of its fields are; the names do not matter. Every NaN is one key, and -0 is that of 0. Times
// are the same key if they are the same instant. Values with a form of their own are the same key if that form is the same.
type KeyForm struct {
	*coder
	typ   reflect.Type
	calls bool // see MayFail
}

// KeyFor returns the form of keys of a type: []byte, a string, a boolean, a number, a time, a type with a form of its own, or
// a pointer to, an array or a struct of these. The error is a *TypeError that lists all its problems.
func KeyFor(t reflect.Type) (*KeyForm, error) { return cached(t, deriver{key: true}, deriveKey) }

func deriveKey(t reflect.Type, d deriver) (*KeyForm, error) {
	k := &KeyForm{coder: d.derive(t, pathOf(t)), typ: t}
	for part := range d.coders {
		k.calls = k.calls || !isTime(part) && formOf(part) != noForm
	}
	if err := d.failed(t); err != nil {
		return nil, err
	}
	return k, nil
}

// Append appends the bytes of the key at p to dst. It may overwrite the spare capacity of dst. If a method of the key's type
// fails, it panics with a *KeyError, as a key function would that fails: no bytes may stand for that key.
func (k *KeyForm) Append(dst []byte, p unsafe.Pointer) []byte {
	if at := len(dst); (k.kind == kindInt64 || k.kind == kindUint64) && *(*uint64)(p) <= math.MaxUint32 {
		if at+8 > cap(dst) {
			dst = slices.Grow(dst, 8)
		}
		if n := *(*uint64)(p); n > math.MaxUint16 { // most ids: the size is foreseen, and the hash need not wait for it
			binary.BigEndian.PutUint64(dst[at:at+8], wire.Uint32<<56|n<<24)
			return dst[:at+5]
		}
		return dst[:at+wire.PutUint32((*[8]byte)(dst[at:at+8]), uint32(*(*uint64)(p)))]
	}
	if k.text {
		return appendText(dst, k.coder, p)
	}
	dst, err := k.write(dst, p)
	if err != nil {
		panic(&KeyError{k.typ, err})
	}
	return dst
}

// IsWord reports whether a key is an integer of 64 bits without a form of its own.
func (k *KeyForm) IsWord() bool { return k.kind == kindInt64 || k.kind == kindUint64 }

// MayFail reports whether Append calls methods of the key's type, and may therefore panic.
func (k *KeyForm) MayFail() bool { return k.calls }

// A KeyError occurs when a method of a key's type fails or panics.
type KeyError struct {
	typ reflect.Type
	err error
}

// Error names the type and the method.
func (e *KeyError) Error() string {
	return fmt.Sprintf("%v: a key of type %v: %v", tuple.ErrEncode, e.typ, e.err)
}

// Unwrap returns tuple.ErrEncode and the error of the method.
func (e *KeyError) Unwrap() []error { return []error{tuple.ErrEncode, e.err} }

// Decode reads the key that b is into the value at p, and sets all of it. Byte slices in it are views of b. The error is ErrKey, and
// names the field.
func (k *KeyForm) Decode(b []byte, p unsafe.Pointer) error {
	if !k.whole {
		zero(k.typ, p)
	}
	if k.text {
		if !setText(b, k.coder, p) {
			return fmt.Errorf("%w: want %d bytes, got %d", ErrKey, k.size, len(b))
		}
		return nil
	}
	for at := 0; at < len(b); {
		var err error
		if at, err = wire.Skip(b, at, tuple.MaxDepth); err != nil {
			return fmt.Errorf("%w: %w", ErrKey, err)
		}
	}
	rest, err := k.read(b, p)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %v%s: want %s, got %s", ErrKey, k.typ, err.Field, err.Want, err.Got)
	case len(rest) > 0:
		return fmt.Errorf("%w: %v ends %d bytes before they do", ErrKey, k.typ, len(rest))
	}
	return nil
}
