package keyed

import "math/bits"

// A filter tells of most keys without an entry that they have none, so that they need no read. It
// is a Bloom filter in memory, with four bits in one word for a key. It is never stored.
//
// Invariant: a whole filter has the key of each entry that is not cached. It gets those that are
// evicted, and the others by a scan, for which the reads that find nothing pay (docs/design/state.md).
type filter struct {
	words []uint64 // a power of two of them, or none
	whole bool
	from  []byte // the row at which the scan goes on
	keys  int    // about how many it has
	began int    // entries of the map, when the scan began

	futile          int // reads that have found nothing, and have not paid for a scan yet
	absent, present int // recent keys that were not cached, by whether they had an entry
}

const (
	bitsPerKey      = 64 // at least, of a new filter with room: the map may grow to eight times its size
	leastBitsPerKey = 8  // with fewer it is built anew; one in 30 is read
	uselessBits     = 2
	futileBatch     = 32
	rowsPerFutile   = 256 // a scan passes so many rows in the time of a few reads
	filterShare     = 2   // of the caches' memory, for all filters
)

func (f *filter) place(hash uint64) (word *uint64, mask uint64) {
	return &f.words[hash>>24&uint64(len(f.words)-1)], 1<<(hash&63) | 1<<(hash>>6&63) | 1<<(hash>>12&63) | 1<<(hash>>18&63)
}

func (f *filter) add(hash uint64) {
	if f.words == nil {
		return
	}
	if word, mask := f.place(hash); *word&mask != mask {
		*word |= mask
		f.keys++
	}
}

// lacks reports whether a key that is not cached is known to have no entry.
func (h *cache) lacks(q probe) bool {
	f := &h.filter
	if h.complete() {
		return true
	}
	if f.whole {
		if word, mask := f.place(q.hash); *word&mask != mask {
			f.absent++
			return true
		}
	}
	return false
}

// countRead notes the outcome of a read.
func (h *cache) countRead(found bool) {
	if h.misses++; found {
		h.filter.present++
	} else {
		h.filter.absent++
		h.filter.futile++
	}
}

// tendFilter begins a filter, or goes on with its scan, if enough reads were futile. All rows of
// evicted entries are committed. It overwrites d.key.
func (h *cache) tendFilter() {
	f, d := &h.filter, h.d
	if f.futile < futileBatch || !d.writable() {
		return
	}
	rows := f.futile * rowsPerFutile
	f.futile = 0
	crowded := f.whole && f.keys*leastBitsPerKey > 64*len(f.words) && f.keys >= 2*f.began
	if crowded || f.words == nil && 16*f.absent > f.present {
		h.beginFilter()
	}
	if f.words == nil || f.whole {
		return
	}
	f.whole, d.key = true, append(d.key[:0], f.from...)
	h.scanKeys(d.key, func(key []byte) bool {
		if rows--; rows < 0 {
			f.whole, f.from = false, append(f.from[:0], key...)
			return false
		}
		f.add(h.probeBare(key).hash)
		return true
	})
}

// beginFilter makes an empty filter. If all filters together are too large, it halves those with the
// most bits for a key.
func (h *cache) beginFilter() {
	h.setFilter(nil)
	room, want := max(64, int(h.d.settings.Cache/filterShare/8)), 1<<bits.Len(uint(h.m.len*bitsPerKey/64))
	if 64*room < h.m.len*uselessBits {
		return
	}
	for {
		all, richest, most := want, h, float64(want)/float64(h.m.len+1)
		for _, other := range h.d.caches {
			f := &other.filter
			all += len(f.words)
			if each := float64(len(f.words)) / float64(other.m.len+1); each > most || want == 1 && len(f.words) > 1 {
				richest, most = other, each
			}
		}
		switch {
		case all <= room || richest == h && want == 1:
			h.setFilter(make([]uint64, want))
			h.filter.began = h.m.len
			return
		case richest == h:
			want /= 2
		default:
			richest.halveFilter()
		}
	}
}

func (h *cache) setFilter(words []uint64) {
	f := &h.filter
	h.charge(8 * int64(len(words)-len(f.words)))
	*f = filter{words: words, absent: f.absent, present: f.present}
}

func (h *cache) halveFilter() {
	f := &h.filter
	if len(f.words) == 1 {
		h.setFilter(nil)
		return
	}
	half := make([]uint64, len(f.words)/2)
	for i := range half {
		half[i] = f.words[i] | f.words[len(half)+i]
	}
	f.words = half
	h.charge(-8 * int64(len(half)))
}

// ageFilter is called at each snapshot. It gives the memory of a filter back to the caches once
// nearly all reads find their entries.
func (h *cache) ageFilter() {
	f := &h.filter
	if f.present > 32*futileBatch && f.present > 64*f.absent {
		h.setFilter(nil)
	}
	f.absent, f.present = f.absent/2, f.present/2
}
