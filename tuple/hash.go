package tuple

import (
	"github.com/cespare/xxhash/v2"

	"github.com/askback/askback/internal/codec/short"
)

// Hash returns the hash of b by which tuples are grouped.
//
// It is the same on every machine, in every process and in every version of this package. Groupings depend on
// that: a restored source must send each tuple to the task that it went to before.
//
// Keys are mostly words and numbers, for which xxHash is slow (it takes up to 15 single bytes one by one): up to
// 16 bytes are read as two overlapping halves and folded by two 128-bit products. Longer keys go to xxHash64.
func Hash(b []byte) uint64 {
	if len(b) > short.Max {
		return xxhash.Sum64(b)
	}
	lo, hi := short.Halves(b)
	return short.Hash(lo, hi, len(b))
}
