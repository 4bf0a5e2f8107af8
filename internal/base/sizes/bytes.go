package sizes

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

// Bytes is a number of bytes, written 1000, 64KiB, 512MiB, 1.5GiB or 1TiB. MB and GB are powers of 1000.
type Bytes int64

var suffixes = []string{"TiB", "GiB", "MiB", "KiB"}

// String returns the number in the greatest unit that divides it.
func (b *Bytes) String() string {
	for i, suffix := range suffixes {
		if unit := Bytes(1) << (10 * (len(suffixes) - i)); *b != 0 && *b%unit == 0 {
			return strconv.FormatInt(int64(*b/unit), 10) + suffix
		}
	}
	return strconv.FormatInt(int64(*b), 10)
}

// Set reads a number. It refuses a comma, by which "1,5GiB" would be 15 GiB.
func (b *Bytes) Set(text string) error {
	n, err := humanize.ParseBytes(strings.TrimSpace(text))
	if err != nil || n > math.MaxInt64 || strings.Contains(text, ",") {
		return fmt.Errorf("%.40q is no number of bytes, such as 1000, 64KiB, 512MiB or 2GiB", text)
	}
	*b = Bytes(n)
	return nil
}

// Type names the type in help texts.
func (b *Bytes) Type() string { return "bytes" }
