package keyed

import (
	"slices"
	"unsafe"
)

// A sparePage is the memory of a page that has emptied, for a map whose entries come and go. Its values are zero.
type sparePage struct {
	row  unsafe.Pointer
	seqs []uint64
}

const mostSpare = 2

// lastPage returns the number of a page that has room for one more entry.
func (m *Map) lastPage() uint32 {
	n, room, full := len(m.order), 0, true
	if n > 0 {
		seqs := m.pages[m.order[n-1]].seqs
		room = cap(seqs)
		// To grow a page moves its entries.
		full = len(seqs) == pageSize || m.use.stable && len(seqs) == room && room > 0
	}
	if full {
		m.order = append(m.order, m.newPage())
		n++
	}
	id := m.order[n-1]
	if p, last := m.pages[id], len(m.spare)-1; p.seqs == nil && last >= 0 {
		m.rows[id], p.seqs = m.spare[last].row, m.spare[last].seqs
		m.spare = slices.Delete(m.spare, last, last+1)
	} else if len(p.seqs) == cap(p.seqs) {
		size := pageSize
		if n == 1 || m.use.stable { // a small map stays small
			size = min(pageSize, max(8, 2*room))
		}
		row := m.memory.make(size)
		m.memory.copyRow(row, m.rows[id], len(p.seqs))
		m.rows[id] = row
		m.left++
		p.seqs = append(make([]uint64, 0, size), p.seqs...)
	}
	return id
}

func (m *Map) newPage() uint32 {
	if n := len(m.unused); n > 0 {
		id := m.unused[n-1]
		m.unused = m.unused[:n-1]
		m.pages[id] = new(page)
		return id
	}
	if len(m.pages) > maxPages {
		panic("state: map " + m.name + " cannot hold more entries")
	}
	m.pages = append(m.pages, new(page))
	m.rows = append(m.rows, nil)
	return uint32(len(m.pages) - 1)
}

// tidy gives back the room of dead entries on the k-th page: it drops the page, or joins it with the next, when
// little of them is left. It returns how many entries it moved, and whether the k-th page is now another.
func (m *Map) tidy(k int) (moved int, again bool) {
	if id := m.order[k]; m.pages[id].graves {
		m.sweepGraves(id)
	}
	return m.shrink(k, pageSize*3/4)
}

// shrink is tidy without a look at each entry. It joins two pages that have at most so many.
func (m *Map) shrink(k, most int) (moved int, again bool) {
	if k >= len(m.order) {
		return 0, false
	}
	p := m.pages[m.order[k]]
	used, last := p.used(), k == len(m.order)-1
	switch {
	case used == 0 && last:
		*p = page{seqs: p.seqs[:0]} // its entries are zero but for heads and marks, which append sets
		m.moves++
		m.left++
		return 0, false
	case used == 0:
		if cap(p.seqs) == pageSize && len(m.spare) < mostSpare {
			m.spare = append(m.spare, sparePage{m.rows[m.order[k]], p.seqs[:0]})
		}
		m.drop(k)
		return 0, true
	case last:
		return 0, false
	}
	if used+m.pages[m.order[k+1]].used() > most {
		return 0, false
	}
	return m.join(k), true
}

func (m *Map) sweepGraves(id uint32) {
	p := m.pages[id]
	p.graves = false
	for i := range p.seqs {
		switch at := place(i); {
		case p.live.has(at):
		case p.free(at):
			m.cell(place(id)*pageSize + at).bury()
		default:
			p.graves = true
		}
	}
}

func (m *Map) drop(k int) {
	id := m.order[k]
	m.order = slices.Delete(m.order, k, k+1)
	m.rows[id], m.pages[id] = nil, nil
	m.unused = append(m.unused, id)
	m.moves++
	m.left++
}

// join moves what is live or needed on two neighbouring pages to a new one. Their keys go to a new part of the
// arena, so that the old parts can be collected. No snapshot is being encoded.
func (m *Map) join(k int) (moved int) {
	id := m.newPage()
	size := m.pages[m.order[k]].used() + m.pages[m.order[k+1]].used()
	p := m.pages[id]
	m.rows[id], p.seqs = m.memory.make(size), make([]uint64, 0, size)
	for _, from := range m.order[k : k+2] {
		old := m.pages[from]
		for i, seq := range old.seqs {
			at, to := place(i), place(len(p.seqs))
			if old.free(at) {
				continue
			}
			was, is := place(from)*pageSize+at, place(id)*pageSize+to
			c := m.cell(is)
			m.memory.copy(c, m.cell(was))
			m.own(c, c.key())
			if old.live.has(at) {
				if !m.index.omitted {
					m.index.move(m.probeOf(c).hash, was, is)
				}
				p.live.set(to)
				p.lives++
			} else {
				p.graves = true
			}
			if old.changed.has(at) {
				p.changed.set(to)
			}
			if old.frozen.has(at) {
				p.frozen.set(to)
			}
			p.seqs = append(p.seqs, seq)
		}
	}
	m.drop(k)
	m.drop(k)
	m.order = slices.Insert(m.order, k, id)
	return len(p.seqs)
}

func (m *Map) size() int {
	if m.disk != nil {
		return int(m.disk.bytes)
	}
	n := m.index.size() + len(m.order)*int(unsafe.Sizeof(page{})) + m.text
	for _, p := range m.pages {
		if p != nil {
			n += cap(p.seqs) * (int(m.stride) + 8)
		}
	}
	return n
}
