package parquet

import (
	"bytes"
	"encoding"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"time"

	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored"
)

func (n *node) isInteger() bool { return n.physical == physInt32 || n.physical == physInt64 }

// bytes reads a value that is no integer.
func (n *node) bytes(r *stored.Reader) []byte {
	if n.physical == physBytes {
		return r.Text()
	}
	return r.Bytes(uint64(n.width()))
}

// planLeaf returns the reader of a column, or nil if the field cannot hold its values. No reader rounds or cuts one.
func planLeaf(n *node, f *field) reader {
	bare := n.logical == asBare || n.logical == asSigned
	binary := n.physical == physBytes || n.physical == physFixed
	switch {
	case n.logical == asDecimal && (binary || n.isInteger()):
		return decimalReader(n, f)
	case f.class == isDecimal && n.isInteger() && bare:
		n.bare = true
		return decimalReader(n, f)
	case f.class == isTime && !(binary && f.textual):
		return timeReader(n, f)
	case f.class == isDuration && n.isInteger() && (n.logical == asTimeOfDay || bare && n.hasUnit(f, ofSpan)):
		nanos := tens[9-unitOf(n, f)]
		return func(r *stored.Reader, v reflect.Value) error {
			i := r.Varint()
			if v.SetInt(i * nanos); v.Int()/nanos != i {
				return errMisfit(n, f, i)
			}
			return nil
		}
	case n.isInteger() && (bare || n.logical == asUnsigned) && f.kind == "" && (f.class == isInt || f.class == isUint || f.class == isFloat):
		n.bare = true
		return func(r *stored.Reader, v reflect.Value) error {
			i := r.Varint()
			size, negative := uint64(i), i < 0 && n.logical != asUnsigned
			if negative {
				size = -size
			} else if n.physical == physInt32 {
				size = uint64(uint32(i))
			}
			if row.SetInteger(v, size, negative) {
				return nil
			} else if negative {
				return errMisfit(n, f, i)
			}
			return errMisfit(n, f, size)
		}
	case f.class == isFloat && (n.physical == physFloat || n.physical == physDouble || n.logical == asFloat16 && n.size == 2):
		return func(r *stored.Reader, v reflect.Value) error {
			x := floatOf(r.LittleEndian(uint64(n.width())), n.width())
			if v.SetFloat(x); v.Float() != x && !math.IsNaN(x) {
				return errMisfit(n, f, x)
			}
			return nil
		}
	case f.class == isBool && n.physical == physBool:
		return func(r *stored.Reader, v reflect.Value) error { v.SetBool(r.Byte() != 0); return nil }
	case binary && n.logical != asFloat16:
		return bytesReader(n, f)
	}
	return nil
}

func errMisfit(n *node, f *field, value any) error {
	return n.errorf("%v does not fit the field %s of type %v exactly: give that a wider type", value, f.path, f.t)
}

func floatOf(bits uint64, width int) float64 {
	if width == 8 {
		return math.Float64frombits(bits)
	} else if width == 4 {
		return float64(math.Float32frombits(uint32(bits)))
	}
	sign, exponent, fraction := 1-2*float64(bits>>15), int(bits>>10&31), float64(bits&1023)
	switch {
	case exponent == 0:
		return sign * math.Ldexp(fraction, -24)
	case exponent < 31:
		return sign * math.Ldexp(1024+fraction, exponent-25)
	case fraction == 0:
		return math.Inf(int(sign))
	}
	return math.NaN()
}

// unitOf returns the digits of a second that a column counts. Only where the file is silent does the tag tell them.
func unitOf(n *node, f *field) int {
	if n.logical == asTimestamp || n.logical == asTimeOfDay {
		return n.scale
	}
	if n.count.measure == ofSpan || n.count.measure == ofInstant {
		return n.count.digits
	}
	return f.scale
}

// hasUnit reports whether the file or the tag gives a bare integer the unit of a time or a duration.
func (n *node) hasUnit(f *field, of measure) bool {
	return n.count.measure == of || f.kind == "duration" || f.kind == "timestamp"
}

