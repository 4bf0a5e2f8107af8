package keyed

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/tuple"
)

// Apply restores the next snapshot of a chain.
func (s *Store) Apply(data []byte) error {
	if s.phase != idle && s.phase != taken {
		return fmt.Errorf("apply snapshot: %w: abort it first", ErrBusy)
	}
	h, sections, err := parse(data)
	if err != nil {
		return fmt.Errorf("apply snapshot: %w: %w", ErrCorrupt, err)
	}
	at := s.newest()
	switch {
	case h.full && h.number > 0:
	case h.base == 0 || h.base != at.number || h.number <= h.base:
		return fmt.Errorf("apply snapshot: %w: number %d follows %d, but the store is at %d", ErrOrder, h.number, h.base, at.number)
	case s.Changed():
		return fmt.Errorf("apply snapshot: %w: the state has changed since number %d", ErrOrder, at.number)
	}
	s.phase, s.frozen = idle, nil
	if h.full {
		s.kept = nil
		for _, t := range s.tables {
			t.reset(s.epoch)
		}
	}
	s.number, s.stored = h.number, chain{}
	for i := range sections {
		if err := s.applySection(&sections[i]); err != nil {
			return fmt.Errorf("apply snapshot %d: map %q: %w", h.number, sections[i].name, err)
		}
	}
	s.stored = at.add(h, len(data))
	return nil
}

// opened returns the open map of a name, or nil.
func (s *Store) opened(name string) *Map {
	for _, t := range s.tables {
		if t.name == name {
			return t
		}
	}
	return nil
}

func (s *Store) applySection(sec *section) error {
	if t := s.opened(sec.name); t != nil {
		return t.load(sec)
	}
	k := *sec
	k.raw = slices.Clone(sec.raw)
	k.records = k.raw[len(k.raw)-len(sec.records):]
	s.kept = append(s.kept, k)
	return nil
}

// reset makes the map an empty one.
func (m *Map) reset(epoch uint32) {
	m.closeWatches()
	*m = Map{
		name: m.name, kind: m.kind, value: m.value, memory: m.memory, stride: m.memory.entry.Size(), moves: m.moves + 1, left: m.left + 1, epoch: epoch,
		homes: m.homes, tracker: m.tracker, use: m.use,
		index: newIndex(0), pages: make([]*page, 1), rows: make([]unsafe.Pointer, 1), // numbers begin at 1
	}
	m.index.omitted = m.kind.serial
}

// An insertion is the record of a new entry, found but not yet carried out.
type insertion struct {
	seq uint64
	at  int // where key and value begin, among the records
	end int
}

