package keyed

import (
	"math/bits"
	"slices"
	"sort"
	"unsafe"
)

// A cacheWatch is a watch of a map on disk, and its fields mean the same. It keeps about a bit for
// each entry that has changed, which the caches make room for.
type cacheWatch struct {
	h    *cache
	gone func(Row)

	next   uint64
	copied int
	stale  numberSet

	sweep, swept, end uint64
}

func (h *cache) watch(gone func(Row)) Watch {
	w := &cacheWatch{h: h, gone: gone}
	h.watches = append(h.watches, w)
	return w
}

func (h *cache) revise(number uint64) {
	if len(h.watches) > 0 && h.numbered(number).cell != nil {
		for _, w := range h.watches {
			w.outdate(number)
		}
	}
}

func (w *cacheWatch) Pending() int { return w.stale.len + w.h.m.len - w.copied }

func (w *cacheWatch) Begin() { w.sweep, w.swept, w.end = 0, w.next, w.h.m.nextSeq }

func (w *cacheWatch) Round(yield func(Row, bool) bool) bool {
	for w.sweep < w.swept {
		n, ok := w.stale.from(w.sweep)
		if !ok {
			break
		}
		w.stale.remove(n)
		if w.sweep = n + 1; !yield(w.h.numbered(n).asRow(), true) {
			return false
		}
	}
	w.sweep = w.swept
	for s := w.h.first(w.next, w.end); s.cell != nil; s = w.h.first(w.next, w.end) {
		if w.next, w.copied = s.number()+1, w.copied+1; !yield(s.asRow(), false) {
			return false
		}
	}
	w.next = w.end
	return true
}

func (w *cacheWatch) Close() {
	w.h.watches = slices.DeleteFunc(w.h.watches, func(other *cacheWatch) bool { return other == w })
	w.h.charge(-w.stale.bytes)
	w.stale = numberSet{}
}

func (w *cacheWatch) outdate(number uint64) {
	if number < w.next {
		before := w.stale.bytes
		w.stale.add(number)
		w.h.charge(w.stale.bytes - before)
	}
}

func (w *cacheWatch) withdraw(r Row) {
	if r.Number < w.next {
		w.copied--
		w.stale.remove(r.Number)
		w.gone(r)
	}
}

// A numberSet is a bitmap without the words that were never set: the numbers of an old map may be far apart.
type numberSet struct {
	blocks []numberBlock // ascending
	len    int
	bytes  int64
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
	i = sort.Search(len(s.blocks), func(i int) bool { return s.blocks[i].first+blockNumbers > n })
	return i, i < len(s.blocks) && s.blocks[i].first <= n
}

// word returns the index of the word that has n, or would.
func (b *numberBlock) word(n uint64) (i int, ok bool) {
	bit := uint64(1) << (n / 64 % 64)
	return bits.OnesCount64(b.present & (bit - 1)), b.present&bit != 0
}

func (s *numberSet) add(n uint64) {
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
	s.len += int(^b.words[i] >> (n % 64) & 1)
	b.words[i] |= 1 << (n % 64)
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
