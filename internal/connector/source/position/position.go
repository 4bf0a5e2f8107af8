// Package position reads the positions of sources, which are bytes that a snapshot kept.
//
//	r := position.Reader{B: data}
//	version, number := r.Byte(), r.Uvarint()
//	if r.Bad || len(r.B) > 0 || version != 1 {
//		return spout.ErrPosition
//	}
package position

import (
	"encoding/binary"
	"errors"
)

// ErrAnchor is returned by Next of a source, joined with spout.ErrIdle, when it has made a choice that its position holds and
// that it could not make again, such as a list of files. The position is then stored before the next call, under
// strategy backtrack. It is an error so that it passes through a user's wrappers.
var ErrAnchor = errors.New("the position is to be stored first")

// A Reader reads the parts of a position, one after another. Its zero value reads the empty position.
type Reader struct {
	B   []byte // the rest
	Bad bool   // a part was missing; all parts after it read as 0
}

func (r *Reader) take(n int) []byte {
	if n <= 0 || n > len(r.B) || r.Bad {
		r.Bad = true
		return nil
	}
	b := r.B[:n]
	r.B = r.B[n:]
	return b
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

// Uint64 reads eight bytes, big endian.
func (r *Reader) Uint64() uint64 {
	if b := r.take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Uvarint reads a number as binary.AppendUvarint writes it.
func (r *Reader) Uvarint() uint64 {
	v, n := binary.Uvarint(r.B)
	if r.take(n) == nil {
		return 0
	}
	return v
}

// Varint reads a number as binary.AppendVarint writes it.
func (r *Reader) Varint() int64 {
	v := r.Uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

// AppendText appends what Text reads.
func AppendText[S string | []byte](dst []byte, text S) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

// Text reads the bytes that follow their length.
func (r *Reader) Text() []byte {
	if n := r.Uvarint(); n > 0 {
		return r.take(int(min(n, uint64(len(r.B))+1)))
	}
	return nil
}

// A Wrapper is a source around another one, whose position is a part of its own.
type Wrapper interface {
	// Unwrap returns the other source, and its part of a position; nil if positions of the wrapper do not tell what of the other one's input is read again.
	Unwrap(position []byte) (source any, own []byte)
}

// Innermost returns the source that is in all wrappers, and its part of a position.
func Innermost(source any, at []byte) (any, []byte) {
	for {
		w, ok := source.(Wrapper)
		if !ok {
			return source, at
		}
		source, at = w.Unwrap(at)
	}
}
