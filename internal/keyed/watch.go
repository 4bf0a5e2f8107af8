package keyed

import "slices"

// A Watch copies a map in rounds, and the map may change at any time between its calls. It holds
// entry numbers and no places, since entries move.
//
// In memory it clears the mark of each entry that it yields, so that the next change goes through
// touch, as the first one after a snapshot does. So a search has no further test for it. On disk it
// keeps about a bit for each entry that has changed, which the caches make room for.
type Watch struct {
	// Back, if not nil, takes back the last call of gone that it has not taken back yet: the deletion is undone.
	Back func()

	m    *Map
	gone func(Row)

	next   uint64    // the entries below it have been yielded
	copied int       // how many of those are live
	stale  numberSet // those of them that have changed since

	sweep, swept uint64 // the round has still to look for changes from the one number to the other
	end          uint64 // and for new entries from next to this
}

// Watch begins a watch. Gone is called when an entry that it has yielded is about to be deleted.
func (m *Map) Watch(gone func(Row)) *Watch {
	w := &Watch{m: m, gone: gone}
	m.watches = append(m.watches, w)
	return w
}

// Pending returns how many entries have changed since they were yielded, or were never yielded.
func (w *Watch) Pending() int { return w.stale.len + w.m.len - w.copied }

// Begin begins a round.
func (w *Watch) Begin() { w.sweep, w.swept, w.end = 0, w.next, w.m.nextSeq }

// Round yields the entries that have changed, each once at most, and then the new ones that were
// there at Begin, in their order. It stops when yield returns false, and goes on at the next call.
// It reports whether the round is over. Yield must not change the map.
func (w *Watch) Round(yield func(r Row, again bool) bool) (over bool) {
	for w.sweep < w.swept {
		n, ok := w.stale.from(w.sweep)
		if !ok {
			break
		}
		w.stale.remove(n)
		if w.sweep = n + 1; !yield(w.arm(n, w.m.cellOf(n)), true) {
			return false
		}
	}
	w.sweep = w.swept
	for n, c := range w.m.between(w.next, w.end) {
		if w.next, w.copied = n+1, w.copied+1; !yield(w.arm(n, c), false) {
			return false
		}
	}
	w.next = w.end
	return true
}

// arm returns the row of an entry, whose next change the watch will hear of.
func (w *Watch) arm(number uint64, c *cell) Row {
	if w.m.disk == nil {
		c.mark, w.m.unmarked = 0, w.m.epoch
		w.stale.reserve(number) // so that the change allocates nothing
	}
	return c.row(number)
}

// Close ends the watch. It may be repeated.
func (w *Watch) Close() {
	w.m.watches = slices.DeleteFunc(w.m.watches, func(other *Watch) bool { return other == w })
	if w.m.disk != nil {
		w.m.disk.charge(-w.stale.bytes)
	}
	w.stale = numberSet{}
}

func (m *Map) closeWatches() {
	for len(m.watches) > 0 {
		m.watches[0].Close()
	}
}

// Revise has all watches take an entry for changed.
func (m *Map) Revise(number uint64) {
	if len(m.watches) > 0 && m.cellOf(number) != nil {
		m.outdate(number)
	}
}

// outdate tells the watches that a live entry changes.
func (m *Map) outdate(number uint64) {
	for _, w := range m.watches {
		if before := w.stale.bytes; number < w.next {
			if w.stale.add(number); m.disk != nil {
				m.disk.charge(w.stale.bytes - before)
			}
		}
	}
}

// withdraw tells the watches that an entry is deleted.
func (m *Map) withdraw(r Row) {
	for _, w := range m.watches {
		if r.Number < w.next {
			w.copied--
			w.stale.remove(r.Number)
			w.gone(r)
		}
	}
}

// reinstate tells the watches that the last deletion is undone.
func (m *Map) reinstate(number uint64) {
	for _, w := range m.watches {
		if number >= w.next {
			continue
		}
		w.copied++
		if w.Back != nil {
			w.Back()
		}
	}
	m.outdate(number)
}
