package keyed

import (
	"math/bits"
	"slices"
	"sort"
	"unsafe"
)

// A numberSet is a bitmap without the words that were never set: the numbers of an old map may be far apart.
type numberSet struct {
	blocks []numberBlock // ascending
	len    int
	bytes  int64
	near   int // the block that was found last
}

// A numberBlock has those of 64 words whose bits are set in present.
type numberBlock struct {
	first   uint64
	present uint64
	words   []uint64
}

const blockNumbers = 64 * 64

// block returns the index of the block that has n, or would.
func (s *numberSet) block(n uint64) (i int, ok bool) {
	if s.near >= len(s.blocks) || n-s.blocks[s.near].first >= blockNumbers {
		s.near = sort.Search(len(s.blocks), func(i int) bool { return s.blocks[i].first+blockNumbers > n })
	}
	return s.near, s.near < len(s.blocks) && s.blocks[s.near].first <= n
}

// word returns the index of the word that has n, or would.
func (b *numberBlock) word(n uint64) (i int, ok bool) {
	bit := uint64(1) << (n / 64 % 64)
	return bits.OnesCount64(b.present & (bit - 1)), b.present&bit != 0
}

// reserve returns the word for n, which it makes if need be.
func (s *numberSet) reserve(n uint64) *uint64 {
	i, ok := s.block(n)
	if !ok {
		s.blocks = slices.Insert(s.blocks, i, numberBlock{first: n - n%blockNumbers})
		s.bytes += int64(unsafe.Sizeof(numberBlock{}))
	}
	b := &s.blocks[i]
	if i, ok = b.word(n); !ok {
		b.words, b.present = slices.Insert(b.words, i, 0), b.present|1<<(n/64%64)
		s.bytes += 8
	}
	return &b.words[i]
}

func (s *numberSet) add(n uint64) {
	word := s.reserve(n)
	s.len += int(^*word >> (n % 64) & 1)
	*word |= 1 << (n % 64)
}

func (s *numberSet) remove(n uint64) {
	if i, ok := s.block(n); ok {
		b := &s.blocks[i]
		if i, ok = b.word(n); ok {
			s.len -= int(b.words[i] >> (n % 64) & 1)
			b.words[i] &^= 1 << (n % 64)
		}
	}
}

// from returns the least number that is n or more.
func (s *numberSet) from(n uint64) (uint64, bool) {
	for k, _ := s.block(n); k < len(s.blocks) && s.len > 0; k++ {
		b := &s.blocks[k]
		for n = max(n, b.first); n < b.first+blockNumbers; n += 64 - n%64 {
			if i, ok := b.word(n); ok && b.words[i]>>(n%64) != 0 {
				return n + uint64(bits.TrailingZeros64(b.words[i]>>(n%64))), true
			}
		}
	}
	return 0, false
}
