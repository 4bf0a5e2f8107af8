package disk

import (
	"bytes"
	"slices"
	"unsafe"
)

// A batch holds the last write of each key until the commit. Pebble takes sorted keys faster, and a
// changelog has a hot key many times.
type batch struct {
	writes []write
	index  map[string]int // in writes; its keys share their bytes
	room   []byte
	bytes  int
}

type write struct {
	data    []byte // key and value
	split   uint32
	deletes bool
}

func (w *write) key() []byte   { return w.data[:w.split] }
func (w *write) value() []byte { return w.data[w.split:] }

const (
	batchRoom  = 256 << 10 // bytes that are allocated at once
	writeBooks = 80        // bytes of a write beside its data
	keptWrites = 1 << 14   // the books of a larger batch are not used again
)

func (b *batch) Set(key, value []byte) { b.add(key, value, false) }
func (b *batch) Delete(key []byte)     { b.add(key, nil, true) }
func (b *batch) Uncommitted() int      { return b.bytes }

func (b *batch) add(key, value []byte, deletes bool) {
	i, known := b.index[string(key)]
	if !known {
		i, b.writes = len(b.writes), append(b.writes, write{split: uint32(len(key))})
		b.bytes += writeBooks
	}
	w := &b.writes[i]
	if size := len(key) + len(value); size > cap(w.data) {
		w.data = append(b.take(size), key...)
	}
	w.data, w.deletes = append(w.key(), value...), deletes
	if !known {
		if b.index == nil {
			b.index = make(map[string]int)
		}
		b.index[unsafe.String(unsafe.SliceData(w.data), len(key))] = i
	}
}

// take returns an empty slice with room for so many bytes.
func (b *batch) take(size int) []byte {
	if b.bytes += size; size > batchRoom/8 {
		return make([]byte, 0, size)
	}
	if size > cap(b.room)-len(b.room) {
		b.room = make([]byte, 0, batchRoom)
	}
	at := len(b.room)
	b.room = b.room[:at+size]
	return b.room[at : at : at+size]
}

// sorted returns the writes by their keys. Reset must follow.
func (b *batch) sorted() []write {
	slices.SortFunc(b.writes, func(x, y write) int { return bytes.Compare(x.key(), y.key()) })
	return b.writes
}

func (b *batch) reset() {
	if len(b.writes) > keptWrites {
		b.writes, b.index = nil, nil
	}
	clear(b.index)
	clear(b.writes)
	b.writes, b.room, b.bytes = b.writes[:0], b.room[:0], 0
}
