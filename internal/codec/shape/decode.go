package shape

import (
	"errors"
	"math"
	"slices"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/stored"
)

// ErrValue occurs when bytes are not a value of their form.
var ErrValue = errors.New("a stored value is not of the form that it is stored with")

// A raw is the msgpack value of an opaque kind.
type raw []byte

// decode returns the value that is the whole of src, and shares nothing with it. A value is nil, a bool, an int64, a uint64,
// a float64, a string, a []byte or a raw. Or it is a []any: of fields, of elements, or of keys and elements in turn.
func (f Form) decode(src []byte) (any, error) {
	if f.Encoding == Own {
		return raw(append(wire.AppendBin(nil, len(src)), src...)), nil
	}
	d := decoder{Reader: stored.Reader{B: src}, parts: 1<<16 + 64*len(src)}
	read := d.codec
	if f.Encoding == Flat {
		read = d.flat
	}
	if v := read(f.Shape); d.Done() {
		return v, nil
	}
	return nil, ErrValue
}

type decoder struct {
	stored.Reader
	parts int // how many more it makes: empty structs take no bytes
}

// each returns the n parts of a value.
func (d *decoder) each(n uint64, part func(i int) any) any {
	if d.Bad = d.Bad || n > uint64(d.parts); d.Bad {
		return nil
	}
	d.parts -= int(n)
	all := make([]any, n)
	for i := 0; i < len(all) && !d.Bad; i++ {
		all[i] = part(i)
	}
	return all
}

func (d *decoder) flat(s *Shape) any {
	elem := func(int) any { return d.flat(s.Elem) }
	switch n := numbers[s.Kind]; {
	case s.Kind == "uint8":
		return d.LittleEndian(1)
	case n.class == 'u':
		return d.Uvarint()
	case n.class == 'i':
		return d.Varint()
	case s.Kind == "float32":
		return float64(math.Float32frombits(uint32(d.LittleEndian(4))))
	case s.Kind == "float64":
		return math.Float64frombits(d.LittleEndian(8))
	case s.Kind == Bool:
		return d.LittleEndian(1) == 1
	case s.Kind == String:
		return string(d.Text())
	case s.Kind == Bytes:
		if d.LittleEndian(1) == 1 {
			return append([]byte{}, d.Text()...)
		}
	case s.Kind == Struct:
		return d.each(uint64(len(s.Fields)), func(i int) any { return d.flat(s.Fields[i].Shape) })
	case s.Kind == Array:
		return d.each(uint64(s.Len), elem)
	case s.Kind == List:
		if n := d.Uvarint(); n > 0 {
			return d.each(n-1, elem)
		}
	default:
		d.Bad = true
	}
	return nil
}

func (d *decoder) codec(s *Shape) any {
	switch {
	case d.Bad || len(d.B) == 0:
		d.Bad = true
		return nil
	case d.B[0] == wire.Nil && (s.Kind == Pointer || s.Kind == List || s.Kind == Map || s.Kind == Bytes):
		d.Bytes(1)
		return nil
	case s.Kind == Pointer:
		return d.codec(s.Elem)
	case s.Kind == Struct:
		d.Bad = d.count(wire.IsMap) != 2*uint64(len(s.Fields)) || d.Bad
		return d.each(uint64(len(s.Fields)), func(i int) any {
			d.Bad = d.codec(&Shape{Kind: String}) != s.Fields[i].Name || d.Bad
			return d.codec(s.Fields[i].Shape)
		})
	case s.Kind == Map:
		return d.each(d.count(wire.IsMap), func(i int) any { return d.codec([]*Shape{s.Key, s.Elem}[i%2]) })
	case s.Kind == List || s.Kind == Array && s.Elem.Kind != "uint8":
		n := d.count(wire.IsArray)
		d.Bad = d.Bad || s.Kind == Array && n != uint64(s.Len)
		return d.each(n, func(int) any { return d.codec(s.Elem) })
	}
	end, err := wire.Skip(d.B, 0, maxDepth)
	if d.Bad = err != nil; d.Bad {
		return nil
	}
	v, ok := d.leaf(s, d.Bytes(uint64(end)))
	d.Bad = d.Bad || !ok
	return v
}

// count takes the head of an array or a map, and returns how many values follow.
func (d *decoder) count(is func(byte) bool) uint64 {
	head, _, count := wire.Measure(d.B)
	d.Bad = d.Bad || head <= 0 || !is(d.B[0])
	d.Bytes(uint64(head))
	return count
}

func (d *decoder) leaf(s *Shape, b []byte) (v any, ok bool) {
	switch class := numbers[s.Kind].class; {
	case s.Kind.opaque():
		return raw(slices.Clone(b)), true
	case s.Kind == Bool:
		return b[0] == wire.True, b[0] == wire.True || b[0] == wire.False
	case class == 'f':
		return wire.Number(b)
	case class == 'i':
		n, _, ok := wire.Integer(b)
		return int64(n), ok
	case class == 'u':
		n, negative, ok := wire.Integer(b)
		return n, ok && !negative
	}
	text, ok := wire.Content(b)
	switch s.Kind {
	case String:
		return string(text), ok
	case Array:
		return d.each(uint64(len(text)), func(i int) any { return uint64(text[i]) }), ok && len(text) == s.Len
	}
	return append([]byte{}, text...), ok
}
