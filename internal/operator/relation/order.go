package relation

import (
	"encoding"
	"encoding/binary"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
)

// An Order appends bytes that sort as the values do. None of them is the beginning of another.
type Order func(dst []byte, v operator.Ref) []byte

// OrderOf returns the order of a type, or its reverse. As in PostgreSQL, NaN is the greatest number, and nil is
// greater than all values.
func OrderOf(t reflect.Type, reverse bool) (Order, error) {
	o, err := orderOf(t, nil)
	if err != nil || !reverse {
		return o, err
	}
	return func(dst []byte, v operator.Ref) []byte {
		from := len(dst)
		dst = o(dst, v)
		for i := from; i < len(dst); i++ {
			dst[i] ^= 0xff
		}
		return dst
	}, nil
}

const signBit = 1 << 63

// orderOf returns the order of a type that is a part of the types above.
func orderOf(t reflect.Type, above []reflect.Type) (Order, error) {
	word := func(of func(operator.Ref) uint64) (Order, error) {
		return func(dst []byte, v operator.Ref) []byte { return binary.BigEndian.AppendUint64(dst, of(v)) }, nil
	}
	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.Struct && t.ConvertibleTo(reflect.TypeFor[time.Time]()):
		return func(dst []byte, v operator.Ref) []byte {
			at := operator.As[time.Time](v)
			return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(dst, uint64(at.Unix())^signBit), uint32(at.Nanosecond()))
		}, nil
	case t == decimalType:
		return orderDecimal, nil
	case t == reflect.TypeFor[netip.Addr]():
		return orderAddress, nil
	case zero.CanInt():
		of := numberAt(t)
		return word(func(v operator.Ref) uint64 { return of(v) ^ signBit })
	case zero.CanUint(), t.Kind() == reflect.Bool:
		return word(numberAt(t))
	case zero.CanFloat():
		of := numberAt(t)
		return word(func(v operator.Ref) uint64 { return orderFloat(math.Float64frombits(of(v))) })
	case t.Kind() == reflect.String, t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return orderText, nil
	case t.Kind() == reflect.Struct && hidesOrder(t):
		return nil, fmt.Errorf("values of type %v have no order, since their fields are private: "+
			"convert them to a decimal.Decimal, a time or a struct of exported fields", t)
	case t.Kind() == reflect.Struct, t.Kind() == reflect.Array:
		return orderOfParts(t, append(above, t))
	case t.Kind() == reflect.Pointer && !slices.Contains(above, t) && !slices.ContainsFunc(above, hasPrivateFields):
		return orderOfPointer(t, append(above, t))
	}
	return nil, fmt.Errorf("values of type %v have no order: "+
		"take numbers, decimal.Decimal, texts, times, truth values, or a struct of these", t)
}

func hasPrivateFields(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for f := range t.Fields() {
		if !f.IsExported() && !f.Anonymous && f.Name != "_" && f.Tag.Get("askback") != "-" {
			return true
		}
	}
	return false
}

// hidesOrder reports whether a struct has private fields that stand for a value which it writes itself, as the digits
// and the scale of a library's decimal do. A single field, such as a number of cents, is taken for that value.
func hidesOrder(t reflect.Type) bool {
	if !hasPrivateFields(t) || t.NumField() == 1 && !isNumberAsText(t) {
		return false
	}
	writesText := reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextMarshaler]())
	// Private fields pass Check only if methods or a codec write them.
	return writesText && codec.Declares(t, "MarshalText") || Check(t) == nil
}

// isNumberAsText reports whether the one field of a struct is a text, and the struct has the method by which numbers
// are compared.
func isNumberAsText(t reflect.Type) bool {
	_, compares := reflect.PointerTo(t).MethodByName("Cmp")
	return compares && t.Field(0).Type.Kind() == reflect.String
}

func orderOfPointer(t reflect.Type, above []reflect.Type) (Order, error) {
	order, err := orderOf(t.Elem(), above)
	if err != nil {
		return nil, err
	}
	return func(dst []byte, v operator.Ref) []byte {
		to := *operator.As[operator.Ref](v)
		if to == nil {
			return append(dst, 1)
		}
		return order(append(dst, 0), to)
	}, nil
}

// orderAddress orders as netip.Addr.Compare does.
func orderAddress(dst []byte, v operator.Ref) []byte {
	address := operator.As[netip.Addr](v)
	bits := address.As16()
	dst = append(dst, byte(address.BitLen()))
	dst = append(dst, bits[:]...)
	dst = append(dst, address.Zone()...)
	return append(dst, 0)
}

func orderFloat(f float64) uint64 {
	switch {
	case f != f:
		return math.MaxUint64
	case f < 0:
		return ^math.Float64bits(f)
	}
	return math.Float64bits(f) | signBit
}

// orderText also takes a []byte, which begins as a string does.
func orderText(dst []byte, v operator.Ref) []byte {
	for _, c := range []byte(*operator.As[string](v)) {
		if dst = append(dst, c); c == 0 {
			dst = append(dst, 0xff)
		}
	}
	return append(dst, 0, 1)
}

func orderOfParts(t reflect.Type, above []reflect.Type) (Order, error) {
	var parts []reflect.StructField
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			parts = append(parts, f)
		}
	} else {
		for i := range t.Len() {
			parts = append(parts, reflect.StructField{Type: t.Elem(), Offset: uintptr(i) * t.Elem().Size()})
		}
	}
	orders := make([]Order, len(parts))
	for i, p := range parts {
		var err error
		if orders[i], err = orderOf(p.Type, above); err != nil {
			return nil, err
		}
	}
	return func(dst []byte, v operator.Ref) []byte {
		for i, o := range orders {
			dst = o(dst, operator.Field(v, parts[i].Offset))
		}
		return dst
	}, nil
}

// numberAt returns the function that reads a number as the bits of an int64, a uint64 or a float64.
func numberAt(t reflect.Type) func(operator.Ref) uint64 {
	switch size, signed := t.Size(), reflect.Zero(t).CanInt(); {
	case t.Kind() == reflect.Float32:
		return func(v operator.Ref) uint64 { return math.Float64bits(float64(*operator.As[float32](v))) }
	case size == 8:
		return func(v operator.Ref) uint64 { return *operator.As[uint64](v) }
	case size == 4 && signed:
		return func(v operator.Ref) uint64 { return uint64(*operator.As[int32](v)) }
	case size == 4:
		return func(v operator.Ref) uint64 { return uint64(*operator.As[uint32](v)) }
	case size == 2 && signed:
		return func(v operator.Ref) uint64 { return uint64(*operator.As[int16](v)) }
	case size == 2:
		return func(v operator.Ref) uint64 { return uint64(*operator.As[uint16](v)) }
	case signed:
		return func(v operator.Ref) uint64 { return uint64(*operator.As[int8](v)) }
	}
	return func(v operator.Ref) uint64 { return uint64(*operator.As[uint8](v)) }
}
