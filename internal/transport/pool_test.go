package transport

import (
	"bytes"
	"testing"
)

// A copy has the bytes of its message, and shares none with another copy, whatever was recycled before.
func TestCopy(t *testing.T) {
	sizes := []int{0, 1, leastPooled - 1, leastPooled, leastPooled + 1, 600, 16 << 10, mostPooled, mostPooled + 1}
	for _, size := range sizes {
		Recycle(make([]byte, size))
	}
	var copies [][]byte
	for range 2 {
		for _, size := range sizes {
			Recycle(Copy(make([]byte, size)))
			copies = append(copies, Copy(bytes.Repeat([]byte{byte(len(copies))}, size)))
		}
	}
	for i, c := range copies {
		if size := sizes[i%len(sizes)]; !bytes.Equal(c, bytes.Repeat([]byte{byte(i)}, size)) {
			t.Errorf("copy %d, of %d bytes, has %d or was overwritten", i, size, len(c))
		}
	}
}

// A recycled buffer whose capacity is no power of two is not taken for a larger one: the bytes behind it are another owner's.
func TestRecycleKeepsToCapacity(t *testing.T) {
	memory := make([]byte, 1024)
	for range 20 { // the pool may have other buffers, and may drop this one
		Recycle(memory[:600:600])
		Copy(bytes.Repeat([]byte{1}, 1024))
	}
	if bytes.Contains(memory[600:], []byte{1}) {
		t.Error("a copy has overwritten the bytes behind a recycled buffer")
	}
}

// AppendShort keeps to the size of a frame, although the buffer from the pool is larger.
func TestAppendShortKeepsToSize(t *testing.T) {
	const size = 600
	b, item := NewBuilder(1, 0, 1, 1, 0, size), make([]byte, 8, block)
	for range 3 {
		for b.Fits(len(item)) {
			b.Append(item)
		}
		b.AppendShort(item)
		if f := b.Seal(); f.Len() > size {
			t.Fatalf("a frame has %d bytes, want at most %d", f.Len(), size)
		}
	}
}
