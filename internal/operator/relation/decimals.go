package relation

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"slices"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/operator"
)

var decimalType = reflect.TypeFor[decimal.Decimal]()

// specials are the decimals that are no numbers.
var specials = [3]decimal.Decimal{decimal.MustParse("NaN"), decimal.MustParse("Inf"), decimal.MustParse("-Inf")}

// A decimalSum is a sum from which a value can be taken without a trace, even in its scale.
type decimalSum struct {
	total   decimal.Decimal // of the finite values
	special [3]int64        // how many values are each of specials
	scales  []scaleCount    // of the finite values
}

// A scaleCount tells how many values have a scale.
type scaleCount struct{ scale, n int64 }

// add adds a value n times.
func (s *decimalSum) add(d decimal.Decimal, n int64) {
	special := slices.Index(specials[:], d)
	if special >= 0 {
		s.special[special] += n
		return
	}
	s.total = s.total.Add(d.Mul(decimal.FromInt(n)))
	scale := int64(d.Scale())
	i := slices.IndexFunc(s.scales, func(c scaleCount) bool { return c.scale == scale })
	switch {
	case i < 0:
		s.scales = append(s.scales, scaleCount{scale, n})
	case s.scales[i].n == -n:
		s.scales = slices.Delete(s.scales, i, i+1)
	default:
		s.scales[i].n += n
	}
}

// finite returns the total at the greatest scale of its values. That drops only zeros.
func (s *decimalSum) finite() decimal.Decimal {
	var scale int64
	for _, c := range s.scales {
		scale = max(scale, c.scale)
	}
	return s.total.Round(int(scale))
}

func (s *decimalSum) value() decimal.Decimal {
	value := s.finite()
	for i, n := range s.special {
		if n > 0 {
			value = value.Add(specials[i])
		}
	}
	return value
}

func (s *decimalSum) append(dst []byte) []byte {
	for _, n := range s.special {
		dst = binary.AppendVarint(dst, n)
	}
	dst = binary.AppendVarint(dst, int64(len(s.scales)))
	for _, c := range s.scales {
		dst = binary.AppendVarint(dst, c.scale)
		dst = binary.AppendVarint(dst, c.n)
	}
	return appendDecimal(dst, s.finite())
}

func (s *decimalSum) read(r *reader) {
	for i := range s.special {
		s.special[i] = r.number()
	}
	s.scales = s.scales[:0]
	for range r.number() {
		s.scales = append(s.scales, scaleCount{r.number(), r.number()})
	}
	s.total = readDecimal(r)
}

// appendDecimal appends the text of a decimal after its length.
func appendDecimal(dst []byte, d decimal.Decimal) []byte {
	var room [48]byte
	text, _ := d.AppendText(room[:0])
	return append(binary.AppendVarint(dst, int64(len(text))), text...)
}

// readDecimal reads what appendDecimal has written. No bytes are 0.
func readDecimal(r *reader) (d decimal.Decimal) {
	_ = d.UnmarshalText(r.take(r.number()))
	return d
}

// orderDecimal appends the sign, the number of digits before the point, and all digits. The bytes of a negative number
// are inverted. Equal numbers have the same bytes at any scale.
func orderDecimal(dst []byte, v operator.Ref) []byte {
	d := *operator.As[decimal.Decimal](v)
	switch {
	case d.IsNaN():
		return append(dst, 5)
	case d.IsInf():
		return append(dst, byte(2+2*d.Sign()))
	}
	dst = append(dst, byte(2+d.Sign()))
	from := len(dst)
	var room [48]byte
	text, _ := d.Abs().Trim().AppendText(room[:0])
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(whole)))
	dst = append(dst, whole...)
	dst = append(dst, fraction...)
	dst = append(dst, 0)
	if d.Sign() < 0 {
		for i := from; i < len(dst); i++ {
			dst[i] ^= 0xff
		}
	}
	return dst
}
