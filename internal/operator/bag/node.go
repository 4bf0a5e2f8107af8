package bag

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// A node is entries in the order of their items, the offset of each, and its size:
//
//	{ length item number }…  offset…  count<<8 | height
//
// In a leaf a number is a weight. Above, it names a node whose items are not before the entry's
// item; that of the first entry does not count.
type node []byte

const word = 4 // bytes of an offset, and of the size

func (n node) count() int   { return int(binary.LittleEndian.Uint32(n[len(n)-word:]) >> 8) }
func (n node) height() byte { return n[len(n)-word] }

// table returns where the offsets begin.
func (n node) table() int { return len(n) - word*(n.count()+1) }

// offset returns that of an entry, or of the end of the last one.
func (n node) offset(i int) int {
	if i == n.count() {
		return n.table()
	}
	return int(binary.LittleEndian.Uint32(n[n.table()+word*i:]))
}

// itemAt returns the item at an offset, and the offset of its number.
func (n node) itemAt(at int) ([]byte, int) {
	size, width := uint64(n[at]), 1
	if size >= 0x80 {
		size, width = binary.Uvarint(n[at:])
	}
	end := at + width + int(size)
	return n[at+width : end : end], end
}

func (n node) entry(i int) (item []byte, number int64) {
	item, at := n.itemAt(n.offset(i))
	number, _ = binary.Varint(n[at:])
	return item, number
}

// search returns the index at which an item is among the entries from one on, or would be.
func (n node) search(item []byte, low int) (i int, there bool) {
	offsets := n[n.table():]
	for high := n.count(); low < high; {
		i = (low + high) / 2
		other, _ := n.itemAt(int(binary.LittleEndian.Uint32(offsets[word*i:])))
		switch order := bytes.Compare(other, item); {
		case order == 0:
			return i, true
		case order < 0:
			low = i + 1
		default:
			high = i
		}
	}
	return low, false
}

// part returns the index of the entry below which an item is, or would be.
func (n node) part(item []byte) int {
	i, there := n.search(item, 1)
	if !there {
		i--
	}
	return i
}

func appendEntry(dst, item []byte, number int64) []byte {
	return binary.AppendVarint(append(binary.AppendUvarint(dst, uint64(len(item))), item...), number)
}

func emptyNode(dst []byte, height byte) node { return append(dst[:0], height, 0, 0, 0) }

// replace puts an entry, or none, in the place of 0 or 1 entries from an index on.
func (n node) replace(i, old int, entry []byte) node {
	from, to, count := n.offset(i), n.offset(i+old), n.count()
	slot, growth := n.table()+word*i, len(entry)-(to-from)
	for at := slot + word*old; at < len(n)-word; at += word {
		binary.LittleEndian.PutUint32(n[at:], binary.LittleEndian.Uint32(n[at:])+uint32(growth))
	}
	switch {
	case len(entry) == 0:
		n, count = append(n[:slot], n[slot+word:]...), count-1
	case old == 0:
		n, count = append(n, 0, 0, 0, 0), count+1
		copy(n[slot+word:], n[slot:])
		binary.LittleEndian.PutUint32(n[slot:], uint32(from))
	}
	binary.LittleEndian.PutUint32(n[len(n)-word:], uint32(count<<8)|uint32(n.height()))
	return slices.Replace(n, from, to, entry...)
}

// slice writes the node of some entries to dst. That may be the node itself if they begin at 0.
func (n node) slice(dst []byte, first, end int) node {
	from, table, height := n.offset(first), n.table(), n.height()
	dst = append(dst[:0], n[from:n.offset(end)]...)
	for i := first; i < end; i++ {
		dst = binary.LittleEndian.AppendUint32(dst, binary.LittleEndian.Uint32(n[table+word*i:])-uint32(from))
	}
	return binary.LittleEndian.AppendUint32(dst, uint32((end-first)<<8)|uint32(height))
}
