package keyed

import (
	"encoding/binary"
	"slices"
	"sort"
)

// An ordering finds the entries of a map on disk by their numbers.
//
// Invariant: each entry from floor on is cached, and in newest. Each one below it has its number in
// the engine. Only an undo uses a number again, so until then what was read of those can only list too many.
type ordering struct {
	floor  uint64
	newest []numberedPlace // ascending
	gone   int             // how many of them are deleted
	near   int             // the one that was found last

	ahead   numberRange // of which the next two have all entries, and maybe deleted ones
	numbers []uint64
	keys    KeyList

	// gaps are the longest ranges that are known to have no entry. Without them each From(0) on a
	// queue would pass all the tombstones again.
	gaps [4]numberRange
}

type numberedPlace struct {
	number uint64
	at     place // 0: it is deleted
}

// A numberRange leaves out its end.
type numberRange struct{ from, to uint64 }

func (r numberRange) has(n uint64) bool { return r.from <= n && n < r.to }

// search returns the index in newest of the first number that is n or more.
func (o *ordering) search(n uint64) int {
	if o.near < len(o.newest) {
		if i := uint64(o.near) + n - o.newest[o.near].number; i < uint64(len(o.newest)) && o.newest[i].number == n {
			o.near = int(i)
			return o.near
		}
	}
	o.near = sort.Search(len(o.newest), func(i int) bool { return o.newest[i].number >= n })
	return o.near
}

// unlist takes note that an entry is deleted.
func (o *ordering) unlist(number uint64) {
	if number < o.floor {
		return
	}
	o.newest[o.search(number)].at = 0
	if o.gone++; o.gone > 16+len(o.newest)/2 {
		o.newest, o.gone = slices.DeleteFunc(o.newest, func(p numberedPlace) bool { return p.at == 0 }), 0
	}
}

// raiseFloor gives the engine the numbers below one. It writes no value: a pinned one may be half made.
func (h *cache) raiseFloor(to uint64) {
	for ; len(h.newest) > 0 && h.newest[0].number < to; h.newest = h.newest[1:] {
		if p := h.newest[0]; p.at == 0 {
			h.gone--
		} else if c := h.m.cell(p.at); !c.has(inEngine) {
			h.listInEngine(c, p.number)
		}
	}
	h.floor = max(h.floor, to)
}

// listInEngine gives the engine the number of an entry.
func (h *cache) listInEngine(c *cell, number uint64) {
	if d := h.d; d.writable() {
		c.mark |= inEngine
		d.key = h.appendBare(d.key[:0], c.head, c.key())
		d.engine.Set(d.numberRow(h.head.id, number), d.key)
	}
}

// numbered returns the entry of a number. Its cell is nil if there is none.
func (h *cache) numbered(n uint64) slot { return h.first(n, min(n+1, h.m.nextSeq)) }

// from returns the first entry whose number is n or more.
func (h *cache) from(n uint64) slot {
	gap := numberRange{n, h.m.nextSeq}
	s := h.first(gap.from, gap.to)
	if s.cell != nil {
		gap.to = s.number()
	}
	if gap.from < gap.to {
		h.noteGap(gap)
	}
	return s
}

func (o *ordering) noteGap(gap numberRange) {
	least := &o.gaps[0]
	for i := range o.gaps {
		g := &o.gaps[i]
		if g.from <= gap.to && gap.from <= g.to {
			gap, *g = numberRange{min(g.from, gap.from), max(g.to, gap.to)}, numberRange{}
		}
		if g.to-g.from < least.to-least.from {
			least = g
		}
	}
	*least = gap
}

// first returns the first entry from n up to end.
func (h *cache) first(n, end uint64) slot {
	if h.m.unordered {
		panic("state: the entries of map " + h.m.name + " have no numbers")
	}
	for n < end && h.m.len > 0 {
		for _, g := range &h.gaps {
			if g.has(n) {
				n = g.to
			}
		}
		if n >= h.floor || n >= end {
			return h.firstNewest(n, end)
		}
		if !h.ahead.has(n) {
			h.readAhead(n, end)
		}
		i, _ := slices.BinarySearch(h.numbers, n)
		if i == len(h.numbers) {
			n = h.ahead.to
			continue
		}
		if n = h.numbers[i]; n >= end {
			break
		}
		if s := h.find(h.probeBare(h.keys.All[i])); s.cell != nil && s.number() == n {
			return s
		}
		n++
	}
	return slot{}
}

func (h *cache) firstNewest(n, end uint64) slot {
	for _, p := range h.newest[h.search(n):] {
		if p.number >= end {
			break
		}
		if p.at != 0 {
			s := h.slot(p.at)
			h.pinRead(s.cell)
			return s
		}
	}
	return slot{}
}

// readAhead stops at so many keys, or bytes of them.
const (
	aheadKeys  = 512
	aheadBytes = 32 << 10
)

// readAhead reads the first number from n up to end. While the calls follow each other it reads ever
// more numbers, and fetches their entries.
func (h *cache) readAhead(n, end uint64) {
	d, count := h.d, 1
	if n == h.ahead.to {
		count = min(aheadKeys, 2*len(h.numbers)+1)
	}
	// The bound keeps the engine from looking for a row beyond any number of tombstones.
	to := min(h.floor, max(end, n+uint64(count)))
	for _, g := range &h.gaps {
		if g.from > n {
			to = min(to, g.from)
		}
	}
	h.ahead, h.numbers = numberRange{}, h.numbers[:0]
	if h.keys.Reset(); d.writable() {
		d.key = appendRowOf(d.key[:0], h.head.id, numberRows, to)
		d.engine.Scan(d.numberRow(h.head.id, n), d.key, func(row, key []byte) bool {
			h.numbers = append(h.numbers, binary.BigEndian.Uint64(row[len(row)-8:]))
			h.keys.Add(key)
			return len(h.numbers) < count && len(h.keys.text) < aheadBytes
		})
	}
	d.check()
	if len(h.numbers) == count || len(h.keys.text) >= aheadBytes {
		to = h.numbers[len(h.numbers)-1] + 1
	}
	if h.ahead = (numberRange{n, to}); count > 1 && !h.complete() {
		for _, key := range h.keys.All {
			h.want(h.probeBare(key))
		}
		h.fetch()
	}
}

// forgetFrom lets the numbers from one on be used again. No entry has any of them.
func (h *cache) forgetFrom(number uint64) {
	for n := len(h.newest); n > 0 && h.newest[n-1].number >= number; n-- {
		if h.newest[n-1].at == 0 {
			h.gone--
		}
		h.newest = h.newest[:n-1]
	}
	h.floor = min(h.floor, h.m.floorAt(number))
	h.ahead, h.gaps = numberRange{}, [len(h.gaps)]numberRange{}
}

// revive makes an entry under the number that it had before it was deleted.
func (h *cache) revive(q probe, number uint64) {
	m, d := h.m, h.d
	m.Entry(q)
	m.nextSeq--
	h.forgetFrom(m.nextSeq)
	at, c := m.find(q)
	h.chunks[at/pageSize].numbers[at%pageSize] = number
	switch i := h.search(number); {
	case m.unordered:
	case number < h.floor:
		h.listInEngine(c, number)
		d.commit()
		d.check()
	case i < len(h.newest) && h.newest[i].number == number:
		h.newest[i].at = at
		h.gone--
	default:
		h.newest = slices.Insert(h.newest, i, numberedPlace{number, at})
	}
}
