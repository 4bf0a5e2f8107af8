package decimal_test

import (
	"math/big"
	"testing"

	"github.com/askback/askback/decimal"
)

// What is parsed prints as a text that parses to the same, and is the number that math/big reads.
func FuzzParse(f *testing.F) {
	for _, text := range []string{"-0.00", "+.50", " 007 ", "1.50E-1", "0e9999999", "-inf", "99999999999999999999.9"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := decimal.Parse(text)
		if err != nil {
			return
		}
		printed := d.String()
		if again, err := decimal.Parse(printed); err != nil || again.String() != printed {
			t.Fatalf("%.80q prints as %.80s, which is read as %.80v, %v", text, printed, again, err)
		}
		want, known := new(big.Rat).SetString(text)
		if got, _ := new(big.Rat).SetString(printed); known && (got == nil || got.Cmp(want) != 0) {
			t.Fatalf("%.80q is read as %.80s", text, printed)
		}
	})
}
