package keyed

import (
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/codec"
)

// A Journal undoes the changes that one call has made to the maps of a store. A replay does not repeat a call that was
// given up, so the maps must then be exactly as before: their values, their order, and the next number of each.
type Journal struct {
	store     *Store
	recording bool
	changes   []change
	text      []byte // their text keys
}

// A mapJournal is the part of a Journal for one map. While it records, the map calls entry and delete in place of its
// own methods.
type mapJournal struct {
	*Journal
	clone  func(unsafe.Pointer) // nil if an assignment copies a value
	spare  []unsafe.Pointer     // memory for values
	within bool                 // entry or delete is calling the map
}

// records reports whether an operation on the map must go through the journal, which may be nil.
func (j *mapJournal) records() bool { return j != nil && j.recording && !j.within }

// A change is what is needed to undo one operation on an entry.
type change struct {
	m          *Map
	hash, head uint64
	from, to   int            // where the text of its key is
	value      unsafe.Pointer // as it was; nil if the call has made the entry

	// Of an entry that was deleted.
	deleted bool
	number  uint64
	at      place
}

const (
	lookBack  = 8  // changes among which a key is looked for, so that a value is not copied for each access
	spareUndo = 64 // values for which a map keeps memory
)

// Journal returns that of the store. The maps pay for it from the first call on.
func (s *Store) Journal() *Journal {
	if s.of != nil {
		s = s.of
	}
	if s.journal == nil {
		s.journal = &Journal{store: s}
		for _, m := range s.tables {
			s.journal.attach(m)
		}
	}
	return s.journal
}

func (j *Journal) attach(m *Map) {
	if !m.use.derived {
		m.use.journal = &mapJournal{Journal: j, clone: codec.StateCloner(m.memory.value)}
	}
}

// Derived declares that the map is an index of others. No journal undoes its changes: its owner does, by OnUndo.
func (m *Map) Derived() { m.use.derived, m.use.journal = true, nil }

// OnUndo has f called for each entry that an undo has restored, and for each that it is about to remove.
func (m *Map) OnUndo(f func(r Row, gone bool)) { m.use.undone = f }

// Begin begins a call. Commit or Undo ends it.
func (j *Journal) Begin() { j.recording = true }

// Commit keeps the changes of the call.
func (j *Journal) Commit() {
	for _, c := range j.changes {
		if own := c.m.use.journal; c.value != nil && len(own.spare) < spareUndo {
			c.m.memory.zero(c.value)
			own.spare = append(own.spare, c.value)
		}
	}
	clear(j.changes)
	j.recording, j.changes, j.text = false, j.changes[:0], j.text[:0]
}

// Undo takes the changes of the call back.
func (j *Journal) Undo() {
	j.recording = false
	for _, c := range slices.Backward(j.changes) {
		c.m.undo(&c, j.probeOf(&c))
	}
	for _, m := range j.store.tables {
		if m.tracker != nil && len(j.changes) > 0 {
			m.tracker.load() // it has a copy of its ledger
		}
	}
	j.Commit()
}

func (j *Journal) probeOf(c *change) probe {
	text := j.text[c.from:c.to]
	return probe{c.hash, c.head, unsafe.String(unsafe.SliceData(text), len(text))}
}

func (j *Journal) add(c change, q probe) {
	c.hash, c.head, c.from = q.hash, q.head, len(j.text)
	j.text = append(j.text, q.text...)
	c.to = len(j.text)
	j.changes = append(j.changes, c)
}

func (j *mapJournal) entry(m *Map, q probe) unsafe.Pointer {
	entries := m.len
	j.within = true
	v := m.Entry(q)
	j.within = false
	if m.len > entries {
		j.add(change{m: m}, q)
	} else {
		j.save(m, q, v)
	}
	return v
}

// save keeps a copy of a value that the call may change.
func (j *mapJournal) save(m *Map, q probe, v unsafe.Pointer) {
	for i := max(0, len(j.changes)-lookBack); i < len(j.changes); i++ {
		if c := &j.changes[i]; c.m == m && j.probeOf(c) == q {
			return
		}
	}
	own := j.copyOf(m, v)
	if j.clone != nil {
		j.clone(own)
	}
	j.add(change{m: m, value: own}, q)
}

func (j *mapJournal) copyOf(m *Map, v unsafe.Pointer) (own unsafe.Pointer) {
	if n := len(j.spare); n > 0 {
		own, j.spare = j.spare[n-1], j.spare[:n-1]
	} else {
		own = reflect.New(m.memory.value).UnsafePointer()
	}
	m.memory.set(own, v)
	return own
}

// delete needs no deep copy: if the call has had the value, an earlier change holds one.
func (j *mapJournal) delete(m *Map, q probe) bool {
	if r := m.rowOf(q); r.Value != nil {
		at, _ := m.find(q)
		j.add(change{m: m, value: j.copyOf(m, r.Value), deleted: true, number: r.Number, at: at}, q)
	}
	j.within = true
	deleted := m.Delete(q)
	j.within = false
	return deleted
}

// undo takes one change back. All later ones are undone already.
func (m *Map) undo(c *change, q probe) {
	tracker := m.tracker
	m.tracker = nil // the maps of its records have changes of their own
	defer func() { m.tracker = tracker }()
	if c.value == nil {
		m.tellUndone(q, true)
		m.unmake(q)
		return
	}
	if c.deleted {
		m.revive(c, q)
	}
	m.memory.set(m.Entry(q), c.value)
	m.tellUndone(q, false)
}

func (m *Map) tellUndone(q probe, gone bool) {
	if m.use.undone != nil {
		m.use.undone(m.rowOf(q), gone)
	}
}

// unmake deletes the newest entry, and frees its number.
func (m *Map) unmake(q probe) {
	m.Delete(q)
	m.nextSeq--
	if m.disk != nil {
		m.disk.forgetFrom(m.nextSeq)
		return
	}
	if last := len(m.order) - 1; len(m.pages[m.order[last]].seqs) == 0 { // only the last page may be empty
		m.drop(last)
	}
	p := m.pages[m.order[len(m.order)-1]]
	p.seqs = p.seqs[:len(p.seqs)-1]
	m.left++
}

// revive brings a deleted entry back under its number, with a zero value. In memory its cell is still there.
func (m *Map) revive(c *change, q probe) {
	if m.disk != nil {
		m.disk.revive(q, c.number)
	} else {
		p, i, cell := m.pages[c.at/pageSize], c.at%pageSize, m.cell(c.at)
		if m.kind.text {
			m.own(cell, q.text)
		}
		if !m.index.omitted {
			m.index.insert(slotOf(q.hash, c.at))
		}
		p.live.set(i)
		p.changed.set(i)
		p.lives++
		m.len++
		m.text += len(q.text)
	}
	m.reinstate(c.number)
}
