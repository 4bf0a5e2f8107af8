package keyed

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/stored"
)

// appendKey appends the key of an entry's 'k' row.
func (h *cache) appendKey(dst []byte, head uint64, text string) []byte {
	return h.appendBare(appendRows(dst, h.head.id, keyRows), head, text)
}

// appendBare appends a key as rows have it, and probeBare reads it.
func (h *cache) appendBare(dst []byte, head uint64, text string) []byte {
	if h.m.kind.text {
		return append(dst, text...)
	}
	return binary.BigEndian.AppendUint64(dst, head)
}

func (h *cache) probeBare(key []byte) probe {
	if h.m.kind.text {
		return probeText(&h.m.kind, unsafe.String(unsafe.SliceData(key), len(key)))
	}
	n := binary.BigEndian.Uint64(key)
	return probe{hash: hashNumber(&h.m.kind, n), head: n}
}

// read gives a cell to a key that has none, with its entry if the engine has one.
func (h *cache) read(q probe) slot {
	var row []byte
	var found bool
	d := h.d
	if h.tendFilter(); d.writable() {
		d.key = h.appendKey(d.key[:0], q.head, q.text)
		row, found = d.engine.Get(d.key)
	}
	d.check()
	h.countRead(found)
	return h.admit(q, row, found)
}

// admit gives a cell to a key that has none, with its row if that was found.
func (h *cache) admit(q probe, row []byte, found bool) slot {
	s := h.newSlot(q)
	if h.d.credit.admitted++; found {
		if h.decode(s, row); h.d.Err() != nil {
			h.vacate(s)
			h.d.check()
		}
	}
	h.m.index.insert(slotOf(q.hash, s.place()))
	return s
}

func (h *cache) decode(s slot, row []byte) {
	r := stored.Reader{B: row}
	number, kind := r.Uvarint(), r.Uvarint()
	err := errValue
	if !r.Bad && kind < uint64(len(h.readers)) && h.readers[kind].read != nil {
		err = h.m.readValue(&h.readers[kind], r.B, s.value())
	}
	if err != nil {
		h.d.fail(fmt.Errorf("read map %q: %w", h.m.name, h.m.wrongRecord(err, "entry", number)))
		return
	}
	s.of.numbers[s.i] = number
	s.setKind(int(kind))
	s.mark |= isLive | inLog | inEngine
	h.lives++
	h.weigh(s.cell)
}

// A KeyList holds copies of keys, in memory that is used again.
type KeyList struct {
	All  [][]byte
	text []byte // if it moves, the keys before keep the old array
}

// Add adds a copy of a key.
func (l *KeyList) Add(key []byte) { l.add(append(l.text, key...)) }

// add takes l.text with a key appended.
func (l *KeyList) add(text []byte) { l.text, l.All = text, append(l.All, text[len(l.text):]) }

// Reset empties the list.
func (l *KeyList) Reset() { l.text, l.All = l.text[:0], l.All[:0] }

// want names a key for the next fetch.
func (h *cache) want(q probe) {
	if _, c := h.m.find(q); c == nil && !h.lacks(q) {
		h.wanted.add(h.appendKey(h.wanted.text, q.head, q.text))
	}
}

// fetch reads the wanted.All. It leaves out those that would only evict the first ones.
func (h *cache) fetch() {
	keys, d := h.wanted.All, h.d
	if h.wanted.Reset(); len(keys) == 0 || h.complete() || !d.writable() {
		return
	}
	h.tendFilter()
	slices.SortFunc(keys, bytes.Compare)
	d.key = appendRows(d.key[:0], h.head.id, keyRows)
	room, prefix := d.settings.Cache/4, len(d.key)
	d.engine.GetAll(slices.CompactFunc(keys, bytes.Equal), int(min(room, mostFetched)), func(key, row []byte, found bool) bool {
		h.countRead(found)
		d.makeRoom()
		room -= h.admit(h.probeBare(key[prefix:]), row, found).weight() + int64(h.m.stride) + cellBooks + int64(len(key))
		return room >= 0
	})
	d.check()
}

// mostFetched bounds the bytes of the rows that one fetch holds beside the cache.
const mostFetched = 4 << 20

// fetchGroup fetches those of the n keys of a group that were not found.
func (h *cache) fetchGroup(g *Group, n int) {
	for i, c := range g.cells[:n] {
		if c == nil {
			h.want(h.m.probeIn(g, i))
		}
	}
	h.fetch()
}

// mayMiss reports whether a search may have to read from disk.
func (m *Map) mayMiss() bool { return m.disk != nil && !m.disk.complete() }

// OnDisk reports whether the entries are on disk, with a cache in memory. It never changes.
func (m *Map) OnDisk() bool { return m.disk != nil }

// Misses returns a number that goes up with each key that is looked for on the disk.
func (m *Map) Misses() uint64 {
	if m.disk == nil {
		return 0
	}
	return m.disk.misses
}

// Fetch is a hint: it brings the entries of many keys to that cache, or in memory to the processor's,
// faster than one by one. Keys may repeat, or have no entry.
func (m *Map) Fetch(keys [][]byte) {
	if m.mayMiss() {
		m.WantText("Fetch", "FetchIDs")
		for _, key := range keys {
			m.disk.want(m.disk.probeBare(key))
		}
		m.disk.fetch()
	} else if m.disk == nil && m.kind.text {
		m.preload(keys)
	}
}

// FetchIDs is Fetch for integer keys.
func (m *Map) FetchIDs(ids []uint64) {
	if m.mayMiss() {
		for _, id := range ids {
			m.disk.want(probe{hash: hashNumber(&m.kind, id), head: id})
		}
		m.disk.fetch()
	}
}
