package csv

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"unicode/utf8"

	exact "github.com/askback/askback/decimal"
)

var errNoNumber = errors.New("is no number: want only digits, a sign and separators, with no unit or word")

// A number is the value of a cell: its digits, times ten to the power of exponent - decimals.
type number struct {
	negative bool
	digits   []byte
	decimals int
	exponent int
	marks    []mark
	buf      []byte
}

// A mark is a separator within a number: a point, a comma, or a space for all that only group
// digits.
type mark struct {
	is     byte
	behind int // digits
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// parse reads a number. Decimal is its decimal separator; with 0 the number must show it.
func (n *number) parse(text []byte, decimal byte) error {
	*n = number{digits: n.digits[:0], marks: n.marks[:0], buf: n.buf}
	text = n.cutSign(text)
	scientific := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case isDigit(c):
			n.digits = append(n.digits, c)
		case c == '.' || c == ',':
			n.marks = append(n.marks, mark{c, len(n.digits)})
		case c == 'e' || c == 'E':
			exponent, err := strconv.ParseInt(string(text[i+1:]), 10, 16)
			if err != nil {
				return errNoNumber
			}
			n.exponent, scientific, i = int(exponent), true, len(text)
		default:
			c, size := utf8.DecodeRune(text[i:])
			if c != ' ' && c != '\u00A0' && c != '\u202F' && c != '\u2009' && c != '\'' && c != '’' {
				if '０' <= c && c <= '９' {
					return errors.New("has full-width digits: write them as 0 to 9")
				}
				return errNoNumber
			}
			n.marks, i = append(n.marks, mark{' ', len(n.digits)}), i+size-1
		}
	}
	if len(n.digits) == 0 {
		return errNoNumber
	}
	if len(n.marks) == 0 {
		return nil
	}
	// The last mark is the decimal separator, or one more between groups.
	last := n.marks[len(n.marks)-1]
	asDecimal := last.is != ' ' && last.behind < len(n.digits) && n.grouped(n.marks[:len(n.marks)-1], last.behind) &&
		(len(n.marks) == 1 || n.marks[0].is != last.is)
	asGroup := !scientific && n.grouped(n.marks, len(n.digits))
	switch {
	case !asDecimal && !asGroup:
		return errors.New("is no number: its separators fit neither 1,234.5 nor 1.234,5")
	case asDecimal && asGroup && decimal == 0:
		return unclearf("is ambiguous: %q may stand before decimals or between thousands: "+
			"give format.DecimalPoint() for 1,234.5 or format.DecimalComma() for 1.234,5", last.is)
	case asDecimal && (decimal == 0 || decimal == last.is):
		n.decimals = len(n.digits) - last.behind
	case asGroup && decimal != last.is:
	case decimal == '.':
		return unclearf("does not fit format.DecimalPoint(), which reads 1,234.5: correct the cell, or give format.DecimalComma()")
	default:
		return unclearf("does not fit format.DecimalComma(), which reads 1.234,5: correct the cell, or give format.DecimalPoint()")
	}
	return nil
}

// cutSign takes the sign from text, also as accountants write it: (5) and 5-.
func (n *number) cutSign(text []byte) []byte {
	if len(text) < 2 || isDigit(text[0]) && isDigit(text[len(text)-1]) {
		return text
	}
	for _, sign := range [...][2]string{{"-", ""}, {"−", ""}, {"(", ")"}, {"", "-"}} {
		if rest, ok := bytes.CutPrefix(text, []byte(sign[0])); ok {
			if rest, ok = bytes.CutSuffix(rest, []byte(sign[1])); ok {
				n.negative = true
				return rest
			}
		}
	}
	return bytes.TrimPrefix(text, []byte("+"))
}

// grouped reports whether marks divide the first end digits as thousands, or as in India:
// 12,34,567.
func (n *number) grouped(marks []mark, end int) bool {
	if len(marks) == 0 {
		return true
	}
	first, size := marks[0], 3
	if len(marks) > 1 && first.is == ',' && marks[1].behind-first.behind == 2 {
		size = 2
	}
	for i, m := range marks[1:] {
		if m.is != first.is || m.behind-marks[i].behind != size {
			return false
		}
	}
	return first.behind >= 1 && first.behind <= size && n.digits[0] != '0' && end-marks[len(marks)-1].behind == 3
}

// store sets v, which is of a kind of number.
func (n *number) store(v reflect.Value, k kind) error {
	power := n.exponent - n.decimals
	if k == kindFloat {
		x, ok := n.float(power, v.Type().Bits())
		if !ok {
			return outOfRange(v)
		}
		v.SetFloat(x)
		return nil
	}
	digits := bytes.TrimLeft(n.digits, "0")
	for ; power < 0 && len(digits) > 0; power++ {
		if digits[len(digits)-1] != '0' {
			return fmt.Errorf("is no whole number, and the field is of type %v: make it a float64", v.Type())
		}
		digits = digits[:len(digits)-1]
	}
	// A spreadsheet shows a number of twelve digits as 1.23457E+11, and saves what it shows.
	if len(digits) > 0 && power > 0 && len(digits)+power >= 12 {
		return errors.New("may have lost its last digits in a spreadsheet: save the column with all digits, or make the field a float64")
	}
	u, ok := whole(digits)
	for ; power > 0 && u > 0; power-- {
		u *= 10
	}
	i := int64(u)
	if n.negative {
		i = -i
	}
	switch {
	case ok && k == kindUint && (!n.negative || u == 0) && !v.OverflowUint(u):
		v.SetUint(u)
	case ok && k == kindInt && (u == 0 || i < 0 == n.negative) && !v.OverflowInt(i):
		v.SetInt(i)
	default:
		return outOfRange(v)
	}
	return nil
}

// parseDecimal is parse and store for an exact number, which keeps its scale.
func (n *number) parseDecimal(to *exact.Decimal, text []byte, decimal byte) error {
	if isWord(text, "NaN", "Infinity", "-Infinity") {
		return to.UnmarshalText(text)
	}
	if err := n.parse(text, decimal); err != nil {
		return err
	}
	n.buf = n.buf[:0]
	if n.negative {
		n.buf = append(n.buf, '-')
	}
	n.buf = append(append(n.buf, n.digits...), 'e')
	n.buf = strconv.AppendInt(n.buf, int64(n.exponent-n.decimals), 10)
	if to.UnmarshalText(n.buf) != nil {
		return errors.New("is out of the range of a decimal: make the field a string")
	}
	return nil
}

func outOfRange(v reflect.Value) error {
	return fmt.Errorf("is out of the range of %v: give the field another type", v.Type())
}

// whole returns the value of digits, if it fits.
func whole(digits []byte) (u uint64, ok bool) {
	if len(digits) > 19 {
		u, err := strconv.ParseUint(string(digits), 10, 64)
		return u, err == nil
	}
	for _, c := range digits {
		u = u*10 + uint64(c-'0')
	}
	return u, true
}

var powersOfTen = [...]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15}

func (n *number) float(power, bits int) (x float64, ok bool) {
	if bits == 64 && len(n.digits) <= 15 && -15 <= power && power <= 0 {
		u, _ := whole(n.digits)
		x = float64(u) / powersOfTen[-power] // both are exact, so the quotient is rounded rightly
	} else {
		n.buf = strconv.AppendInt(append(append(n.buf[:0], n.digits...), 'e'), int64(power), 10)
		var err error
		if x, err = strconv.ParseFloat(string(n.buf), bits); err != nil {
			return 0, false
		}
	}
	if n.negative {
		x = -x
	}
	return x, true
}
