package channel

import (
	"sync"
	"unsafe"
)

// A pool holds the unused buffers of full frames of one size, for all builders of the process: with spare buffers for each channel,
// memory grew with the number of channels. The garbage collector takes those that stay unused.
type pool struct {
	size    int
	buffers sync.Pool // the address of the first byte, which unlike a slice is put there without an allocation
}

var pools sync.Map // by size

func poolOf(size int) *pool {
	p, ok := pools.Load(size)
	if !ok {
		p, _ = pools.LoadOrStore(size, &pool{size: size})
	}
	return p.(*pool)
}

// get returns a buffer with room for size bytes, whose length is that of a header.
func (p *pool) get(size int) []byte {
	if size == p.size {
		if first, ok := p.buffers.Get().(*byte); ok {
			return unsafe.Slice(first, size)[:HeaderSize]
		}
	}
	return make([]byte, HeaderSize, size)
}

func (p *pool) put(raw []byte) {
	if cap(raw) == p.size {
		p.buffers.Put(unsafe.SliceData(raw))
	}
}
