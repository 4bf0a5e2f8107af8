package codec

import (
	"reflect"
	"sync"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/wire"
	"github.com/askback/askback/tuple"
)

var exactForms sync.Map // as forms

// Exact is For with a form that also keeps what a database tells apart: a time outside of UTC is an array of its timestamp
// and its offset in seconds, and a []byte that is empty and not nil is binary. All other values have the same bytes. The
// readers of either form read both; those of For leave the difference out.
func Exact(t reflect.Type) (*Form, error) { return formIn(&exactForms, t, true) }

// scalar returns the coder of a kind in the form that is being derived.
func (d *deriver) scalar(k kind) *coder {
	c := scalar(k)
	switch {
	case d.exact && k == kindTime:
		c.kind, c.nests, c.write, c.read = other, 1, writeZoned, readZoned
	case d.exact && k == kindBytes:
		c.kind, c.text, c.write, c.read = other, false, writeExactBytes, readExactBytes
	}
	return c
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

// zonedHead begins a time with an offset.
const zonedHead = wire.FixArray | 2

func writeZoned(dst []byte, p unsafe.Pointer) ([]byte, error) {
	t := *(*time.Time)(p)
	if _, offset := t.Zone(); offset != 0 {
		return wire.AppendInt(wire.AppendTime(append(dst, zonedHead), t), int64(offset)), nil
	}
	return wire.AppendTime(dst, t), nil
}

func readZoned(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
	when, offset, ok := zoned(src)
	if !ok {
		return readTime(src, p)
	}
	*(*time.Time)(p) = when.In(time.FixedZone("", offset))
	return after(src), nil
}

// zoned reads a time with an offset, if src begins with one.
func zoned(src []byte) (when time.Time, offset int, ok bool) {
	if len(src) == 0 || src[0] != zonedHead {
		return when, 0, false
	}
	if when, ok = wire.Timestamp(src[1:]); !ok {
		return when, 0, false
	}
	n, _, ok := wire.Integer(after(src[1:]))
	return when, int(int32(n)), ok
}
