// Package position reads the positions of sources, which are bytes that a snapshot kept.
//
//	r := position.Reader{B: data}
//	version, number := r.Byte(), r.Uvarint()
//	if r.Bad || len(r.B) > 0 || version != 1 {
//		return spout.ErrPosition
//	}
package position

import (
	"errors"

	"github.com/askback/askback/internal/stored"
)

// ErrAnchor is returned by Next of a source, joined with spout.ErrIdle, when it has made a choice that its position holds and
// that it could not make again, such as a list of files. The position is then stored before the next call, under
// strategy backtrack. It is an error so that it passes through a user's wrappers.
var ErrAnchor = errors.New("the position is to be stored first")

// A Reader reads the parts of a position, one after another. Its zero value reads the empty position.
type Reader = stored.Reader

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
