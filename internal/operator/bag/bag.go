// Package bag keeps ordered rows under a key, as keyed state in memory or on disk.
//
// A bag holds items, which are bytes, each with a weight that is not zero. It is a B+ tree whose
// nodes are values of two ordinary maps: the roots by key, and all other nodes by number. So
// snapshots, changelogs, standbys and the disk need know nothing of it (ADR 0071, 0085). A small
// bag is one entry. A change costs the logarithm of a bag's size, and rewrites one node.
//
// A node is its height and its entries, in the order of their items:
//
//	height  { length item number }…
//
// In a leaf the number is a weight. Above, it names a node whose items are not before the entry's
// item; that of the first entry does not count. No node is empty, and nodes are not joined.
//
// Bags belong to the goroutine of their store.
package bag

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"unsafe"

	"github.com/askback/askback/state"
)

// Bags are the bags of one step in one task.
type Bags struct {
	roots *state.Map[string, []byte]
	pages *state.Map[uint64, []byte]

	leafSize, innerSize int // bytes from which a node is split
	path                []turn
	entry               []byte
	small, large        [][]byte // memory of nodes, to use again
}

// A turn is one step on the way to a leaf: a node, and the offset of the entry that was taken.
type turn struct {
	id uint64
	at int
}

const (
	root      = 0 // in place of a page's number
	innerSize = 512
	smallSize = 128
	maxSpare  = 512
)

// Open opens bags whose leaves have about so many bytes. Each changed leaf is stored whole.
func Open(in state.Opener, name string, leafSize int) (*Bags, error) {
	roots, err1 := state.Open[string, []byte](in, name)
	pages, err2 := state.Open[uint64, []byte](in, name+"-pages")
	return &Bags{roots: roots, pages: pages, leafSize: leafSize, innerSize: min(leafSize, innerSize)}, errors.Join(err1, err2)
}

// read returns the entry at an offset of a node, and the offset of the next one.
func read(node []byte, at int) (item []byte, number int64, next int) {
	item, at = itemAt(node, at)
	number, width := binary.Varint(node[at:])
	return item, number, at + width
}

// itemAt returns the item at an offset, and the offset of its number.
func itemAt(node []byte, at int) ([]byte, int) {
	size, width := uint64(node[at]), 1
	if size >= 0x80 {
		size, width = binary.Uvarint(node[at:])
	}
	end := at + width + int(size)
	return node[at+width : end : end], end
}

// pass returns the offset after a number.
func pass(node []byte, at int) int {
	for node[at] >= 0x80 {
		at++
	}
	return at + 1
}

func appendEntry(dst, item []byte, number int64) []byte {
	return binary.AppendVarint(append(binary.AppendUvarint(dst, uint64(len(item))), item...), number)
}

// place returns the offset at which an item is in a leaf, or would be.
func place(leaf, item []byte) (at int, there bool) {
	for at = 1; at < len(leaf); {
		other, end := itemAt(leaf, at)
		if order := bytes.Compare(other, item); order >= 0 {
			return at, order == 0
		}
		at = pass(leaf, end)
	}
	return at, false
}

// part returns the offset of the entry below which an item is, or would be.
func part(node, item []byte) (at int) {
	_, _, next := read(node, 1)
	for at = 1; next < len(node); {
		bound, end := itemAt(node, next)
		if bytes.Compare(bound, item) > 0 {
			break
		}
		at, next = next, pass(node, end)
	}
	return at
}

func (b *Bags) page(id int64) []byte {
	node, _ := b.pages.Get(uint64(id))
	return node
}

// edit returns a node for changing, until the next one is used.
func (b *Bags) edit(key []byte, id uint64) *[]byte {
	if id == root {
		return b.roots.At(key)
	}
	return b.pages.Entry(id)
}

// descend finds the leaf of an item, which is nil in an empty bag. It leaves the way in b.path.
func (b *Bags) descend(key, item []byte) (id uint64, node []byte) {
	node, _ = b.roots.Peek(key)
	for b.path = b.path[:0]; len(node) > 0 && node[0] > 0; {
		at := part(node, item)
		b.path = append(b.path, turn{id, at})
		_, below, _ := read(node, at)
		id, node = uint64(below), b.page(below)
	}
	return id, node
}

// Weight returns that of an item; 0 if the bag has none.
func (b *Bags) Weight(key, item []byte) (weight int64) {
	_, leaf := b.descend(key, item)
	if at, there := place(leaf, item); there {
		_, weight, _ = read(leaf, at)
	}
	return weight
}

// Empty reports whether a key has no item.
func (b *Bags) Empty(key []byte) bool {
	_, there := b.roots.Peek(key)
	return !there
}

// Add adds n, which is not 0, to the weight of an item, and returns the sum. The item must not be a
// part of the bag.
func (b *Bags) Add(key, item []byte, n int64) (weight int64) {
	id, _ := b.descend(key, item)
	leaf := b.edit(key, id)
	if len(*leaf) == 0 {
		*leaf = append(take(&b.small, len(item)+8), 0)
	}
	at, there := place(*leaf, item)
	end := at
	if there {
		_, weight, end = read(*leaf, at)
	}
	if weight += n; weight == 0 {
		*leaf = append((*leaf)[:at], (*leaf)[end:]...)
		b.shrink(key, id, leaf)
		return 0
	}
	b.entry = appendEntry(b.entry[:0], item, weight)
	last := at == len(*leaf)
	if *leaf = slices.Replace(*leaf, at, end, b.entry...); len(*leaf) > b.leafSize {
		b.split(key, leaf, last)
	}
	return weight
}