// load carries out the records of a section. Entries that changed while their snapshot was being encoded come
// before their turn, so new ones are put in order first. Loaded entries do not count as changed.
func (m *Map) load(s *section) error {
	if err := m.checkKeys(s); err != nil {
		return err
	}
	named, err := m.valuesNamed(s.value)
	if err != nil {
		return err
	}
	value := &named
	inserts := make([]insertion, 0, min(s.count, s.nextSeq-m.nextSeq, uint64(len(s.records)/4)))
	err = s.each(func(op byte, seq uint64, body []byte, end int) error {
		if op == opInsert {
			inserts = append(inserts, insertion{seq, end - len(body), end})
		} else if err := m.loadKnown(seq, body, op == opDelete, value); err != nil {
			return m.wrongRecord(err, "entry", seq)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := m.loadNew(inOrder(inserts, m.nextSeq, s.nextSeq), s.records, value); err != nil {
		return err
	}
	m.nextSeq = max(m.nextSeq, s.nextSeq)
	m.storedSeq, m.frozenSeq = m.nextSeq, m.nextSeq
	m.dirty = false
	return nil
}

func (m *Map) checkKeys(s *section) error {
	if s.key != m.kind.name {
		return fmt.Errorf("%w: its keys are %.40q, not %s: %s", ErrKind, s.key, m.kind.name, keepType)
	}
	return nil
}

// valuesNamed returns how the map reads values that were stored under a name.
func (m *Map) valuesNamed(name string) (valueKind, error) {
	if name == m.value.name {
		return m.value, nil
	}
	return m.value.olderNamed(name)
}

// inOrder returns insertions in the order of their numbers. Most are so already, and few numbers from the first to the
// last are missing, so that each can be put where it belongs.
func inOrder(list []insertion, from, to uint64) []insertion {
	before := func(a, b insertion) int { return cmp.Compare(a.seq, b.seq) }
	if slices.IsSortedFunc(list, before) {
		return list
	}
	out := make([]insertion, min(to-from, 4*uint64(len(list))))
	for _, in := range list {
		if i := in.seq - from; i < uint64(len(out)) && out[i].end == 0 {
			out[i] = in
			continue
		}
		slices.SortFunc(list, before)
		return list
	}
	return slices.DeleteFunc(out, func(in insertion) bool { return in.end == 0 })
}

var errNoEntry = errors.New("no entry has its number")

func (m *Map) loadKnown(seq uint64, body []byte, deleted bool, value *valueKind) error {
	c := m.numbered(seq)
	switch {
	case c == nil:
		return errNoEntry
	case !deleted:
		if !value.count || !m.value.count { // else the value is overwritten whole
			m.memory.zero(c.value())
		}
		return m.readValue(value, body, c.value())
	case len(body) > 0:
		return errValue
	default:
		m.frozenSeq = 0 // no snapshot needs a record of the deletion
		m.Delete(m.probeOf(c))
	}
	return nil
}

// numbered returns the entry that has a number, or nil. It is fast for numbers that are near the one before.
func (m *Map) numbered(seq uint64) *cell {
	_, c := m.placeOf(seq)
	return c
}

func (m *Map) placeOf(seq uint64) (place, *cell) {
	has := func(k int) bool {
		if uint(k) >= uint(len(m.order)) {
			return false
		}
		seqs := m.pages[m.order[k]].seqs
		return len(seqs) > 0 && seqs[0] <= seq && seq <= seqs[len(seqs)-1]
	}
	switch {
	case has(m.near):
	case has(m.near + 1):
		m.near++
	case seq >= m.nextSeq:
		return 0, nil
	default:
		if m.near = len(m.order) - 1 - int(min((m.nextSeq-1-seq)/pageSize, maxPages)); has(m.near) { // if the later pages are whole
			break
		}
		if m.near--; has(m.near) {
			break
		}
		if m.near = m.ordinal(seq); !has(m.near) {
			return 0, nil
		}
	}
	id := m.order[m.near]
	p := m.pages[id]
	i := int(seq - p.seqs[0])
	if last := len(p.seqs) - 1; p.seqs[last]-p.seqs[0] != uint64(last) && (i > last || p.seqs[i] != seq) { // some have gone
		var ok bool
		if i, ok = slices.BinarySearch(p.seqs, seq); !ok {
			return 0, nil
		}
	}
	if !p.live.has(place(i)) {
		return 0, nil
	}
	at := place(id)*pageSize + place(i)
	return at, m.cell(at)
}

// loadNew inserts new entries, in the order of their numbers. They go to the index at the end, a segment at a time:
// one by one in their own order they would wait for memory at each.
func (m *Map) loadNew(inserts []insertion, records []byte, value *valueKind) error {
	if m.len == 0 {
		m.expect(len(inserts))
	}
	slots := make([]uint64, len(inserts))
	for i, in := range inserts {
		var err error
		if slots[i], err = m.loadEntry(in.seq, records[in.at:in.end], value); err != nil {
			return err
		}
	}
	return m.indexAll(slots)
}

// loadEntry appends a new entry, and returns its slot for the index.
func (m *Map) loadEntry(seq uint64, body []byte, value *valueKind) (slot uint64, err error) {
	q, body, err := m.kind.read(body)
	if err == nil && seq < m.nextSeq {
		err = errors.New("its number is taken")
	}
	if err != nil {
		return 0, m.wrongRecord(err, "entry", seq)
	}
	at, c := m.append(q, seq)
	if err := m.readValue(value, body, c.value()); err != nil {
		return 0, m.wrongRecord(err, "entry", seq)
	}
	return slotOf(q.hash, at), nil
}

func (m *Map) indexAll(slots []uint64) error {
	if m.index.omitted {
		if !slices.ContainsFunc(slots, m.outOfTurn) {
			return nil
		}
		slots = m.endSerial()
	}
	if len(slots) > len(m.index.dir) {
		slots = m.index.grouped(slots)
	}
	for _, slot := range slots {
		if m.index.tagged(slot) != 0 { // seldom true of different keys
			if _, old := m.find(m.probeOf(m.cell(place(slot)))); old != nil {
				return fmt.Errorf("%w: a key is there twice", ErrCorrupt)
			}
		}
		m.index.insert(slot)
	}
	return nil
}

// ReadValue reads a value that a map of some ValueKind has written into the zero value at v.
func (m *Map) ReadValue(kind string, src []byte, v unsafe.Pointer) error {
	value, err := m.valuesNamed(kind)
	if err != nil {
		return err
	}
	return m.readValue(&value, src, v)
}

func (m *Map) readValue(value *valueKind, src []byte, v unsafe.Pointer) error {
	switch {
	case value.count:
		n, width := varint(src)
		if width <= 0 || width != len(src) {
			return errValue
		}
		*(*int64)(v) = n
		return nil
	case value.foreign:
		return m.readForeign(value, src, v)
	}
	return value.read(src, v)
}

func (m *Map) readForeign(value *valueKind, src []byte, v unsafe.Pointer) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v panicked at it: %v: %s", ErrKind, m.memory.value, r, keepType)
		}
	}()
	return value.read(src, v)
}

// wrongRecord returns the error of a key or value: the snapshot is damaged, unless its type is known to be another.
func (m *Map) wrongRecord(err error, what string, n uint64) error {
	if errors.Is(err, ErrKind) {
		return fmt.Errorf("%s %d: %w", what, n, err)
	}
	if field, ok := errors.AsType[*tuple.FieldError](err); ok {
		remedy := keepType
		if field.Want == codec.KeysByValue {
			remedy = "go on with T in place of *T in the key, which reads what is stored"
		}
		return fmt.Errorf("%s %d: %w: %v%s: want %s, got %s: %s", what, n, ErrKind, m.memory.value, field.Field, field.Want, field.Got, remedy)
	}
	return fmt.Errorf("%w: %s %d: %w", ErrCorrupt, what, n, err)
}

func corrupt(record uint64, what string) error {
	return fmt.Errorf("%w: record %d: %s", ErrCorrupt, record, what)
}
