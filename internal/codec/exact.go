package codec

import (
	"reflect"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// Exact returns the form in which a value comes back as it was. Its readers also read the bytes of For and WithOffsets.
func Exact(t reflect.Type) (*Form, error) { return cached(t, deriver{exact: true}, derive) }

// WithOffsets returns the form in which format 2 sent values to a database. It is For, except that a time with an
// offset is an array of its timestamp and the seconds, and that a []byte which is empty and not nil is binary.
func WithOffsets(t reflect.Type) (*Form, error) {
	if c, err := cached(t, deriver{offsets: true}, derive); err == nil { // else it nests too deep for the arrays
		return c, nil
	}
	return For(t)
}

// scalar returns the coder of a kind in the form that is being derived.
func (d *deriver) scalar(k kind) *coder {
	switch {
	case d.exact && k == kindTime:
		k = kindZoned
	case d.offsets && k == kindTime:
		return &coder{whole: true, nests: 1, write: writeOffset, read: readZoned}
	case (d.exact || d.offsets) && k == kindBytes:
		k = kindExactBytes
	}
	return scalar(k)
}

func writeExactBytes(dst []byte, p unsafe.Pointer) ([]byte, error) {
	if b := *(*[]byte)(p); b != nil && len(b) == 0 {
		return wire.AppendBin(dst, 0), nil
	}
	return writeBytes(dst, p)
}

func readExactBytes(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
	rest, err := readBytes(src, p)
	if b := (*[]byte)(p); err == nil && *b == nil && wire.IsBinary(src[0]) {
		*b = []byte{}
	}
	return rest, err
}

// offsetHead begins a time with an offset.
const offsetHead = wire.FixArray | 2

func writeOffset(dst []byte, p unsafe.Pointer) ([]byte, error) {
	t := *(*time.Time)(p)
	if _, offset := t.Zone(); offset != 0 {
		return wire.AppendInt(wire.AppendTime(append(dst, offsetHead), t), int64(offset)), nil
	}
	return wire.AppendTime(dst, t), nil
}

// withOffset reads a time with an offset, if src begins with one.
func withOffset(src []byte) (when time.Time, offset int, ok bool) {
	if len(src) == 0 || src[0] != offsetHead {
		return when, 0, false
	}
	if when, ok = wire.Timestamp(src[1:]); !ok {
		return when, 0, false
	}
	n, _, ok := wire.Integer(after(src[1:]))
	return when, int(int32(n)), ok
}
