package sizes

import (
	"math"
	"testing"
)

func TestBytesSet(t *testing.T) {
	for text, want := range map[string]Bytes{
		"0": 0, "1000": 1000, "64KiB": 64 << 10, " 512 MiB": 512 << 20, "2GiB": 2 << 30, "1TiB": 1 << 40,
		"1.5GiB": 3 << 29, "2Gi": 2 << 30, "64MB": 64e6, "9223372036854775807": math.MaxInt64,
	} {
		var got Bytes
		if err := got.Set(text); err != nil || got != want {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-1", "lots", "MiB", "1,5GiB", "1e3", "9223372036854775808", "99999999TiB"} {
		var got Bytes
		if got.Set(text) == nil {
			t.Errorf("%q is accepted as %d", text, got)
		}
	}
}
