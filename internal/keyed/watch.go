package keyed

import "slices"

// A Watch copies a map in rounds, and the map may change at any time between its calls.
type Watch interface {
	// Pending returns how many entries have changed since they were yielded, or were never yielded.
	Pending() int
	// Begin begins a round.
	Begin()
	// Round yields the entries that have changed, each once at most, and then the new ones that were there at Begin, in
	// their order. It stops when yield returns false, and goes on at the next call. It reports whether the round is
	// over. Yield must not change the map.
	Round(yield func(r Row, again bool) bool) (over bool)
	Close()
}

// Revise has all watches take an entry for changed.
func (m *Map) Revise(number uint64) {
	if m.disk != nil {
		m.disk.revise(number)
		return
	}
	if m.watches == nil {
		return
	}
	if c := m.numbered(number); c != nil {
		at, _ := m.find(m.probeOf(c))
		m.outdate(m.pages[at/pageSize], at%pageSize)
	}
}

// Watch begins a watch. Gone is called when an entry that it has yielded is about to be deleted.
func (m *Map) Watch(gone func(Row)) Watch {
	if m.disk != nil {
		return m.disk.watch(gone)
	}
	w := &watch{m: m, gone: gone, lane: slices.Index(m.watches, nil)}
	if w.lane < 0 {
		w.lane, m.watches = len(m.watches), append(m.watches, nil)
	}
	m.watches[w.lane] = w
	return w
}

// A watch is that of a map in memory. It clears the mark of each entry that it yields, so that the next change goes through
// touch, as the first one after a snapshot does. So a search has no further test for it.
//
// It holds entry numbers and no places, since entries move between its calls.
type watch struct {
	m    *Map
	lane int // its place in Map.watches, and that of its bitmap in page.stale
	gone func(Row)

	next   uint64 // the entries below it have been yielded
	copied int    // how many of those are live
	stale  int    // how many of these have changed since

	sweep, swept uint64 // the round has still to look for changes from the one number to the other
	end          uint64 // and for new entries from next to this
}

func (w *watch) Pending() int { return w.stale + w.m.len - w.copied }

func (w *watch) Begin() { w.sweep, w.swept, w.end = 0, w.next, w.m.nextSeq }

func (w *watch) Round(yield func(Row, bool) bool) bool {
	return w.changes(yield) && w.additions(yield)
}

func (w *watch) changes(yield func(Row, bool) bool) bool {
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

func (w *watch) additions(yield func(Row, bool) bool) bool {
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
func (m *Map) outdate(p *page, i place) {
	for _, w := range m.watches {
		if w != nil && p.seqs[i] < w.next && !p.stale[w.lane].has(i) {
			p.stale[w.lane].set(i)
			w.stale++
		}
	}
}

// withdraw tells the watches that an entry is deleted.
func (m *Map) withdraw(at place, c *cell) {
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
