package keyed

import "math"

// Unordered declares, right after Open, that a map on disk needs no order of insertion. Its entries
// then have one row each, and no numbers: only Keys lists them. It must be declared in every run.
func (m *Map) Unordered() {
	m.unordered = true
	m.disk.floor = m.floorAt(0)
}

// floorAt returns the floor of an empty cache. No entry of an unordered map is ever listed above it.
func (m *Map) floorAt(next uint64) uint64 {
	if m.unordered {
		return math.MaxUint64
	}
	return next
}

// Keys yields the text keys of a map on disk from one on, in the order of their bytes. A key is
// valid during the call of yield, which must not use the store.
func (m *Map) Keys(from []byte, yield func(key []byte) bool) {
	h, d := m.disk, m.disk.d
	if m.len == 0 {
		return
	}
	for _, k := range h.chunks {
		if k != nil && h.unwritten {
			d.sweep(k)
		}
	}
	if h.unwritten = false; d.writable() {
		d.commit()
		h.scanKeys(from, yield)
	}
	d.check()
}

// scanKeys yields the keys of the committed rows from one on, as appendBare writes them.
func (h *cache) scanKeys(from []byte, yield func(key []byte) bool) {
	first := appendRows(nil, h.head.id, keyRows)
	prefix := len(first)
	h.d.engine.Scan(append(first, from...), appendRows(nil, h.head.id, keyRows+1), func(row, _ []byte) bool { return yield(row[prefix:]) })
	h.d.check()
}
