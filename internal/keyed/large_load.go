package keyed

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/stored"
)

// loading is how far a map is restored.
type loading struct {
	opaque    *Map      // stands in for a map that is not open
	value     valueKind // of the last piece
	stored    string    // its name there
	unindexed []uint64  // slots of new entries; they go to the index together, a segment at a time
	entries   int       // how many the map had at its last snapshot, if counted
	counted   bool
}

// mostUnindexed bounds loading.unindexed.
const mostUnindexed = 1 << 20

func (l *large) Load(base []changelog.File, from changelog.Source) error {
	clear(l.books)
	l.s.kept, l.outdated = nil, false
	for _, t := range l.s.tables {
		t.reset(l.s.epoch)
	}
	return from.Each(base, func(data []byte) error {
		for r := (stored.Reader{B: data}); len(r.B) > 0; {
			if err := l.Apply(r.Text()); err != nil {
				return err
			}
		}
		return nil
	})
}

func (l *large) Apply(piece []byte) error {
	r := stored.Reader{B: piece}
	end, entries := r.Uvarint(), r.Uvarint()
	sec, ok := readSection(&r)
	if !ok || len(r.B) > 0 || end > uint64(lastOfSnapshot) || entries > maxPages*pageSize {
		return fmt.Errorf("%w: bad piece", ErrCorrupt)
	}
	b := l.book(sec.name)
	m, err := l.target(b, &sec)
	if err == nil {
		if m.nextSeq == 0 {
			m.expect(int(min(entries, sec.nextSeq)))
		}
		err = b.load(m, &sec)
	}
	if err != nil {
		return fmt.Errorf("restore map %q: %w", sec.name, err)
	}
	if pieceEnd(end) != notLast {
		m.nextSeq = max(m.nextSeq, sec.nextSeq)
		b.entries, b.counted = int(entries), pieceEnd(end) == lastOfSnapshot
	}
	return nil
}

// target returns the table that a section goes to, and notes how its values are read.
func (l *large) target(b *book, sec *section) (m *Map, err error) {
	if m = l.loaded(sec.name); m == nil {
		b.opaque = newOpaque(l.s, sec)
		m = b.opaque
	}
	if err := m.checkKeys(sec); err != nil {
		return nil, err
	}
	if b.value.read == nil || b.stored != sec.value {
		if b.value, err = m.valuesNamed(sec.value); err != nil {
			return nil, err
		}
		b.stored, l.outdated = sec.value, l.outdated || b.opaque == nil && sec.value != m.value.name
	}
	return m, nil
}

// loaded returns the table that has the loaded entries of a map, or nil.
func (l *large) loaded(name string) *Map {
	if b := l.books[name]; b != nil && b.opaque != nil {
		return b.opaque
	}
	return l.s.opened(name)
}

// load carries out the records of a piece. One of an entry that is not there is passed over: the
// entry was deleted before the base came to it.
func (b *book) load(m *Map, sec *section) error {
	return sec.each(func(op byte, seq uint64, body []byte, _ int) error {
		if op == opInsert {
			slot, err := m.loadEntry(seq, body, &b.value)
			if err != nil {
				return err
			}
			b.inserted.add(len(body) + 3)
			if b.unindexed = append(b.unindexed, slot); len(b.unindexed) < mostUnindexed {
				return nil
			}
			return b.index(m)
		}
		if op == opDelete {
			if err := b.index(m); err != nil {
				return err
			}
		}
		if err := m.loadKnown(seq, body, op == opDelete, &b.value); err != nil && !errors.Is(err, errNoEntry) {
			return m.wrongRecord(err, "entry", seq)
		}
		return nil
	})
}

func (b *book) index(m *Map) error {
	slots := b.unindexed
	b.unindexed = slots[:0]
	return m.indexAll(slots)
}

func (l *large) Loaded() error {
	for _, name := range slices.Sorted(maps.Keys(l.books)) {
		if err := l.settle(l.books[name], l.loaded(name)); err != nil {
			return fmt.Errorf("restore map %q: %w", name, err)
		}
	}
	return nil
}

func (l *large) settle(b *book, m *Map) error {
	if m == nil {
		return nil
	}
	if err := b.index(m); err != nil {
		return err
	}
	if b.counted && b.entries != m.len {
		return fmt.Errorf("%w: it has %d entries, and had %d", ErrCorrupt, m.len, b.entries)
	}
	m.storedSeq, m.frozenSeq, m.dirty, b.unindexed = m.nextSeq, m.nextSeq, false, nil
	if b.opaque == nil || l.standby {
		return nil
	}
	last := b.stored
	b.loading = loading{}
	return m.reveal(last, l.s.applySection)
}

func (l *large) Adopt(from changelog.Backend) (bool, error) {
	warm, ok := from.(*large)
	if !ok || slices.ContainsFunc(warm.s.tables, func(w *Map) bool { return !w.sameTypes(l.s.opened(w.name)) }) {
		return false, nil
	}
	for _, t := range l.s.tables {
		t.reset(l.s.epoch)
		if w := warm.s.opened(t.name); w != nil {
			w.value, w.epoch, w.moves, w.left = t.value, t.epoch, t.moves+1, t.left+1
			w.homes, w.tracker, w.use = t.homes, t.tracker, t.use
			*t, *w = *w, *t
		}
	}
	l.books, l.outdated, warm.books = warm.books, warm.outdated, map[string]*book{}
	return true, nil
}

func (m *Map) sameTypes(as *Map) bool {
	return as != nil && m.memory.value == as.memory.value && m.kind.name == as.kind.name && m.kind.wide == as.kind.wide
}
