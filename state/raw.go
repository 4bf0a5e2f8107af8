package state

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/askback/askback/internal/stored/rows"
)

func init() {
	rows.ForUser = func(view any) any {
		own := *view.(*Store)
		own.user = true
		return &own
	}
	rows.RawIn = func(store any, all bool) (maps []rows.Raw) {
		s, prefix := store.(*Store), ""
		if s.of != nil {
			s, prefix = s.of, s.prefix
		}
		for _, t := range s.tables {
			if name, within := strings.CutPrefix(t.name, prefix); within && (all || slices.Contains(s.ofUsers, t)) {
				maps = append(maps, &rawMap{untypedMap: (*untypedMap)(t), title: name})
			}
		}
		return maps
	}
}

// A rawMap implements rows.Raw.
type rawMap struct {
	*untypedMap
	title  string
	digits []byte
}

func (r *rawMap) table() *table { return (*table)(r.untypedMap) }

func (r *rawMap) Describe() (name, keys string, values reflect.Type) {
	return r.title, r.kind.name, r.memory.value
}

func (r *rawMap) KeyOf(row rows.Row) []byte {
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

func (r *rawMap) parse(key []byte) (q probe, err error) {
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

func (r *rawMap) At(key []byte, number uint64) (unsafe.Pointer, error) {
	q, err := r.parse(key)
	if err != nil {
		return nil, err
	}
	r.Skip(number)
	return r.table().at(q), nil
}

func (r *rawMap) Delete(key []byte) {
	if q, err := r.parse(key); err == nil { // else it has no such entry
		r.table().delete(q)
	}
}

func (r *rawMap) Clear() {
	if r.disk != nil {
		r.disk.clear()
		return
	}
	r.table().reset(r.epoch)
}

func (r *rawMap) Next() uint64   { return r.nextSeq }
func (r *rawMap) Skip(to uint64) { r.nextSeq = max(r.nextSeq, to) }
