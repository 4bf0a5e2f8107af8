// Package short holds keys of up to 16 bytes in two words, and computes their grouping hash
// (docs/design/channels.md). The compiler inlines all its functions.
package short

import (
	"encoding/binary"
	"math/bits"
)

// Max is the length of the longest short key, in bytes.
const Max = 16

// Halves returns the first and the last bytes of a key of at most Max bytes. They may overlap; with the length they are the whole key.
func Halves(b []byte) (lo, hi uint64) {
	switch n := len(b); {
	case n >= 8:
		return binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[n-8:])
	case n >= 4:
		return uint64(binary.LittleEndian.Uint32(b)), uint64(binary.LittleEndian.Uint32(b[n-4:]))
	case n > 0:
		lo = uint64(b[0])<<16 | uint64(b[n>>1])<<8 | uint64(b[n-1])
	}
	return lo, 0
}

// Hash mixes the halves of a key and its length. Logs depend on it, so it never changes. The constants are odd and without pattern: digits of the
// square roots of 2, 3 and 5.
func Hash(lo, hi uint64, n int) uint64 {
	h, l := bits.Mul64(lo^0x6a09e667f3bcc909, hi^0xbb67ae8584caa73b^uint64(n)<<56)
	h, l = bits.Mul64(h^l^uint64(n), 0x3c6ef372fe94f82b)
	return h ^ l
}

// WordHalves is Halves, without a branch, for the key that the n highest bytes of a word are: 1 to 7 of them.
func WordHalves(word uint64, n int) (lo, hi uint64) {
	b := bits.ReverseBytes64(word)
	lo, hi = b&0xffffffff, b>>(8*(n-4)&63)&0xffffffff
	if few := b&0xff<<16 | b>>(n&6<<2)&0xff<<8 | b>>(8*(n-1)&63)&0xff; n < 4 {
		lo, hi = few, 0
	}
	return lo, hi
}

// Fold adds the hash of a field to that of a key of several, which Mix finishes. The length keeps
// ("a", "bc") from ("ab", "c"); the mixing of the sum so far, ("a", "b") from ("b", "a").
func Fold(sum uint64, length int, hash uint64) uint64 { return Mix(sum^uint64(length)) ^ hash }

// Mix is a bijection in which each bit of x changes half of the bits (the finalizer of SplitMix64).
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}
