package keyed

import (
	"encoding/binary"
	"unsafe"
)

// A cache is a map on disk. It uses the index and the cells of the map's table, so that a search
// which hits is that of a map in memory. The table has no pages.
type cache struct {
	d *diskStore
	m *Map

	pins

	head    mapHead
	readers []valueKind // beside head.kinds
	chunks  []*chunk    // beside table.rows
	last    *chunk      // the one that is being filled
	lives   int         // how many entries it has
	bytes   int64
	misses  uint64

	ordering
	wanted    KeyList // see want
	filter    filter
	unwritten bool // an entry may have changed since Keys wrote all to the engine
}

// complete reports whether all entries are cached, so that a miss needs no read.
func (h *cache) complete() bool { return h.lives == h.m.len }

// empty forgets what is cached.
func (h *cache) empty() {
	for _, k := range h.chunks {
		if k != nil {
			h.free(k)
		}
	}
	h.m.closeWatches()
	h.charge(-h.bytes)
	m := h.m
	*h = cache{d: h.d, m: m, head: h.head, misses: h.misses, readers: h.readers, chunks: make([]*chunk, 1), ordering: ordering{floor: m.floorAt(m.nextSeq)}}
	h.limitPins()
	m.index, m.rows, m.unused, m.epoch = newIndex(0), make([]unsafe.Pointer, 1), nil, noEpoch
	m.left++
}

// find returns the entry of a key, which it reads if need be. Its cell is nil if there is none.
func (h *cache) find(q probe) (s slot) {
	switch at, c := h.m.find(q); {
	case c != nil:
		s = slot{c, h.chunks[at/pageSize], at % pageSize}
	case h.lacks(q):
		return slot{}
	default:
		h.d.makeRoom()
		s = h.read(q)
	}
	if s.countUse(); !s.has(isLive) {
		return slot{}
	}
	h.pinRead(s.cell)
	return s
}

func (s slot) asRow() Row {
	if s.cell == nil {
		return Row{}
	}
	return s.row(s.number())
}

// miss is At for a key that is not in the index.
func (h *cache) miss(q probe) unsafe.Pointer {
	lacks, s := h.lacks(q), slot{}
	if h.d.makeRoom(); lacks {
		s = h.admit(q, nil, false)
	} else {
		s = h.read(q)
	}
	h.touch(s.place(), s.cell)
	return s.value()
}

// touch is At for a key that is.
func (h *cache) touch(at place, c *cell) {
	if h.unwritten = true; !h.noted(c) {
		h.change(slot{c, h.chunks[at/pageSize], at % pageSize})
	}
	if h.m.use.stable {
		h.d.loans.lend(h.slot(at))
	}
	h.pinWritten(c)
}

// noted reports whether all who must know of a change of the cell do so already.
func (h *cache) noted(c *cell) bool { return c.has(h.d.changed) && len(h.m.watches) == 0 }

// change marks an entry changed, or makes one.
func (h *cache) change(s slot) {
	m, head := h.m, &h.head
	if s.has(isLive) {
		h.d.thaw(s)
		h.makeLatest(s)
		if len(m.watches) > 0 {
			m.outdate(s.number())
		}
	} else {
		if !m.unordered {
			s.of.numbers[s.i] = m.nextSeq
			h.newest = append(h.newest, numberedPlace{m.nextSeq, s.place()})
		}
		m.nextSeq++
		m.len++
		h.lives++
		head.kinds[head.latest].rows++
	}
	s.mark |= isLive | isDirty | unweighed
	s.setChanged(h.d.changed)
	m.dirty = true
}

// makeLatest counts an entry for the kind that is written.
func (h *cache) makeLatest(s slot) {
	if s.of.kinds != nil {
		h.head.kinds[s.kind()].rows--
		h.head.kinds[h.head.latest].rows++
		s.of.kinds[s.i] = 0
	}
}

func (h *cache) delete(q probe) bool {
	s := h.find(q)
	if s.cell == nil {
		return false
	}
	d, m, number := h.d, h.m, s.number()
	if len(h.m.watches) > 0 {
		h.pinWritten(s.cell) // their functions may read any map
		m.withdraw(s.asRow())
	}
	if d.thaw(s); s.has(inLog | inEngine) {
		d.key, d.row = h.appendKey(d.key[:0], q.head, q.text), binary.AppendUvarint(d.row[:0], number)
		if s.has(inEngine) {
			d.write(diskDelete, d.key, d.row)
		}
		d.record(diskDelete, d.key, d.row)
	}
	h.makeLatest(s)
	h.head.kinds[h.head.latest].rows--
	h.unlist(number)
	h.lives--
	m.len, m.dirty = m.len-1, true
	m.memory.zero(s.value())
	h.charge(-s.weight())
	s.clearChanged(d.changed)
	// The cell hides the engine's row until the next commit. A complete cache reads no row before
	// an eviction, which commits.
	if s.mark = isHeld; h.complete() {
		m.index.remove(q.hash, s.place())
		if h.vacate(s); s.of.held == 0 && s.of != h.last {
			h.free(s.of)
		}
	}
	return true
}

// clear deletes all entries, and numbers the next one 0.
func (h *cache) clear() {
	d, id := h.d, binary.AppendUvarint(nil, h.head.id)
	if h.m.nextSeq > 0 {
		d.endEncoding()
		if d.record(diskClear, id, nil); d.engine != nil {
			d.write(diskClear, id, nil)
		}
	}
	for i := range h.head.kinds {
		h.head.kinds[i].rows = 0
	}
	h.m.len, h.m.nextSeq = 0, 0
	h.empty()
}
