package transport

import (
	"math/bits"
	"sync"
	"unsafe"
)

// Buffers whose capacity is a power of two between these are used again, in bytes.
const (
	leastPooled = 1 << 9
	mostPooled  = 1 << 20
)

// pools hold the unused buffers of the process, by the logarithm of their capacity: with spare buffers for each channel, memory grew with
// the number of channels. A pool has the address of the first byte, which unlike a slice is put there without an allocation. The garbage
// collector takes the buffers that stay unused.
var pools [21]sync.Pool

// buffer returns an empty buffer with room for at least size bytes.
func buffer(size int) []byte {
	if size < leastPooled || size > mostPooled {
		return make([]byte, 0, size)
	}
	class := bits.Len(uint(size - 1))
	if first, ok := pools[class].Get().(*byte); ok {
		return unsafe.Slice(first, 1<<class)[:0]
	}
	return make([]byte, 0, 1<<class)
}

// Copy returns a copy of a message for its receiver, in a buffer that was recycled if there is one: that is still in the processor's cache.
func Copy(message []byte) []byte { return append(buffer(len(message)), message...) }

// Recycle takes the buffer of a frame that is not referred to any more, up to its capacity. Any goroutine may overwrite it at once.
func Recycle(raw []byte) {
	if Pooled(raw) {
		pools[bits.Len(uint(cap(raw)-1))].Put(unsafe.SliceData(raw))
	}
}

// Pooled reports whether Recycle takes a buffer. It leaves any other to the garbage collector.
func Pooled(raw []byte) bool {
	size := cap(raw)
	return size >= leastPooled && size <= mostPooled && size&(size-1) == 0
}

// unpooled returns the bytes of a buffer so that Recycle does not take them.
func unpooled(raw []byte) []byte {
	if Pooled(raw) && len(raw) < cap(raw) {
		return raw[: len(raw) : cap(raw)-1]
	}
	return raw
}
