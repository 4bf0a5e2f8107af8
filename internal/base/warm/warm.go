// Package warm brings memory into the processor's cache before it is needed.
//
// Code that follows one pointer after another waits for each line of memory in turn, some 100 ns. A loop that only
// reads a byte of each line waits for many at once. Go has no instruction for that, and the compiler drops a read
// whose result is not used. So the bytes are added up.
package warm

import "unsafe"

// line is the size of a line of the cache, in bytes.
const line = 64

// A Sum adds up the bytes that were read. Its value means nothing.
type Sum byte

// Bytes reads each line of b.
func (s *Sum) Bytes(b []byte) {
	sum := *s
	for at := 0; at < len(b); at += line {
		sum += Sum(b[at])
	}
	if len(b) > 0 {
		sum += Sum(b[len(b)-1])
	}
	*s = sum
}

// Value reads each line of a value. No other goroutine may write it meanwhile.
func Value[T any](s *Sum, v *T) { Slice(s, unsafe.Slice(v, 1)) }

// Slice is Value for all elements of a slice.
func Slice[T any](s *Sum, list []T) {
	first := unsafe.SliceData(list)
	s.Bytes(unsafe.Slice((*byte)(unsafe.Pointer(first)), uintptr(len(list))*unsafe.Sizeof(*first)))
}
