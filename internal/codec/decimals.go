package codec

import (
	"reflect"
	"unsafe"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

var decimalType = reflect.TypeFor[decimal.Decimal]()

// decimalOf returns the coder of a decimal, given that of its text methods. It writes the same bytes as these do, but
// allocates nothing for up to 18 digits. A key has no zeros at the end of its fraction, so that 1.5 and 1.50 are one.
func decimalOf(methods *coder, key bool) *coder {
	write := func(dst []byte, p unsafe.Pointer) ([]byte, error) {
		d := *(*decimal.Decimal)(p)
		if key {
			d = d.Trim()
		}
		var room [48]byte
		digits, err := d.AppendText(room[:0])
		return append(wire.AppendStr(dst, len(digits)), digits...), err
	}
	read := func(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
		digits, rest, err := text(src, "")
		if err != nil || (*decimal.Decimal)(p).UnmarshalText(digits) != nil {
			return methods.read(src, p) // for its error
		}
		return rest, nil
	}
	return &coder{whole: true, write: write, read: read}
}
