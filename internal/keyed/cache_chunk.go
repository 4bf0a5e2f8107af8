package keyed

import (
	queue "container/list"
	"unsafe"
)

// In a cache the mark of a cell is flags, a count of uses, and the weight of what its value refers to.
const (
	changedEven = 1 << iota // see diskStore.changed
	changedOdd
	isHeld    // the index has the cell
	isLive    // it is an entry; else it tells that its key has none
	isDirty   // the engine lacks its value. Invariant: so it is if it has changed since Freeze
	inLog     // the changelog or its base has its number
	inEngine  // the engine has its number
	unweighed // it is weighed when its pin ends
	isLent    // see Loans
	usedOnce
	usedTwice
	weightShift = iota

	changedAny = changedEven | changedOdd
	usedOften  = usedOnce | usedTwice

	// noEpoch is that of a cache's table. No mark equals it, so each At goes on to the cache.
	noEpoch = isLive
)

func (c *cell) has(flags uint32) bool { return c.mark&flags != 0 }

func (c *cell) countUse() {
	if c.mark&usedOften != usedOften {
		c.mark += usedOnce
	}
}

// A chunk is cells that came to a cache one after the other, and are evicted together. It stands
// for a page in the table's places. A cell is not used twice.
type chunk struct {
	cache   *cache
	id      uint32
	queued  *queue.Element
	numbers []uint64 // of the cells that are filled
	kinds   []uint32 // of cells that are stored as an older kind: its index plus one; nil if there is none
	changed [2]bitmap
	held    int
	bytes   int64 // without what values refer to
	aside   int64 // see Loans
}

const (
	chunkShare = 256          // a chunk takes about this part of the caches at most
	chunkCells = pageSize / 2 // evicting more would be a noticeable pause
	cellBooks  = 8 + 16 + 16  // bytes: its number, and its share of the index and of the newest entries
)

// A slot is a cell with its place in a chunk.
type slot struct {
	*cell
	of *chunk
	i  place
}

func (h *cache) slot(at place) slot { return slot{h.m.cell(at), h.chunks[at/pageSize], at % pageSize} }

func (k *chunk) slot(i place) slot { return slot{k.cache.m.cell(place(k.id)*pageSize + i), k, i} }

// slots yields those that are held.
func (k *chunk) slots(yield func(slot) bool) {
	for i := 0; i < len(k.numbers); i++ {
		if s := k.slot(place(i)); s.has(isHeld) && !yield(s) {
			return
		}
	}
}

func (k *chunk) changedAs(flag uint32) *bitmap { return &k.changed[flag>>1&1] }

func (s slot) place() place   { return place(s.of.id)*pageSize + s.i }
func (s slot) number() uint64 { return s.of.numbers[s.i] }

func (s slot) setChanged(flag uint32) {
	s.mark |= flag
	s.of.changedAs(flag).set(s.i)
}

func (s slot) clearChanged(flag uint32) {
	s.mark &^= flag
	s.of.changedAs(flag).clear(s.i)
}

// put returns the operation that brings the entry inLog or inEngine, and takes it for done.
func (s slot) put(where uint32) byte {
	had := s.has(where)
	if s.mark |= where; had || s.of.cache.m.unordered {
		return diskUpdate
	}
	return diskInsert
}

// kind returns the index of the kind that the entry counts for.
func (s slot) kind() int {
	if kinds := s.of.kinds; kinds != nil && kinds[s.i] != 0 {
		return int(kinds[s.i] - 1)
	}
	return s.of.cache.head.latest
}

func (s slot) setKind(kind int) {
	if kind == s.kind() {
		return
	}
	if s.of.kinds == nil {
		s.of.kinds = make([]uint32, cap(s.of.numbers))
	}
	s.of.kinds[s.i] = uint32(kind + 1)
}

// newSlot returns a cell with a key and a zero value. The index does not have it yet.
func (h *cache) newSlot(q probe) slot {
	k := h.last
	if k == nil || len(k.numbers) == cap(k.numbers) || len(k.numbers) > 1 && k.bytes > 2*h.d.settings.Cache/chunkShare {
		k = h.newChunk()
	}
	s := k.slot(place(len(k.numbers)))
	k.numbers = append(k.numbers, 0)
	k.held++
	if s.head, s.mark = q.head, isHeld; h.m.kind.text {
		h.m.own(s.cell, q.text)
		k.bytes += int64(len(q.text))
		h.charge(int64(len(q.text)))
	}
	return s
}

func (h *cache) newChunk() *chunk {
	m, each := h.m, int64(h.m.stride)+cellBooks
	cells := max(2, min(chunkCells, h.d.settings.Cache/chunkShare/each, max(64, h.bytes/each))) // a small map stays small
	if h.last != nil && h.last.held == 0 {
		h.free(h.last)
	}
	k := &chunk{cache: h, numbers: make([]uint64, 0, cells), bytes: cells*each + int64(unsafe.Sizeof(chunk{}))}
	if n := len(m.unused); n > 0 {
		k.id, m.unused = m.unused[n-1], m.unused[:n-1]
	} else {
		if k.id = uint32(len(h.chunks)); k.id > maxPages {
			panic("state: map " + m.name + " cannot cache more entries: give its disk less memory")
		}
		h.chunks, m.rows = append(h.chunks, nil), append(m.rows, nil)
	}
	h.chunks[k.id], m.rows[k.id], h.last = k, m.memory.make(int(cells)), k
	k.queued = h.d.chunks.PushBack(k)
	h.charge(k.bytes)
	return k
}

// free leaves a chunk to the collector.
func (h *cache) free(k *chunk) {
	h.d.chunks.Remove(k.queued)
	h.d.loans.setAside(k, 0)
	h.charge(-k.bytes)
	h.chunks[k.id], h.m.rows[k.id], h.m.unused = nil, nil, append(h.m.unused, k.id)
	*k = chunk{} // a snapshot or a base may still come to it
}

// vacate ends the use of a cell that the index does not have any more.
func (h *cache) vacate(s slot) {
	s.clearChanged(h.d.changed)
	s.mark = 0
	s.of.held--
	h.m.left++
}

func (h *cache) charge(bytes int64) {
	h.bytes += bytes
	h.d.used += bytes
}

func (d *diskStore) allChunks() []*chunk {
	all := make([]*chunk, 0, d.chunks.Len())
	for e := d.chunks.Front(); e != nil; e = e.Next() {
		all = append(all, e.Value.(*chunk))
	}
	return all
}