func timeReader(n *node, f *field) reader {
	set := func(v reflect.Value, seconds, nanos int64) error {
		*row.TimeAt(v) = time.Unix(seconds, nanos).UTC()
		if n.calendar != gregorian {
			*row.TimeAt(v) = time.Unix(n.rebased(row.TimeAt(v).Unix()), int64(row.TimeAt(v).Nanosecond())).UTC()
		}
		return nil
	}
	switch {
	case n.physical == physInt96:
		return func(r *stored.Reader, v reflect.Value) error {
			const epoch = 2440588 // as a Julian day
			nanos, day := int64(r.LittleEndian(8)), int64(int32(r.LittleEndian(4)))
			micros := (day-epoch)*86400e6 + nanos/1e3 // for Spark's last years this overflows, and undoes the overflow in Spark
			return set(v, micros/1e6, micros%1e6*1e3+nanos%1e3)
		}
	case n.physical == physInt32 && n.logical == asDate:
		return func(r *stored.Reader, v reflect.Value) error { return set(v, r.Varint()*86400, 0) }
	case n.physical == physInt64 && (n.logical == asTimestamp || n.logical == asBare && n.hasUnit(f, ofInstant)):
		perSecond, nanos := tens[unitOf(n, f)], tens[9-unitOf(n, f)]
		return func(r *stored.Reader, v reflect.Value) error {
			i := r.Varint()
			return set(v, i/perSecond, i%perSecond*nanos)
		}
	}
	return nil
}

func bytesReader(n *node, f *field) reader {
	uuid := n.logical == asUUID && n.size == 16
	switch set := textSetter(n, f); {
	case f.class == isArray && (n.size == f.t.Len() || n.physical == physBytes && !f.textual):
		return func(r *stored.Reader, v reflect.Value) error {
			if b := n.bytes(r); copy(v.Bytes(), b) != len(b) || len(b) != v.Len() {
				return n.errorf("it has %d bytes, and the field %s is %v: make that []byte", len(b), f.path, f.t)
			}
			return nil
		}
	case set != nil && uuid:
		return func(r *stored.Reader, v reflect.Value) error {
			var b [16]byte
			copy(b[:], n.bytes(r))
			return set(v, row.AppendUUID(make([]byte, 0, 36), b[:]))
		}
	case set != nil:
		return func(r *stored.Reader, v reflect.Value) error { return set(v, n.bytes(r)) }
	case f.class == isBytes:
		return func(r *stored.Reader, v reflect.Value) error { v.SetBytes(append([]byte{}, n.bytes(r)...)); return nil }
	}
	return nil
}

// textSetter returns nil for a field that takes no text.
func textSetter(n *node, f *field) func(v reflect.Value, text []byte) error {
	if f.textual {
		return func(v reflect.Value, text []byte) error {
			if err := v.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText(text); err != nil {
				return n.errorf("%w", err)
			}
			return nil
		}
	} else if f.class == isDecimal {
		return func(v reflect.Value, text []byte) error {
			if err := row.DecimalAt(v).UnmarshalText(text); err != nil {
				return n.errorf("%w", err)
			}
			return nil
		}
	} else if f.class == isString {
		return func(v reflect.Value, text []byte) error { v.SetString(string(text)); return nil }
	}
	return nil
}

// decimalReader takes each value by its text.
func decimalReader(n *node, f *field) reader {
	var text, back []byte
	set := textSetter(n, f)
	switch {
	case set != nil:
	case f.class == isRat:
		set = func(v reflect.Value, text []byte) error { return v.Addr().Interface().(*big.Rat).UnmarshalText(text) }
	case f.class == isFloat: // the float must print as the same number
		set = func(v reflect.Value, text []byte) error {
			x, _ := strconv.ParseFloat(string(text), f.t.Bits())
			v.SetFloat(x)
			if back = strconv.AppendFloat(back[:0], x, 'f', -1, f.t.Bits()); !bytes.Equal(back, row.WithoutZeros(text)) {
				const rounded = "%s would be rounded in the field %s of type %v: make that a decimal.Decimal"
				return n.errorf(rounded, text, f.path, f.t)
			}
			return nil
		}
	case f.class == isInt || f.class == isUint:
		set = func(v reflect.Value, text []byte) error {
			u, err := parseDecimal(text, maxDigits, f.scale)
			if err != nil || u.hi != 0 || !row.SetInteger(v, u.lo, u.negative) {
				return n.errorf("%s does not fit the field %s, which is %v with a scale of %d: "+
					"give that the tag decimal(%d,%d), or make it a decimal.Decimal",
					text, f.path, f.t, f.scale, n.precision, n.scale)
			}
			return nil
		}
	default:
		return nil
	}
	var whole, bias big.Int
	return func(r *stored.Reader, v reflect.Value) error {
		if n.isInteger() {
			text = strconv.AppendInt(text[:0], r.Varint(), 10)
		} else if b := n.bytes(r); len(b) > maxScale {
			return n.errorf("a decimal has %d bytes, and the limit is %d", len(b), maxScale)
		} else {
			if whole.SetBytes(b); len(b) > 0 && b[0] >= 0x80 {
				whole.Sub(&whole, bias.Lsh(bias.SetInt64(1), uint(8*len(b))))
			}
			text = whole.Append(text[:0], 10)
		}
		text = withPoint(text, n.scale)
		return set(v, text)
	}
}
