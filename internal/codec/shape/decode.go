package shape

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/askback/askback/internal/codec/wire"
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
	d := decoder{rest: src, parts: 1<<16 + 64*len(src)}
	read := d.codec
	if f.Encoding == Flat {
		read = d.flat
	}
	if v := read(f.Shape); !d.bad && len(d.rest) == 0 {
		return v, nil
	}
	return nil, ErrValue
}

type decoder struct {
	rest  []byte
	parts int // how many more it makes: empty structs take no bytes
	bad   bool
}

// take returns the next bytes; nil if there are fewer.
func (d *decoder) take(n uint64) (b []byte) {
	if d.bad = d.bad || n > uint64(len(d.rest)); d.bad {
		return nil
	}
	b, d.rest = d.rest[:n], d.rest[n:]
	return b
}

// fixed returns a number of n bytes, the least one first.
func (d *decoder) fixed(n uint64) uint64 {
	var b [8]byte
	copy(b[:], d.take(n))
	return binary.LittleEndian.Uint64(b[:])
}

func (d *decoder) uvarint() uint64 {
	n, width := binary.Uvarint(d.rest)
	d.bad = d.bad || width <= 0
	d.take(uint64(width))
	return n
}

// each returns the n parts of a value.
func (d *decoder) each(n uint64, part func(i int) any) any {
	if d.bad = d.bad || n > uint64(d.parts); d.bad {
		return nil
	}
	d.parts -= int(n)
	all := make([]any, n)
	for i := 0; i < len(all) && !d.bad; i++ {
		all[i] = part(i)
	}
	return all
}

func (d *decoder) flat(s *Shape) any {
	elem := func(int) any { return d.flat(s.Elem) }
	switch n := numbers[s.Kind]; {
	case s.Kind == "uint8":
		return d.fixed(1)
	case n.class == 'u':
		return d.uvarint()
	case n.class == 'i':
		u := d.uvarint()
		return int64(u>>1) ^ -int64(u&1)
	case s.Kind == "float32":
		return float64(math.Float32frombits(uint32(d.fixed(4))))
	case s.Kind == "float64":
		return math.Float64frombits(d.fixed(8))
	case s.Kind == Bool:
		return d.fixed(1) == 1
	case s.Kind == String:
		return string(d.take(d.uvarint()))
	case s.Kind == Bytes:
		if d.fixed(1) == 1 {
			return append([]byte{}, d.take(d.uvarint())...)
		}
	case s.Kind == Struct:
		return d.each(uint64(len(s.Fields)), func(i int) any { return d.flat(s.Fields[i].Shape) })
	case s.Kind == Array:
		return d.each(uint64(s.Len), elem)
	case s.Kind == List:
		if n := d.uvarint(); n > 0 {
			return d.each(n-1, elem)
		}
	default:
		d.bad = true
	}
	return nil
}

func (d *decoder) codec(s *Shape) any {
	switch {
	case d.bad || len(d.rest) == 0:
		d.bad = true
		return nil
	case d.rest[0] == wire.Nil && (s.Kind == Pointer || s.Kind == List || s.Kind == Map || s.Kind == Bytes):
		d.take(1)
		return nil
	case s.Kind == Pointer:
		return d.codec(s.Elem)
	case s.Kind == Struct:
		d.bad = d.count(wire.IsMap) != 2*uint64(len(s.Fields)) || d.bad
		return d.each(uint64(len(s.Fields)), func(i int) any {
			d.bad = d.codec(&Shape{Kind: String}) != s.Fields[i].Name || d.bad
			return d.codec(s.Fields[i].Shape)
		})
	case s.Kind == Map:
		return d.each(d.count(wire.IsMap), func(i int) any { return d.codec([]*Shape{s.Key, s.Elem}[i%2]) })
	case s.Kind == List || s.Kind == Array && s.Elem.Kind != "uint8":
		n := d.count(wire.IsArray)
		d.bad = d.bad || s.Kind == Array && n != uint64(s.Len)
		return d.each(n, func(int) any { return d.codec(s.Elem) })
	}
	end, err := wire.Skip(d.rest, 0, maxDepth)
	if d.bad = err != nil; d.bad {
		return nil
	}
	v, ok := d.leaf(s, d.take(uint64(end)))
	d.bad = d.bad || !ok
	return v
}

// count takes the head of an array or a map, and returns how many values follow.
func (d *decoder) count(is func(byte) bool) uint64 {
	head, _, count := wire.Measure(d.rest)
	d.bad = d.bad || head <= 0 || !is(d.rest[0])
	d.take(uint64(head))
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
