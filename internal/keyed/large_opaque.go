package keyed

import (
	"reflect"
	"unsafe"

	"github.com/askback/askback/internal/stored"
)

// An opaqueValue is one of a map that is not open, as it was stored. A standby does not open the
// maps of sources and sinks. To keep their pieces instead would take more memory without end.
type opaqueValue struct{ kind, data string }

// newOpaque returns a table for the entries of a section's map.
func newOpaque(s *Store, of *section) *Map {
	key := reflect.TypeFor[uint64]()
	switch of.key {
	case "string":
		key = reflect.TypeFor[string]()
	case "int":
		key = reflect.TypeFor[int64]()
	}
	m := &Map{name: of.name, kind: keyKindOf(key, s.seed), value: opaqueKind(of.value), memory: memoryOf(reflect.TypeFor[opaqueValue]())}
	m.reset(s.epoch)
	return m
}

func opaqueKind(name string) valueKind {
	return valueKind{
		name:       name,
		olderNamed: func(name string) (valueKind, error) { return opaqueKind(name), nil },
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			return append(dst, (*opaqueValue)(p).data...), nil
		},
		read: func(src []byte, p unsafe.Pointer) error {
			*(*opaqueValue)(p) = opaqueValue{name, string(src)}
			return nil
		},
	}
}

// reveal yields the entries of an opaque table as sections. The last one has the given kind.
func (m *Map) reveal(kind string, yield func(*section) error) (err error) {
	var piece []byte
	w := pieceWriter{m: m, size: 1 << 20, inserted: new(tally), put: func(parts ...[]byte) {
		piece = append(append(piece[:0], parts[0]...), parts[1]...)
		r := stored.Reader{B: piece}
		_, _ = r.Uvarint(), r.Uvarint()
		if sec, _ := readSection(&r); err == nil {
			err = yield(&sec)
		}
	}}
	turnTo := func(kind string) {
		if kind != m.value.name && w.count > 0 {
			w.flush(notLast)
		}
		m.value.name = kind
	}
	for seq, c := range m.between(0, m.nextSeq) {
		turnTo((*opaqueValue)(c.value()).kind)
		w.nextSeq = seq + 1
		if w.add(opInsert, seq, c); err != nil {
			return err
		}
	}
	turnTo(kind)
	w.nextSeq = m.nextSeq
	w.flush(notLast)
	return err
}
