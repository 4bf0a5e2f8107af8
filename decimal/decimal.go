// Package decimal has exact numbers that print and compute as PostgreSQL's numeric does.
//
//	price := decimal.MustParse("19.90")
//	price.Mul(decimal.FromInt(3))          // 59.70
//	price.Div(decimal.FromInt(3))          // 6.6333333333333333
//	price.Div(decimal.FromInt(3)).Round(2) // 6.63
//
// A [Decimal] can be a field of tuples, rows, keys and state. As a key, 1.5 and 1.50 are the same.
//
// What is an error in PostgreSQL is a panic here, as the division of an integer by zero is: a division by zero, the
// root of a negative number, and a result with more than 131,072 digits before the point.
package decimal

import (
	"cmp"
	"errors"
	"math"
	"math/big"
	"strconv"
)

// A Decimal is a number with a scale, which is how many digits it has after the point. It can also be NaN, Infinity or
// -Infinity. No method but those that decode changes it, and the zero value is 0.
//
// Compare with [Decimal.Cmp] or [Decimal.Equal]: == tells 1.5 from 1.50.
type Decimal struct {
	// The digits without the point are an integer, the coefficient. If its magnitude fits into an int64, it is small.
	// Otherwise large has the bytes of the magnitude, and small is the sign. So each value has one representation.
	small int64
	large string
	scale int32
	class class
}

// A class tells numbers from the special values. The classes are in the order of their values.
type class int8

const (
	minusInfinity class = iota - 1
	finite
	infinity
	notANumber
)

// PostgreSQL's limits on the digits before and after the point.
const (
	maxWhole = 131072
	maxScale = 16383
)

var (
	errRange = errors.New("decimal: more than 131072 digits before the point, or 16383 after it")
	nan      = Decimal{class: notANumber}
)

// New returns coefficient × 10^-scale: New(1990, 2) is 19.90, and New(5, -3) is 5000.
func New(coefficient int64, scale int) Decimal {
	if scale > maxScale || scale < -maxWhole {
		panic(errRange)
	}
	if scale < 0 || coefficient == math.MinInt64 {
		return fromBig(big.NewInt(coefficient), scale)
	}
	return Decimal{small: coefficient, scale: int32(scale)}
}

// FromInt returns an integer as a decimal of scale 0.
func FromInt[N ~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64](n N) Decimal {
	if n > 0 && uint64(n) > math.MaxInt64 {
		return fromBig(new(big.Int).SetUint64(uint64(n)), 0)
	}
	return New(int64(n), 0)
}

// FromFloat returns a float rounded to 15 significant digits, as PostgreSQL's cast to numeric does.
func FromFloat(f float64) Decimal { return MustParse(strconv.FormatFloat(f, 'g', 15, 64)) }

// fromBig returns coefficient × 10^-scale, and panics if that is too large. It may change the coefficient.
func fromBig(coefficient *big.Int, scale int) Decimal {
	if scale < 0 {
		coefficient.Mul(coefficient, power(-scale))
		scale = 0
	}
	if coefficient.BitLen() < 64 {
		return Decimal{small: coefficient.Int64(), scale: int32(scale)}
	}
	limit := maxWhole + scale
	if coefficient.BitLen() > 3*limit && coefficient.CmpAbs(power(limit)) >= 0 { // a digit takes over 3 bits
		panic(errRange)
	}
	return Decimal{small: int64(coefficient.Sign()), large: string(coefficient.Bytes()), scale: int32(scale)}
}

// powers are those of ten that fit into an int64.
var powers = [...]int64{
	1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18,
}

// power returns 10^n.
func power(n int) *big.Int {
	if n < len(powers) {
		return big.NewInt(powers[n])
	}
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
}

// bigAt returns the coefficient that d has at a scale which is at least its own.
func (d Decimal) bigAt(scale int) *big.Int {
	coefficient := big.NewInt(d.small)
	if d.large != "" {
		coefficient.Mul(coefficient, new(big.Int).SetBytes([]byte(d.large)))
	}
	if scale == d.Scale() {
		return coefficient
	}
	return coefficient.Mul(coefficient, power(scale-d.Scale()))
}

// smallAt is bigAt for coefficients that fit into an int64, and reports whether this one does.
func (d Decimal) smallAt(scale int) (int64, bool) {
	shift := scale - d.Scale()
	if d.large != "" || shift >= len(powers) {
		return 0, false
	}
	return multiply(d.small, powers[shift])
}

// Scale returns the number of digits after the point.
func (d Decimal) Scale() int { return int(d.scale) }

// IsNaN reports whether d is NaN.
func (d Decimal) IsNaN() bool { return d.class == notANumber }

// IsInf reports whether d is Infinity or -Infinity.
func (d Decimal) IsInf() bool { return d.class == infinity || d.class == minusInfinity }

// Sign compares d with 0, as Cmp does.
func (d Decimal) Sign() int {
	return cmp.Or(cmp.Compare(d.class, finite), cmp.Compare(d.small, 0))
}

// Cmp returns -1, 0 or 1 as d is less than, equal to or greater than e. The scale does not matter. As in PostgreSQL,
// NaN equals itself and is greater than all else.
func (d Decimal) Cmp(e Decimal) int {
	if d.class != finite || e.class != finite {
		return cmp.Compare(d.class, e.class)
	}
	scale := max(d.Scale(), e.Scale())
	x, xFits := d.smallAt(scale)
	y, yFits := e.smallAt(scale)
	if xFits && yFits {
		return cmp.Compare(x, y)
	}
	return d.bigAt(scale).Cmp(e.bigAt(scale))
}

// Equal reports whether Cmp returns 0.
func (d Decimal) Equal(e Decimal) bool { return d.Cmp(e) == 0 }

// Int64 returns d and true if it is a whole number that fits, and else 0 and false. To drop a fraction, round first.
func (d Decimal) Int64() (int64, bool) {
	d = d.Trim()
	if d.class != finite || d.scale > 0 {
		return 0, false
	}
	if d == New(math.MinInt64, 0) {
		return math.MinInt64, true
	}
	return d.smallAt(0)
}

// Float64 returns the nearest float, which is infinite if d is too large.
func (d Decimal) Float64() float64 {
	var room [48]byte
	f, _ := strconv.ParseFloat(string(d.append(room[:0])), 64) // the only error is that of the range
	return f
}
