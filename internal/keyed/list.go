package keyed

import (
	"encoding/binary"
	"reflect"
	"unsafe"
)

// A list is the form of a slice whose elements are stored field by field: its length plus one, or 0 for nil, then the elements.
type list struct {
	typ    reflect.Type
	fields []field // of an element; at least one
}

func (l *list) write(dst []byte, p unsafe.Pointer) []byte {
	s := *(*[]struct{})(p) // for its address and length
	if s == nil {
		return append(dst, 0)
	}
	dst = binary.AppendUvarint(dst, uint64(len(s))+1)
	first, size := unsafe.Pointer(unsafe.SliceData(s)), l.typ.Elem().Size()
	for i := range uintptr(len(s)) {
		dst = writeFields(dst, l.fields, unsafe.Add(first, i*size))
	}
	return dst
}

func (l *list) read(src []byte, p unsafe.Pointer) (rest []byte, err error) {
	n, width := binary.Uvarint(src)
	if width <= 0 {
		return nil, errValue
	}
	if src = src[width:]; n == 0 {
		return src, nil
	}
	if n--; n > uint64(len(src)/len(l.fields)) { // each field takes a byte or more
		return nil, errValue
	}
	s := reflect.MakeSlice(l.typ, int(n), int(n))
	reflect.NewAt(l.typ, p).Elem().Set(s)
	elem := l.typ.Elem()
	first, size := s.UnsafePointer(), elem.Size()
	for i := range uintptr(n) {
		if src, err = readFields(src, l.fields, elem, unsafe.Add(first, i*size)); err != nil {
			return nil, within("[]", err)
		}
	}
	return src, nil
}
