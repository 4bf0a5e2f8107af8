package codec

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// mapOf returns the coder of a map type. Maps have no memory that is known, so each is read and written by reflection,
// and allocates.
func mapOf(t reflect.Type, key, elem *coder, exact bool) *coder {
	return &coder{
		whole: true, nilable: true, nests: 1 + max(key.nests, elem.nests),
		write: func(dst []byte, p unsafe.Pointer) ([]byte, error) {
			m := reflect.NewAt(t, p).Elem()
			if m.IsNil() {
				return append(dst, wire.Nil), nil
			}
			return writeMap(dst, m, key, elem, exact)
		},
		read: func(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
			if len(src) > 0 && src[0] == wire.Nil {
				reflect.NewAt(t, p).Elem().SetZero()
				return src[1:], nil
			}
			n, rest, err := entries(src)
			if err != nil {
				return nil, err
			}
			m := reflect.MakeMapWithSize(t, n)
			k, v := reflect.New(t.Key()), reflect.New(t.Elem())
			for range n {
				k.Elem().SetZero()
				v.Elem().SetZero()
				before := rest
				if rest, err = key.read(rest, k.UnsafePointer()); err != nil {
					return nil, within(err, "[key]")
				}
				if rest, err = elem.read(rest, v.UnsafePointer()); err != nil {
					return nil, within(err, "["+shortKey(before)+"]")
				}
				m.SetMapIndex(k.Elem(), v.Elem())
			}
			reflect.NewAt(t, p).Elem().Set(m)
			return rest, nil
		},
	}
}

// writeMap appends the entries of a map in the order of their encoded keys. Keys that are encoded alike, such as NaNs,
// are in the order of their values. In the exact form it is an error if a reader would make one key of them.
func writeMap(dst []byte, m reflect.Value, key, elem *coder, exact bool) (_ []byte, err error) {
	type span struct{ from, value, to int }
	k, v := reflect.New(m.Type().Key()), reflect.New(m.Type().Elem())
	spans := make([]span, 0, m.Len())
	dst = wire.AppendMap(dst, m.Len())
	start := len(dst)
	for i := m.MapRange(); i.Next(); {
		s := span{from: len(dst)}
		k.Elem().SetIterKey(i)
		v.Elem().SetIterValue(i)
		if dst, err = key.write(dst, k.UnsafePointer()); err != nil {
			return nil, cmp.Or(firstFailure(m, key, elem), err)
		}
		s.value = len(dst)
		if dst, err = elem.write(dst, v.UnsafePointer()); err != nil {
			return nil, cmp.Or(firstFailure(m, key, elem), err)
		}
		s.to = len(dst)
		spans = append(spans, s)
	}
	order := func(a, b span) int {
		if c := bytes.Compare(dst[a.from:a.value], dst[b.from:b.value]); c != 0 {
			return c
		}
		return bytes.Compare(dst[a.value:a.to], dst[b.value:b.to])
	}
	inOrder := slices.IsSortedFunc(spans, order)
	if !inOrder {
		slices.SortFunc(spans, order)
	}
	for i := 1; exact && i < len(spans); i++ {
		if a, b := spans[i-1], spans[i]; bytes.Equal(dst[a.from:a.value], dst[b.from:b.value]) {
			other := reflect.New(m.Type().Key()) // NaNs stay apart, and so do keys that hold pointers
			k.Elem().SetZero()
			_, _ = key.read(dst[b.from:b.value], other.UnsafePointer())
			if _, err := key.read(dst[a.from:a.value], k.UnsafePointer()); err == nil && k.Elem().Equal(other.Elem()) {
				return nil, fmt.Errorf("a %v has two keys that would both be read as %v, since they differ only in an address, a monotonic "+
					"clock reading or a field that is left out: use keys without these, such as t.UTC() for a time, or call stream.RegisterLocation", m.Type(), k.Elem())
			}
		}
	}
	if !inOrder {
		sorted := make([]byte, 0, len(dst)-start)
		for _, s := range spans {
			sorted = append(sorted, dst[s.from:s.to]...)
		}
		copy(dst[start:], sorted)
	}
	return dst, nil
}

// firstFailure returns that error of a map's entries whose text comes first. It may become the reason
// of a dead letter, which must be the same in a replay.
func firstFailure(m reflect.Value, key, elem *coder) (first error) {
	k, v := reflect.New(m.Type().Key()), reflect.New(m.Type().Elem())
	for i := m.MapRange(); i.Next(); {
		k.Elem().SetIterKey(i)
		v.Elem().SetIterValue(i)
		_, err := key.write(nil, k.UnsafePointer())
		if err == nil {
			_, err = elem.write(nil, v.UnsafePointer())
		}
		if key.kind == kindString {
			err = underKey(err, k.Elem().String())
		}
		if err != nil && (first == nil || err.Error() < first.Error()) {
			first = err
		}
	}
	return first
}

// shortKey renders the key that src begins with, for an error.
func shortKey(src []byte) string {
	if name, ok := wire.Content(src); ok {
		return fmt.Sprintf("%.40q", name)
	}
	return wire.Kind(src)
}

// partsOfType returns the types of the fields, keys or elements of a type.
func partsOfType(t reflect.Type) (parts []reflect.Type) {
	switch t.Kind() {
	case reflect.Array, reflect.Slice, reflect.Pointer:
		return []reflect.Type{t.Elem()}
	case reflect.Map:
		return []reflect.Type{t.Key(), t.Elem()}
	case reflect.Struct:
		for f := range t.Fields() {
			parts = append(parts, f.Type)
		}
	}
	return parts
}

// Reachable returns a type and all that it consists of or refers to, each once.
func Reachable(t reflect.Type) []reflect.Type {
	all := []reflect.Type{t}
	for i := 0; i < len(all); i++ {
		for _, part := range partsOfType(all[i]) {
			if !slices.Contains(all, part) {
				all = append(all, part)
			}
		}
	}
	return all
}
