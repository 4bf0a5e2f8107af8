package keyed

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

// ForUser returns a view like this one, whose maps count as opened by user code.
func (s *Store) ForUser() *Store {
	own := *s
	own.user = true
	return &own
}

// RawMaps returns the open maps of a store or a view: all, or those of user code.
func (s *Store) RawMaps(all bool) (maps []*Raw) {
	prefix := s.prefix
	if s.of != nil {
		s = s.of
	}
	for _, t := range s.tables {
		if name, within := strings.CutPrefix(t.name, prefix); within && ofStep(t.name) && (all || slices.Contains(s.ofUsers, t)) {
			maps = append(maps, &Raw{Map: t, title: name})
		}
	}
	return maps
}

// A Raw is a map whose keys the runtime does not know the meaning of. It moves with the numbers
// of its entries, and has integer keys as decimal texts.
type Raw struct {
	*Map
	title  string
	digits []byte
}

// Describe returns the name in the view, "string", "int" or "uint" for the keys, and the values' type.
func (r *Raw) Describe() (name, keys string, values reflect.Type) {
	return r.title, r.kind.name, r.memory.value
}

// KeyOf returns a row's key, which is valid until the next call.
func (r *Raw) KeyOf(row Row) []byte {
	switch {
	case r.kind.text:
		return row.Key()
	case r.kind.signed:
		r.digits = strconv.AppendInt(r.digits[:0], int64(row.ID), 10)
	default:
		r.digits = strconv.AppendUint(r.digits[:0], row.ID, 10)
	}
	return r.digits
}

func (r *Raw) parse(key []byte) (q probe, err error) {
	text := unsafe.String(unsafe.SliceData(key), len(key))
	var n uint64
	switch {
	case r.kind.text:
		return probeText(&r.kind, text), nil
	case r.kind.signed:
		var i int64
		i, err = strconv.ParseInt(text, 10, 64)
		n = uint64(i)
	default:
		n, err = strconv.ParseUint(text, 10, 64)
	}
	if err != nil || !r.kind.wide && n != r.kind.narrow(n) {
		return q, fmt.Errorf("%w: the key %.40q does not fit the map's: %s", ErrKind, key, keepType)
	}
	return probe{hash: hashNumber(&r.kind, n), head: n}, nil
}

// Import returns the value of a key. A new entry gets the number, which is above all earlier ones.
func (r *Raw) Import(key []byte, number uint64) (unsafe.Pointer, error) {
	q, err := r.parse(key)
	if err != nil {
		return nil, err
	}
	r.Skip(number)
	return r.Entry(q), nil
}

// Find yields the row of a key, if the map can have one.
func (r *Raw) Find(key []byte, yield func(Row)) {
	if q, err := r.parse(key); err == nil {
		yield(r.rowOf(q))
	}
}

// Remove deletes a key.
func (r *Raw) Remove(key []byte) {
	if q, err := r.parse(key); err == nil { // else it has no such entry
		r.Delete(q)
	}
}

// Clear deletes all keys.
func (r *Raw) Clear() {
	if r.disk != nil {
		r.disk.clear()
	} else {
		r.reset(r.epoch)
	}
	if r.tracker != nil {
		r.tracker.Forget()
	}
}
