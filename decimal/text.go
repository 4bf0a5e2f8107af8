package decimal

import (
	"bytes"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"strconv"
)

// The errors do not quote the text, which may be private.
var (
	errSyntax = errors.New("decimal: not a number such as 12, -0.50, 1.5e3, NaN or Infinity")
	errNull   = errors.New("decimal: NULL is not a number: take a *decimal.Decimal or a sql.Null[decimal.Decimal]")
)

// Parse reads a number such as 12, -0.50, .5 or 1.5e3, or NaN, Infinity or Inf in any case. It keeps the scale.
func Parse(s string) (Decimal, error) { return parse([]byte(s)) }

// MustParse is Parse for constants. It panics at an error.
func MustParse(s string) Decimal {
	d, err := Parse(s)
	if err != nil {
		panic(err)
	}
	return d
}

func parse(text []byte) (Decimal, error) {
	text = bytes.TrimSpace(text)
	if bytes.EqualFold(text, []byte("NaN")) {
		return nan, nil
	}
	text, negative := bytes.CutPrefix(text, []byte("-"))
	if !negative {
		text = bytes.TrimPrefix(text, []byte("+"))
	}
	d, err := parseUnsigned(text)
	if negative {
		d = d.Neg()
	}
	return d, err
}

func parseUnsigned(text []byte) (Decimal, error) {
	whole, rest := cutDigits(text)
	var fraction []byte
	if len(rest) > 0 && rest[0] == '.' {
		fraction, rest = cutDigits(rest[1:])
	}
	if len(whole)+len(fraction) == 0 {
		if bytes.EqualFold(text, []byte("Infinity")) || bytes.EqualFold(text, []byte("Inf")) {
			return infinite(1), nil
		}
		return Decimal{}, errSyntax
	}
	exponent, err := parseExponent(rest)
	if err != nil {
		return Decimal{}, err
	}
	var room [40]byte
	digits := bytes.TrimLeft(append(append(room[:0], whole...), fraction...), "0")
	scale := len(fraction) - exponent
	switch {
	case scale > maxScale || len(digits) > 0 && len(digits)-scale > maxWhole:
		return Decimal{}, errRange
	case len(digits) == 0:
		return New(0, max(scale, 0)), nil
	case len(digits) >= len(powers):
		coefficient, _ := new(big.Int).SetString(string(digits), 10)
		return fromBig(coefficient, scale), nil
	}
	var coefficient int64
	for _, digit := range digits {
		coefficient = coefficient*10 + int64(digit-'0')
	}
	return New(coefficient, scale), nil
}

func cutDigits(text []byte) (digits, rest []byte) {
	n := 0
	for n < len(text) && '0' <= text[n] && text[n] <= '9' {
		n++
	}
	return text[:n], text[n:]
}

// parseExponent reads what follows the digits: nothing, or an exponent with its letter.
func parseExponent(text []byte) (int, error) {
	if len(text) == 0 {
		return 0, nil
	}
	if text[0] != 'e' && text[0] != 'E' {
		return 0, errSyntax
	}
	exponent, err := strconv.ParseInt(string(text[1:]), 10, 30)
	if errors.Is(err, strconv.ErrRange) {
		return 0, errRange
	}
	if err != nil {
		return 0, errSyntax
	}
	return int(exponent), nil
}

// String returns all digits of d, without an exponent.
func (d Decimal) String() string {
	var room [48]byte
	return string(d.append(room[:0]))
}

func (d Decimal) append(dst []byte) []byte {
	if d.Sign() < 0 {
		dst = append(dst, '-')
	}
	if d.IsNaN() {
		return append(dst, "NaN"...)
	}
	if d.IsInf() {
		return append(dst, "Infinity"...)
	}
	var room [24]byte
	digits := d.appendDigits(room[:0])
	whole := max(len(digits)-d.Scale(), 0)
	dst = append(dst, digits[:whole]...)
	if whole == 0 {
		dst = append(dst, '0')
	}
	if d.scale > 0 {
		dst = append(dst, '.')
	}
	for range d.Scale() - len(digits) {
		dst = append(dst, '0')
	}
	return append(dst, digits[whole:]...)
}

// appendDigits appends the magnitude of the coefficient.
func (d Decimal) appendDigits(dst []byte) []byte {
	if d.large == "" {
		return strconv.AppendUint(dst, magnitude(d.small), 10)
	}
	return new(big.Int).SetBytes([]byte(d.large)).Append(dst, 10)
}

// AppendText appends what String returns. It never fails.
func (d Decimal) AppendText(dst []byte) ([]byte, error) { return d.append(dst), nil }

// MarshalText returns what String does. It never fails.
func (d Decimal) MarshalText() ([]byte, error) { return d.append(nil), nil }

// UnmarshalText reads what Parse does.
func (d *Decimal) UnmarshalText(text []byte) error {
	parsed, err := parse(text)
	if err == nil {
		*d = parsed
	}
	return err
}

// MarshalJSON returns a number with all digits. NaN and the infinities are strings, as in PostgreSQL's JSON.
func (d Decimal) MarshalJSON() ([]byte, error) {
	if d.class != finite {
		return strconv.AppendQuote(nil, d.String()), nil
	}
	return d.append(nil), nil
}

// UnmarshalJSON reads a number, or a string that holds one. As for other numbers, null changes nothing.
func (d *Decimal) UnmarshalJSON(data []byte) error {
	if string(data) == "null" {
		return nil
	}
	if !bytes.HasPrefix(data, []byte(`"`)) {
		return d.UnmarshalText(data)
	}
	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		return errSyntax
	}
	return d.UnmarshalText([]byte(text))
}

// Scan reads a text or a number from a database. A float gives the fewest digits that identify it.
func (d *Decimal) Scan(src any) error {
	switch v := src.(type) {
	case nil:
		return errNull
	case string:
		return d.UnmarshalText([]byte(v))
	case []byte:
		return d.UnmarshalText(v)
	case int64:
		*d = FromInt(v)
		return nil
	case float64:
		return d.UnmarshalText(strconv.AppendFloat(nil, v, 'g', -1, 64))
	}
	return fmt.Errorf("decimal: a value of type %T is not a number", src)
}

// Value returns what String does, for a database.
func (d Decimal) Value() (driver.Value, error) { return d.String(), nil }
