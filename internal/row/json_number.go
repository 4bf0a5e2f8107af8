package row

import (
	"bytes"
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"strings"

	"github.com/askback/askback/decimal"
)

// floatDigits is how many digits a float64 always keeps.
const floatDigits = 15

// hasLongNumber reports whether a text may have a number that a float64 cannot hold.
func hasLongNumber(text []byte) bool {
	digits := 0
	for _, c := range text {
		switch {
		case '0' <= c && c <= '9':
			digits++
		case c != '.':
			digits = 0
		}
		if digits > floatDigits {
			return true
		}
	}
	return false
}

// UnmarshalExactly is json.Unmarshal of a valid text into an addressable value. But where a float64 in an any would
// change an integer, the any gets a json.Number. With fractions, that holds for all numbers.
func UnmarshalExactly(text []byte, v reflect.Value, fractions bool) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err := d.Decode(v.Addr().Interface())
	if err == nil {
		narrow(v, fractions)
	}
	return err
}

// narrow makes a float64 of each json.Number in an any that needs no more.
func narrow(v reflect.Value, fractions bool) {
	if Has(v.Type(), jsonReaders...) {
		return
	}
	switch KindOf(v.Type()) {
	case Any:
		if v.CanSet() && !v.IsNil() {
			v.Set(reflect.ValueOf(narrowed(v.Interface(), fractions)))
		}
	case Pointer:
		if !v.IsNil() {
			narrow(v.Elem(), fractions)
		}
	case List:
		for i := range v.Len() {
			narrow(v.Index(i), fractions)
		}
	case Map:
		element := reflect.New(v.Type().Elem()).Elem()
		for _, key := range v.MapKeys() {
			element.Set(v.MapIndex(key))
			narrow(element, fractions)
			v.SetMapIndex(key, element)
		}
	case Struct, Null:
		for f, field := range v.Fields() {
			if f.IsExported() || jsonInlines(f) {
				narrow(field, fractions)
			}
		}
	}
}

func narrowed(held any, fractions bool) any {
	switch held := held.(type) {
	case map[string]any:
		for key, element := range held {
			held[key] = narrowed(element, fractions)
		}
	case []any:
		for i, element := range held {
			held[i] = narrowed(element, fractions)
		}
	case json.Number:
		x, err := held.Float64()
		whole := !strings.ContainsAny(string(held), ".eE")
		if err == nil && (!whole && !fractions || keeps(x, string(held), whole)) {
			return x
		}
	}
	return held
}

// keeps reports whether a float is written as the number that it was read from. One that may be a 64-bit integer must
// also be converted to that integer.
func keeps(x float64, number string, whole bool) bool {
	const longest = len("18446744073709551615")
	if whole && len(number) <= longest && strconv.FormatFloat(x, 'f', 0, 64) != number {
		return false
	}
	exact, err := decimal.Parse(number)
	return err == nil && exact.Equal(decimal.MustParse(strconv.FormatFloat(x, 'e', -1, 64)))
}

// Rounds reports whether the text has a long integer, and v an any that cannot hold one.
func Rounds(text []byte, v reflect.Value) bool {
	digit := func(i int) bool { return 0 <= i && i < len(text) && text[i]-'0' < 10 }
	for i := 15; i < len(text); i += 16 { // 2^53 has 16 digits
		from := i
		for digit(i) {
			i++
		}
		for from < i && digit(from-1) {
			from--
		}
		if i-from >= 16 && (from == 0 || text[from-1] != '.' && text[from-1] != '"') {
			return holdsLarge(v)
		}
	}
	return false
}

// holdsLarge reports whether an any within v has a number at which a float64 skips integers.
func holdsLarge(v reflect.Value) (found bool) {
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		inner := v.Elem()
		large := v.Kind() == reflect.Interface && inner.CanFloat() && math.Abs(inner.Float()) >= 1<<53
		return large || holdsLarge(inner)
	case reflect.Struct:
		if Has(v.Type(), jsonReaders...) { // its method may have made a cycle
			return false
		}
		for i := 0; i < v.NumField() && !found; i++ {
			found = holdsLarge(v.Field(i))
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !found; i++ {
			found = holdsLarge(v.Index(i))
		}
	case reflect.Map:
		for entries := v.MapRange(); !found && entries.Next(); {
			found = holdsLarge(entries.Value())
		}
	}
	return found
}
