package decimal

import (
	"errors"
	"math"
	"math/big"
	"math/bits"
)

var (
	errDivision = errors.New("decimal: division by zero")
	errRoot     = errors.New("decimal: square root of a negative number")
)

// Neg returns -d.
func (d Decimal) Neg() Decimal {
	if d.IsInf() {
		d.class = -d.class
	}
	d.small = -d.small
	return d
}

// Abs returns d without its sign.
func (d Decimal) Abs() Decimal {
	if d.Sign() < 0 {
		return d.Neg()
	}
	return d
}

// Add returns d + e, with the greater of their scales.
func (d Decimal) Add(e Decimal) Decimal {
	switch {
	case d.class != finite && e.class != finite && d.class != e.class:
		return nan
	case d.class != finite:
		return d
	case e.class != finite:
		return e
	}
	scale := max(d.Scale(), e.Scale())
	x, xFits := d.smallAt(scale)
	y, yFits := e.smallAt(scale)
	if xFits && yFits && magnitude(x)+magnitude(y) <= math.MaxInt64 {
		return Decimal{small: x + y, scale: int32(scale)}
	}
	sum := d.bigAt(scale)
	return fromBig(sum.Add(sum, e.bigAt(scale)), scale)
}

// Sub returns d - e, with the greater of their scales.
func (d Decimal) Sub(e Decimal) Decimal { return d.Add(e.Neg()) }

// Mul returns d × e, with the sum of their scales.
func (d Decimal) Mul(e Decimal) Decimal {
	if d.IsNaN() || e.IsNaN() {
		return nan
	}
	if d.IsInf() || e.IsInf() {
		return infinite(d.Sign() * e.Sign())
	}
	scale := d.Scale() + e.Scale()
	small, fits := multiply(d.small, e.small)
	if fits && d.large == "" && e.large == "" && scale <= maxScale {
		return Decimal{small: small, scale: int32(scale)}
	}
	product := d.bigAt(d.Scale())
	product.Mul(product, e.bigAt(e.Scale()))
	if scale > maxScale {
		return fromBig(nearest(product, power(scale-maxScale)), maxScale)
	}
	return fromBig(product, scale)
}

// infinite returns the infinity of a sign, and NaN for 0.
func infinite(sign int) Decimal {
	if sign == 0 {
		return nan
	}
	return Decimal{class: class(sign)}
}

func magnitude(n int64) uint64 { return uint64(max(n, -n)) }

// multiply returns a product, and reports whether its magnitude fits into an int64.
func multiply(x, y int64) (int64, bool) {
	high, low := bits.Mul64(magnitude(x), magnitude(y))
	return x * y, high == 0 && low <= math.MaxInt64
}

// Div returns d ÷ e, rounded half away from zero. As in PostgreSQL, it has about 16 significant digits or more, and at
// least the scales of d and e, up to 1,000. Div panics if e is zero.
func (d Decimal) Div(e Decimal) Decimal {
	switch {
	case d.IsNaN() || e.IsNaN() || d.IsInf() && e.IsInf():
		return nan
	case e.Sign() == 0:
		panic(errDivision)
	case d.IsInf():
		return infinite(d.Sign() * e.Sign())
	case e.IsInf():
		return Decimal{}
	}
	dPlace, dGroup := d.leadingGroup()
	ePlace, eGroup := e.leadingGroup()
	place := dPlace - ePlace
	if dGroup <= eGroup {
		place--
	}
	scale := inexactScale(4*place, max(d.Scale(), e.Scale()))
	common := max(d.Scale(), e.Scale())
	return fromBig(nearest(d.bigAt(common+scale), e.bigAt(common)), scale)
}

