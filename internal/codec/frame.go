package codec

import (
	"encoding/binary"
	"fmt"
	"math"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// Write appends the value at v to dst as a tuple: the bytes that Append gives a row. It may overwrite
// the spare capacity of dst.
func (c *Form) Write(dst []byte, v unsafe.Pointer) (_ []byte, err error) {
	dst = wire.AppendArray(dst, len(c.steps))
	for i := range c.steps {
		s := &c.steps[i]
		if dst, err = s.write(dst, unsafe.Add(v, s.offset)); err != nil {
			return nil, fmt.Errorf("%w: field %s: %w", tuple.ErrEncode, *s.name, err)
		}
	}
	return dst, nil
}

// WordsRoom is the room that PutWords needs.
const WordsRoom = 1 + 15*9

// PutWords is Write for a form that IsWords. It returns the length; 0 if the highest bit of a field is set.
func (c *Form) PutWords(dst *[WordsRoom]byte, v unsafe.Pointer) int {
	dst[0] = wire.FixArray | byte(c.words)
	at := 1
	for _, n := range unsafe.Slice((*uint64)(v), c.words) {
		switch to := (*[9]byte)(dst[at:]); {
		case n <= math.MaxUint16:
			at += wire.PutUint32((*[8]byte)(to[:]), uint32(n))
		case n <= math.MaxUint32:
			to[0], at = wire.Uint32, at+5
			binary.BigEndian.PutUint32(to[1:], uint32(n))
		case n <= math.MaxInt64:
			to[0], at = wire.Uint64, at+9
			binary.BigEndian.PutUint64(to[1:], n)
		default:
			return 0
		}
	}
	return at
}

// IsWords reports whether a value is up to 15 integers of 64 bits, such as ids, amounts and times.
func (c *Form) IsWords() bool { return c.words > 0 }

// wordsOf returns how many steps there are, if they are such integers side by side; else 0.
func wordsOf(steps []step) int {
	for i, s := range steps {
		if s.kind != kindInt64 && s.kind != kindUint64 || s.offset != uintptr(8*i) || i == 15 {
			return 0
		}
	}
	return len(steps)
}

// Scan checks and decodes the tuples that a payload begins with, in one pass, to the array at values. It
// returns how many they are, at most len(ends), and sets where each ends. It stops before a mark, and
// before whatever is unusual or wrong: that is for a cursor and Decode.
func (r *FormReader) Scan(payload []byte, values unsafe.Pointer, ends []uint32) int {
	n, at := 0, 0
	switch {
	case !r.scans:
		return 0
	case r.clear:
	case r.words > 0:
		n = r.scanWords(payload, values, ends)
	case r.bytes:
		n = scanBytes(payload, unsafe.Slice((*[]byte)(values), len(ends)), ends)
	}
	if n > 0 {
		at = int(ends[n-1])
	}
	for head := wire.FixArray | byte(len(r.steps)); n < len(ends); n++ {
		if at >= len(payload) || payload[at] != head {
			return n
		}
		v := unsafe.Add(values, uintptr(n)*r.size)
		if r.clear {
			zero(r.typ, v)
		}
		if at = r.scanFields(payload, at+1, v); at == 0 {
			return n
		}
		ends[n] = uint32(at)
	}
	return len(ends)
}

// scanFields reads the fields of one tuple, and returns where they end; 0 if it cannot.
func (r *FormReader) scanFields(payload []byte, at int, v unsafe.Pointer) int {
	for i := range r.steps {
		s := &r.steps[i]
		p := unsafe.Add(v, s.offset)
		if s.kind == kindString {
			if size := r.strings.read(payload[at:], p); size > 0 {
				at += size
				continue
			}
		} else if at+9 <= len(payload) {
			if size := scanPlain(s.kind, payload[at:], p); size > 0 {
				at += size
				continue
			}
		}
		if s.list && at < len(payload) {
			if rest, ok := r.strings.readList(payload[at:], p); ok {
				at = len(payload) - len(rest)
				continue
			}
		}
		end, err := wire.Skip(payload, at, tuple.MaxDepth-1)
		if err != nil {
			return 0
		}
		if _, err := s.read(payload[at:end], p); err != nil {
			return 0
		}
		at = end
	}
	return at
}

// scanPlain reads the commonest fields, from nine bytes or more, and returns their size; 0 for any other.
func scanPlain(k kind, src []byte, p unsafe.Pointer) int {
	v := (*[9]byte)(src)
	switch k {
	case kindInt64, kindUint64:
		if v[0] == wire.Uint64 && v[1] < 0x80 {
			*(*uint64)(p) = binary.BigEndian.Uint64(v[1:])
			return 9
		}
		if word, ok := wire.GetUint32((*[8]byte)(v[:])); ok {
			*(*uint64)(p) = word
			return int(wire.Width[v[0]])
		}
	case kindBytes, kindExactBytes:
		from, size := 1, int(v[0]-wire.FixStr)
		if v[0] == wire.Str8 {
			from, size = 2, int(v[1])
		} else if size >= 32 {
			return 0
		}
		if from+size <= len(src) {
			*(*[]byte)(p) = view(src[from : from+size])
			return from + size
		}
	}
	return 0
}

func (r *FormReader) scanWords(payload []byte, values unsafe.Pointer, ends []uint32) int {
	words, stride := r.words, r.size
	head, at := wire.FixArray|byte(words), 0
	for n := range ends {
		if at >= len(payload) || payload[at] != head {
			return n
		}
		at++
		for i := range words {
			if at+9 > len(payload) {
				return n
			}
			// Most fields keep their size. A branch that is foreseen need not wait for the field before.
			switch v, to := (*[9]byte)(payload[at:at+9]), (*uint64)(unsafe.Add(values, uintptr(n)*stride+uintptr(8*i))); {
			case v[0] == wire.Uint32:
				*to, at = uint64(binary.BigEndian.Uint32(v[1:])), at+5
			case v[0] == wire.Uint64 && v[1] < 0x80:
				*to, at = binary.BigEndian.Uint64(v[1:]), at+9
			default:
				word, ok := wire.GetUint32((*[8]byte)(v[:]))
				if !ok {
					return n
				}
				*to, at = word, at+int(wire.Width[v[0]])
			}
		}
		ends[n] = uint32(at)
	}
	return len(ends)
}

func scanBytes(payload []byte, values [][]byte, ends []uint32) int {
	at := 0
	for n := range ends {
		if at+2 >= len(payload) || payload[at] != wire.FixArray|1 {
			return n
		}
		from, size := at+2, int(payload[at+1]-wire.FixStr)
		if size >= 32 {
			if payload[at+1] != wire.Str8 {
				return n
			}
			from, size = at+3, int(payload[at+2])
		}
		if at = from + size; at > len(payload) {
			return n
		}
		values[n], ends[n] = view(payload[from:at]), uint32(at)
	}
	return len(ends)
}
