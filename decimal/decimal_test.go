package decimal_test

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/testkit/must"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"-0.00": "0.00", "+.50": "0.50", "5.": "5", " 007 ": "7", "1.5e3": "1500", "1.50E-1": "0.150", "0e9999999": "0",
		"nan": "NaN", "-inf": "-Infinity", "+INFINITY": "Infinity",
	} {
		got := decimal.MustParse(text).String()
		if got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
	for _, text := range []string{
		"", ".", "-", "--1", "-+1", "-NaN", "1e", "e1", "1.2.3", "1,5", "1 2", "0x10", "1e1.5", "1e131072", "1e-16384",
		"1e99999999999999999999",
	} {
		d, err := decimal.Parse(text)
		if err == nil {
			t.Errorf("%q is read as %.20s", text, d)
		}
	}
}

func TestConversions(t *testing.T) {
	whole := func(text string) string { return fmt.Sprint(decimal.MustParse(text).Int64()) }
	for _, c := range [][2]string{
		{decimal.Decimal{}.String(), "0"},
		{decimal.New(1990, 2).String(), "19.90"},
		{decimal.New(5, -3).String(), "5000"},
		{decimal.FromInt(uint64(math.MaxUint64)).String(), "18446744073709551615"},
		{decimal.FromInt(int64(math.MinInt64)).Neg().String(), "9223372036854775808"},
		{decimal.FromFloat(math.Inf(-1)).String(), "-Infinity"},
		{whole("12.000000000000000000000"), "12 true"},
		{whole("-9223372036854775808"), "-9223372036854775808 true"},
		{whole("9223372036854775808"), "0 false"},
		{whole("1.5"), "0 false"},
		{whole("NaN"), "0 false"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}

func TestPanics(t *testing.T) {
	one, huge := decimal.FromInt(1), decimal.MustParse(strings.Repeat("9", 131072))
	for name, f := range map[string]func() any{
		"a division by zero":   func() any { return one.Div(decimal.New(0, 2)) },
		"an imaginary root":    func() any { return one.Neg().Sqrt() },
		"a sum that overflows": func() any { return huge.Add(one) },
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("it does not panic")
				}
			}()
			f()
		})
	}
}

func TestJSON(t *testing.T) {
	var numbers []decimal.Decimal
	must.Do(t, json.Unmarshal([]byte(`[0.10, "19.90", 123456789012345678901234567890.5, 1e2, "NaN"]`), &numbers))
	got, err := json.Marshal(numbers)
	must.Do(t, err)
	if string(got) != `[0.10,19.90,123456789012345678901234567890.5,100,"NaN"]` {
		t.Errorf("got %s", got)
	}
	if json.Unmarshal([]byte(`[true]`), &numbers) == nil {
		t.Error("true is read as a number")
	}
}

func TestScanAndValue(t *testing.T) {
	var d decimal.Decimal
	for src, want := range map[any]string{"0.10": "0.10", int64(-3): "-3", 0.25: "0.25"} {
		must.Do(t, d.Scan(src))
		got, err := d.Value()
		if got != want || err != nil {
			t.Errorf("%v: got %v, %v", src, got, err)
		}
	}
	if d.Scan(nil) == nil {
		t.Error("NULL is read as a number")
	}
}