// split divides the leaf at the end of b.path, and each node above that this makes too large.
// Items that come in order are each the last of their leaf, and leave full ones behind.
func (b *Bags) split(key []byte, node *[]byte, last bool) {
	for depth := len(b.path); ; depth-- {
		height := (*node)[0]
		before, at := b.middle(*node, last && height == 0)
		if at == 0 {
			return
		}
		bound, _ := itemAt(*node, at)
		if height == 0 {
			prior, _ := itemAt(*node, before)
			bound = bound[:shared(prior, bound)+1]
		}
		later := b.newNode(height, (*node)[at:])
		b.entry = append(binary.AppendUvarint(b.entry[:0], uint64(len(bound))), bound...)
		*node = (*node)[:at]
		if depth == 0 {
			first := b.addPage(b.newNode(height, (*node)[1:]))
			second := b.addPage(later)
			node = b.edit(key, root)
			*node = append(appendEntry(append((*node)[:0], height+1), nil, first), binary.AppendVarint(b.entry, second)...)
			return
		}
		b.entry = binary.AppendVarint(b.entry, b.addPage(later))
		above := b.path[depth-1]
		node = b.edit(key, above.id)
		_, _, next := read(*node, above.at)
		*node = slices.Insert(*node, next, b.entry...)
	}
}

// middle returns the offsets of the two entries between which a node is split; 0 if it stays whole.
// Each part of an inner node has two entries, or large items would make a tree as deep as it is wide.
func (b *Bags) middle(node []byte, atEnd bool) (before, at int) {
	size, least := b.leafSize, 1
	if node[0] > 0 {
		size, least = b.innerSize, 2
	}
	if len(node) <= size {
		return 0, 0
	}
	entries := 0
	for next := 1; next < len(node); entries++ {
		_, _, next = read(node, next)
	}
	if entries < 2*least {
		return 0, 0
	}
	at = 1
	for i := 0; i < least || i < entries-least && (atEnd || at < len(node)/2); i++ {
		before = at
		_, _, at = read(node, at)
	}
	return before, at
}

// shared returns the length of the longest common beginning.
func shared(a, b []byte) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

func (b *Bags) newNode(height byte, entries []byte) []byte {
	return append(append(take(&b.large, b.leafSize+smallSize), height), entries...)
}

func (b *Bags) addPage(node []byte) int64 {
	id := b.pages.NextNumber() + 1
	b.pages.Put(id, node)
	return int64(id)
}

// shrink removes the leaf at the end of b.path if it is empty, and the nodes that this makes needless.
func (b *Bags) shrink(key []byte, id uint64, node *[]byte) {
	for depth := len(b.path); len(*node) == 1; depth-- {
		if b.drop(key, id, *node); depth == 0 {
			return
		}
		above := b.path[depth-1]
		id, node = above.id, b.edit(key, above.id)
		_, _, next := read(*node, above.at)
		*node = append((*node)[:above.at], (*node)[next:]...)
	}
	for id == root && (*node)[0] > 0 {
		_, only, next := read(*node, 1)
		if next < len(*node) {
			return
		}
		below := b.page(only)
		node = b.edit(key, root)
		*node = append((*node)[:0], below...)
		b.drop(key, uint64(only), below)
		node = b.edit(key, root)
	}
}

// drop deletes a node. A snapshot has encoded it by then, so its memory is free.
func (b *Bags) drop(key []byte, id uint64, node []byte) {
	if id == root {
		b.roots.Delete(unsafe.String(unsafe.SliceData(key), len(key)))
	} else {
		b.pages.Delete(id)
	}
	switch size := cap(node); {
	case size <= smallSize && len(b.small) < maxSpare:
		b.small = append(b.small, node[:0])
	case size > b.leafSize && size <= 2*b.leafSize && len(b.large) < maxSpare:
		b.large = append(b.large, node[:0])
	}
}

func take(spare *[][]byte, size int) (node []byte) {
	if n := len(*spare); n > 0 {
		node, *spare = (*spare)[n-1], (*spare)[:n-1]
		return node
	}
	return make([]byte, 0, size)
}

// Clear removes all items of a key.
func (b *Bags) Clear(key []byte) {
	if node, there := b.roots.Peek(key); there {
		b.clear(key, root, node)
	}
}

func (b *Bags) clear(key []byte, id uint64, node []byte) {
	for at := 1; node[0] > 0 && at < len(node); {
		var below int64
		_, below, at = read(node, at)
		b.clear(key, uint64(below), b.page(below))
	}
	b.drop(key, id, node)
}

// Reset removes all items of all keys.
func (b *Bags) Reset() {
	for key := range b.roots.All() {
		b.roots.Delete(key)
	}
	for id := range b.pages.All() {
		b.pages.Delete(id)
	}
}
