package state

import (
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/stored/rows"
)

func init() {
	rows.Of = func(m any) rows.Map { return (*untypedMap)(m.(interface{ table() *table }).table()) }
}

func (m *Map[K, V]) table() *table { return &m.t }

// An untypedMap implements rows.Map.
type untypedMap table

func (u *untypedMap) Len() int { return u.len }

func (u *untypedMap) ByText(key []byte) rows.Row {
	return (*table)(u).rowOf(probeText(&u.kind, unsafe.String(unsafe.SliceData(key), len(key))))
}

func (u *untypedMap) ByID(id uint64) rows.Row {
	return (*table)(u).rowOf(probe{hash: hashNumber(&u.kind, id), head: id})
}

func (u *untypedMap) From(n uint64) rows.Row {
	if u.disk != nil {
		return u.disk.from(n).asRow()
	}
	m := (*table)(u)
	if c := m.numbered(n); c != nil {
		return c.row(n)
	}
	for k, i := m.atOrAfter(n); k < len(m.order); k, i = k+1, 0 {
		id := m.order[k]
		if i = m.pages[id].live.next(i); i < pageSize {
			return m.cell(place(id)*pageSize + i).row(m.pages[id].seqs[i])
		}
	}
	return rows.Row{}
}

func (u *untypedMap) Revise(number uint64) {
	if u.disk != nil {
		u.disk.revise(number)
		return
	}
	m := (*table)(u)
	if m.watches == nil {
		return
	}
	if c := m.numbered(number); c != nil {
		at, _ := m.find(m.probeOf(c))
		m.outdate(m.pages[at/pageSize], at%pageSize)
	}
}

func (u *untypedMap) Watch(gone func(rows.Row)) rows.Watch {
	if u.disk != nil {
		return u.disk.watch(gone)
	}
	w := &watch{m: (*table)(u), gone: gone, lane: slices.Index(u.watches, nil)}
	if w.lane < 0 {
		w.lane, u.watches = len(u.watches), append(u.watches, nil)
	}
	u.watches[w.lane] = w
	return w
}

func (m *table) rowOf(q probe) rows.Row {
	if m.disk != nil {
		return m.disk.find(q).asRow()
	}
	if at, c := m.find(q); c != nil {
		return c.row(m.pages[at/pageSize].seqs[at%pageSize])
	}
	return rows.Row{}
}

func (c *cell) row(seq uint64) rows.Row {
	return rows.Row{Number: seq, Text: c.key(), ID: c.head, Value: c.value()}
}

// atOrAfter is after for the entries from a number on.
func (m *table) atOrAfter(seq uint64) (int, place) {
	if seq == 0 {
		return 0, 0
	}
	return m.after(seq - 1)
}

// A watch implements rows.Watch. It clears the mark of each entry that it yields, so that the next change goes through
// touch, as the first one after a snapshot does. So a search has no further test for it.
//
// It holds entry numbers and no places, since entries move between its calls.
type watch struct {
	m    *table
	lane int // its place in table.watches, and that of its bitmap in page.stale
	gone func(rows.Row)

	next   uint64 // the entries below it have been yielded
	copied int    // how many of those are live
	stale  int    // how many of these have changed since

	sweep, swept uint64 // the round has still to look for changes from the one number to the other
	end          uint64 // and for new entries from next to this
}

func (w *watch) Pending() int { return w.stale + w.m.len - w.copied }

func (w *watch) Begin() { w.sweep, w.swept, w.end = 0, w.next, w.m.nextSeq }

func (w *watch) Round(yield func(rows.Row, bool) bool) bool {
	return w.changes(yield) && w.additions(yield)
}

func (w *watch) changes(yield func(rows.Row, bool) bool) bool {
	m := w.m
	for k, i := m.atOrAfter(w.sweep); k < len(m.order) && w.sweep < w.swept && w.stale > 0; k, i = k+1, 0 {
		id := m.order[k]
		p := m.pages[id]
		if w.lane >= len(p.stale) {
			continue
		}
		for stale := &p.stale[w.lane]; ; i++ {
			if i = stale.next(i); i == pageSize {
				break
			}
			c := m.cell(place(id)*pageSize + i)
			stale.clear(i)
			c.mark, w.sweep, w.stale = 0, p.seqs[i]+1, w.stale-1
			if !yield(c.row(p.seqs[i]), true) {
				return false
			}
		}
	}
	w.sweep = w.swept
	return true
}

func (w *watch) additions(yield func(rows.Row, bool) bool) bool {
	m := w.m
	for k, i := m.atOrAfter(w.next); k < len(m.order) && w.next < w.end; k, i = k+1, 0 {
		id := m.order[k]
		p := m.pages[id]
		for w.lane >= len(p.stale) {
			p.stale = append(p.stale, bitmap{})
		}
		for i = p.live.next(i); i < pageSize; i = p.live.next(i + 1) {
			if p.seqs[i] >= w.end {
				w.next = w.end
				return true
			}
			c := m.cell(place(id)*pageSize + i)
			c.mark, w.next, w.copied = 0, p.seqs[i]+1, w.copied+1
			if !yield(c.row(p.seqs[i]), false) {
				return false
			}
		}
	}
	w.next = w.end
	return true
}

func (w *watch) Close() {
	m := w.m
	if w.lane >= len(m.watches) || m.watches[w.lane] != w {
		return
	}
	if m.watches[w.lane] = nil; !slices.ContainsFunc(m.watches, func(w *watch) bool { return w != nil }) {
		m.watches = nil
	}
	for _, id := range m.order {
		if p := m.pages[id]; m.watches == nil {
			p.stale = nil
		} else if w.lane < len(p.stale) {
			p.stale[w.lane] = bitmap{}
		}
	}
}

// outdate tells the watches that a live entry changes.
func (m *table) outdate(p *page, i place) {
	for _, w := range m.watches {
		if w != nil && p.seqs[i] < w.next && !p.stale[w.lane].has(i) {
			p.stale[w.lane].set(i)
			w.stale++
		}
	}
}

// withdraw tells the watches that an entry is deleted.
func (m *table) withdraw(at place, c *cell) {
	p, i := m.pages[at/pageSize], at%pageSize
	for _, w := range m.watches {
		if w == nil || p.seqs[i] >= w.next {
			continue
		}
		if w.copied--; p.stale[w.lane].has(i) {
			p.stale[w.lane].clear(i)
			w.stale--
		}
		w.gone(c.row(p.seqs[i]))
	}
}