// Mod returns what remains of d after a division by e to a whole number. It has the sign of d. Mod panics if e is zero.
func (d Decimal) Mod(e Decimal) Decimal {
	switch {
	case d.IsNaN() || e.IsNaN():
		return nan
	case e.Sign() == 0:
		panic(errDivision)
	case d.IsInf():
		return nan
	case e.IsInf():
		return d
	}
	scale := max(d.Scale(), e.Scale())
	rest := d.bigAt(scale)
	return fromBig(rest.Rem(rest, e.bigAt(scale)), scale)
}

// Sqrt returns the square root, with digits as those of Div. It panics if d is negative.
func (d Decimal) Sqrt() Decimal {
	if d.Sign() < 0 {
		panic(errRoot)
	}
	if d.class != finite {
		return d
	}
	place, _ := d.leadingGroup()
	scale := inexactScale(2*place+1, d.Scale())
	exact := max(scale+1, d.Scale()) // one digit more decides the rounding
	root := d.bigAt(2 * exact)
	return fromBig(nearest(root.Sqrt(root), power(exact-scale)), scale)
}

// inexactScale returns the scale of a quotient or a root that is estimated to have so many digits before the point.
func inexactScale(whole, atLeast int) int { return min(max(16-whole, atLeast), 1000) }

// leadingGroup returns the first digit of d in base 10,000, and its exponent. PostgreSQL stores numbers in that base,
// and estimates the size of a result from these two.
func (d Decimal) leadingGroup() (place, group int) {
	if d.small == 0 {
		return 0, 0
	}
	var room [24]byte
	digits := d.appendDigits(room[:0])
	exponent := len(digits) - 1 - d.Scale()
	for i := range exponent&3 + 1 {
		group *= 10
		if i < len(digits) {
			group += int(digits[i] - '0')
		}
	}
	return exponent >> 2, group
}

// nearest returns x ÷ y, rounded half away from zero.
func nearest(x, y *big.Int) *big.Int {
	quotient, rest := new(big.Int).QuoRem(x, y, new(big.Int))
	if rest.Lsh(rest, 1).CmpAbs(y) >= 0 {
		quotient.Add(quotient, big.NewInt(int64(x.Sign()*y.Sign())))
	}
	return quotient
}

// Round returns d with so many digits after the point, rounded half away from zero. -2 rounds to hundreds.
func (d Decimal) Round(places int) Decimal { return d.rescale(places, true) }

// Trunc is like Round, but rounds towards zero.
func (d Decimal) Trunc(places int) Decimal { return d.rescale(places, false) }

func (d Decimal) rescale(places int, rounds bool) Decimal {
	if d.class != finite {
		return d
	}
	places = min(max(places, -maxWhole-1), maxScale)
	dropped := d.Scale() - places
	if dropped <= 0 {
		return d.Add(Decimal{scale: int32(places)})
	}
	if d.large == "" && dropped < len(powers) {
		unit := powers[dropped]
		kept := d.small / unit
		if rounds {
			kept += d.small % unit * 2 / unit
		}
		return New(kept, places)
	}
	coefficient := d.bigAt(d.Scale())
	if rounds {
		return fromBig(nearest(coefficient, power(dropped)), places)
	}
	return fromBig(coefficient.Quo(coefficient, power(dropped)), places)
}

// Floor returns the greatest whole number that is not greater than d.
func (d Decimal) Floor() Decimal {
	whole := d.Trunc(0)
	if whole.Cmp(d) > 0 {
		return whole.Sub(FromInt(1))
	}
	return whole
}

// Ceil returns the least whole number that is not less than d.
func (d Decimal) Ceil() Decimal { return d.Neg().Floor().Neg() }

// Trim returns d without zeros at the end of its fraction, as trim_scale does. Equal numbers are == after it.
func (d Decimal) Trim() Decimal {
	if d.large == "" {
		for d.scale > 0 && d.small%10 == 0 {
			d.small /= 10
			d.scale--
		}
		return d
	}
	digits := d.appendDigits(nil)
	zeros := 0
	for zeros < d.Scale() && digits[len(digits)-1-zeros] == '0' {
		zeros++
	}
	return d.Trunc(d.Scale() - zeros)
}
