package keyed

import (
	"fmt"
	"unsafe"

	"github.com/askback/askback/internal/codec"
)

// Go does not report writes, so a map of user code assumes the worst:
//
//   - A value with slices, maps or pointers counts as changed when it is read.
//   - No entry in memory moves during a call, since the user may hold a pointer to any of them. On disk none
//     that the call has got is evicted; see Loans.

// A usage is how a map is used. Unlike its entries it outlives a restore.
type usage struct {
	lends   bool        // to read an entry marks it changed
	stable  bool        // a new entry moves no other
	tidied  bool        // neither does a deletion, since its task calls Store.Tidy
	journal *mapJournal // nil unless its changes can be undone
	derived bool        // see Derived

	undone func(r Row, gone bool) // see OnUndo; may be nil
}

// OfTask declares that a task has the store, and calls Tidy. AllOfUser tells that user code has all its maps, and not
// only those that it opens through ForUser.
func (s *Store) OfTask(allOfUser bool) { s.tidied, s.allOfUser = true, allOfUser }

// Entrust declares that user code has a map which the runtime has just opened in the store. It refuses a type of
// values that a restore would not bring back.
func (s *Store) Entrust(m *Map) error {
	if s.of != nil {
		s = s.of
	}
	if m.value.loss != nil && s.rules.RefusesRisks() {
		return fmt.Errorf("open map %q: %w: %w", m.name, ErrValue, m.value.loss)
	}
	m.use.lends, m.use.stable, m.use.tidied = codec.StateCloner(m.memory.value) != nil, true, s.tidied
	if m.disk != nil {
		m.disk.limitPins()
	}
	return nil
}

// lend prepares for a change of a value that is handed out for reading.
func (m *Map) lend(at place, c *cell) {
	if j := m.use.journal; j.records() {
		j.save(m, m.probeOf(c), c.value())
	}
	if c.mark != m.epoch {
		m.touch(at, c)
	}
}

// handOut returns the value of a cell for reading.
func (m *Map) handOut(c *cell) unsafe.Pointer {
	if m.use.lends {
		m.lend(m.find(m.probeOf(c)))
	}
	return c.value()
}

// show is handOut for a value that is valid only until the next call on the map.
func (m *Map) show(c *cell) unsafe.Pointer {
	if m.disk == nil {
		return m.handOut(c)
	}
	loans := &m.disk.d.loans
	before := loans.Len()
	v := m.handOut(c)
	loans.Return(before)
	return v
}

// Tidy gives back the memory of entries that user code has deleted. It is called between calls.
func (s *Store) Tidy() {
	for _, m := range s.tables {
		if len(m.untidy) == 0 {
			continue
		}
		for _, seq := range m.untidy {
			m.shrinkAround(seq)
		}
		m.untidy = m.untidy[:0]
	}
}

// emptying follows the deletion of an entry from a page that may have become sparse.
func (m *Map) emptying(p *page, seq uint64) {
	switch n := len(m.untidy); {
	case m.use.journal == nil && !m.use.tidied:
		m.shrinkAround(seq)
	case n == 0 || m.untidy[n-1] < p.seqs[0] || m.untidy[n-1] > p.seqs[len(p.seqs)-1]:
		m.untidy = append(m.untidy, seq)
	}
}

// shrinkAround shrinks the page of a number, and the one before it.
func (m *Map) shrinkAround(seq uint64) {
	if !m.snapshot.idle() {
		return
	}
	n := m.ordinal(seq)
	m.shrink(n, pageSize/4) // fuller pages may be in the midst of being emptied
	if n > 0 {
		m.shrink(n-1, pageSize/4)
	}
}
