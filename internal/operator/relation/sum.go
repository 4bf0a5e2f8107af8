package relation

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
)

// A sum is exact, so that taking a value away leaves no trace, and the order of values none either.
type sum struct {
	total   big.Int  // of floats: in units of the least one
	special [3]int64 // how many values are NaN, +Inf and -Inf

	term, weight, product big.Int
	x, y, z               big.Float
}

// floatUnit is the exponent of the least float64.
const floatUnit = -1074

// A numberKind tells what the bits of numberAt are.
type numberKind uint8

const (
	signed numberKind = iota
	unsigned
	floating
)

func kindOf(t reflect.Type) numberKind {
	switch zero := reflect.Zero(t); {
	case zero.CanFloat():
		return floating
	case zero.CanUint():
		return unsigned
	}
	return signed
}

// add adds a value n times.
func (s *sum) add(kind numberKind, bits uint64, n int64) {
	shift := uint(0)
	switch f := math.Float64frombits(bits); {
	case kind == signed:
		s.term.SetInt64(int64(bits))
	case kind == unsigned:
		s.term.SetUint64(bits)
	case f != f:
		s.special[0] += n
		return
	case math.IsInf(f, 0):
		s.special[1+bits>>63] += n
		return
	default:
		mantissa, exponent := int64(bits&(1<<52-1)), uint(bits>>52&0x7ff)
		if exponent > 0 {
			mantissa, shift = mantissa|1<<52, exponent-1
		}
		if f < 0 {
			mantissa = -mantissa
		}
		s.term.SetInt64(mantissa)
	}
	s.product.Mul(&s.term, s.weight.SetInt64(n))
	s.total.Add(&s.total, s.term.Lsh(&s.product, shift))
}

// quotient returns the sum divided by n, rounded once to a number of bits.
func (s *sum) quotient(kind numberKind, n int64, precision uint) float64 {
	switch {
	case s.special[0] > 0 || s.special[1] > 0 && s.special[2] > 0:
		return math.NaN()
	case s.special[1] > 0:
		return math.Inf(1)
	case s.special[2] > 0:
		return math.Inf(-1)
	case n == 0:
		return 0
	}
	if s.x.SetPrec(0).SetInt(&s.total); kind == floating {
		s.x.SetMantExp(&s.x, floatUnit)
	}
	f, _ := s.z.SetPrec(precision).Quo(&s.x, s.y.SetPrec(64).SetInt64(n)).Float64()
	return f
}

var errInfinite = errors.New("the sum of finite floats is too large for their type: take float64 or decimal.Decimal")

// store sets a number to the sum. It fails if the type cannot hold it; a float is then infinite.
func (s *sum) store(to reflect.Value) error {
	switch {
	case to.Kind() == reflect.Float32:
		to.SetFloat(s.quotient(floating, 1, 24))
	case to.CanFloat():
		to.SetFloat(s.quotient(floating, 1, 53))
	case to.CanInt() && s.total.IsInt64() && !to.OverflowInt(s.total.Int64()):
		to.SetInt(s.total.Int64())
	case to.CanUint() && s.total.IsUint64() && !to.OverflowUint(s.total.Uint64()):
		to.SetUint(s.total.Uint64())
	default:
		return fmt.Errorf("the sum does not fit into %v: take a type that holds it, such as decimal.Decimal", to.Type())
	}
	if to.CanFloat() && math.IsInf(to.Float(), 0) && s.special == [3]int64{} {
		return errInfinite
	}
	return nil
}

// append appends the sum without the zeros at its end, of which that of floats has a thousand.
func (s *sum) append(dst []byte) []byte {
	for _, n := range s.special {
		dst = binary.AppendVarint(dst, n)
	}
	zeros := s.total.TrailingZeroBits()
	size := (s.term.Rsh(&s.total, zeros).BitLen() + 7) / 8
	dst = binary.AppendVarint(binary.AppendVarint(dst, int64(zeros)), int64(size*s.total.Sign()))
	dst = append(dst, make([]byte, size)...)
	s.term.FillBytes(dst[len(dst)-size:])
	return dst
}

// read reads what append has written. No bytes are the sum of nothing.
func (s *sum) read(r *reader) {
	for i := range s.special {
		s.special[i] = r.number()
	}
	zeros, size := r.number(), r.number()
	if s.total.Lsh(s.term.SetBytes(r.take(max(size, -size))), uint(zeros)); size < 0 {
		s.total.Neg(&s.total)
	}
}

// A reader reads bytes that this package has written. Beyond their end it reads zeros.
type reader []byte

func (r *reader) number() int64 {
	n, width := binary.Varint(*r)
	*r = (*r)[width:]
	return n
}

func (r *reader) take(n int64) (b []byte) {
	b, *r = (*r)[:n], (*r)[n:]
	return b
}
