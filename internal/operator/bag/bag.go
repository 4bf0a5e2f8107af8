// Package bag keeps ordered rows under a key, as keyed state in memory or on disk.
//
// A bag holds items, which are bytes, each with a weight that is not zero. It is a B+ tree whose
// nodes are values of two ordinary maps: the roots by key, and all other nodes by number. So
// snapshots, changelogs, standbys and the disk need know nothing of it (docs/design/state.md,
// docs/design/tables.md). A small bag is one entry. A change costs the logarithm of a bag's size, and
// rewrites one node. No node is empty, and nodes are not joined.
//
// Bags belong to the goroutine of their store.
package bag

import (
	"errors"
	"unsafe"

	"github.com/askback/askback/state"
)

// Bags are the bags of one step in one task.
type Bags struct {
	roots *state.Map[string, []byte]
	pages *state.Map[uint64, []byte]

	nodeSize     int // bytes from which a node is split
	path         []turn
	entry        []byte
	small, large [][]byte // memory of nodes, to use again
}

// A turn is one step on the way to a leaf: a node, and the entry that was taken.
type turn struct {
	id    uint64
	entry int
}

const (
	root      = 0 // in place of a page's number
	smallSize = 128
	maxSpare  = 512
)

// Open opens bags whose nodes have about so many bytes. Each changed node is stored whole.
func Open(in state.Opener, name string, nodeSize int) (*Bags, error) {
	roots, err1 := state.Open[string, []byte](in, name)
	pages, err2 := state.Open[uint64, []byte](in, name+"-pages")
	return &Bags{roots: roots, pages: pages, nodeSize: nodeSize}, errors.Join(err1, err2)
}

// root returns that of a key; nil if it has no item.
func (b *Bags) root(key []byte) node {
	n, _ := b.roots.Peek(key)
	return n
}

// below returns the node that an entry of another one names.
func (b *Bags) below(n node, entry int) (uint64, node) {
	_, id := n.entry(entry)
	page, _ := b.pages.Get(uint64(id))
	return uint64(id), page
}

// edit returns a node for changing, until the next one is used.
func (b *Bags) edit(key []byte, id uint64) *node {
	if id == root {
		return (*node)(b.roots.At(key))
	}
	return (*node)(b.pages.Entry(id))
}

// descend finds the leaf of an item, which is nil in an empty bag. It leaves the way in b.path.
func (b *Bags) descend(key, item []byte) (id uint64, n node) {
	for n, b.path = b.root(key), b.path[:0]; n != nil && n.height() > 0; {
		i := n.part(item)
		b.path = append(b.path, turn{id, i})
		id, n = b.below(n, i)
	}
	return id, n
}

// Weight returns that of an item; 0 if the bag has none.
func (b *Bags) Weight(key, item []byte) (weight int64) {
	if _, leaf := b.descend(key, item); leaf != nil {
		if i, there := leaf.search(item, 0); there {
			_, weight = leaf.entry(i)
		}
	}
	return weight
}

// Empty reports whether a key has no item.
func (b *Bags) Empty(key []byte) bool { return b.root(key) == nil }

// Add adds n, which is not 0, to the weight of an item, and returns the sum. The item must not be a
// part of the bag.
func (b *Bags) Add(key, item []byte, n int64) (weight int64) {
	id, _ := b.descend(key, item)
	leaf := b.edit(key, id)
	if len(*leaf) == 0 {
		*leaf = emptyNode(take(&b.small, len(item)+4*word), 0)
	}
	i, there := leaf.search(item, 0)
	old := 0
	if there {
		_, weight = leaf.entry(i)
		old = 1
	}
	if weight += n; weight == 0 {
		*leaf = leaf.replace(i, old, nil)
		b.shrink(key, id, leaf)
		return 0
	}
	b.entry = appendEntry(b.entry[:0], item, weight)
	if *leaf = leaf.replace(i, old, b.entry); len(*leaf) > b.nodeSize {
		b.split(key, leaf, i == leaf.count()-1)
	}
	return weight
}

// split divides the leaf at the end of b.path, and each node above that this makes too large.
// Items that come in order are each the last of their leaf, and leave full ones behind. Each part
// of an inner node has two entries, or large items would make a tree as deep as it is wide.
func (b *Bags) split(key []byte, n *node, last bool) {
	for depth, least := len(b.path), 1; len(*n) > b.nodeSize && n.count() >= 2*least; depth, least = depth-1, 2 {
		height, half := n.height(), n.count()/2
		if last && height == 0 {
			half = n.count() - 1
		}
		later := n.slice(b.memory(), half, n.count())
		bound, _ := later.entry(0)
		if prior, _ := n.entry(half - 1); height == 0 {
			bound = bound[:shared(prior, bound)+1]
		}
		if depth == 0 {
			first := b.addPage(n.slice(b.memory(), 0, half))
			b.entry = appendEntry(b.entry[:0], bound, b.addPage(later))
			n = b.edit(key, root)
			*n = emptyNode(*n, height+1).replace(0, 0, b.entry)
			*n = n.replace(0, 0, appendEntry(b.entry[:0], nil, first))
			return
		}
		*n = n.slice(*n, 0, half)
		b.entry = appendEntry(b.entry[:0], bound, b.addPage(later))
		above := b.path[depth-1]
		n = b.edit(key, above.id)
		*n = n.replace(above.entry+1, 0, b.entry)
	}
}

// shared returns the length of the longest common beginning.
func shared(a, b []byte) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

func (b *Bags) memory() []byte { return take(&b.large, b.nodeSize+smallSize) }

func take(spare *[][]byte, size int) (memory []byte) {
	if n := len(*spare); n > 0 {
		memory, *spare = (*spare)[n-1], (*spare)[:n-1]
		return memory
	}
	return make([]byte, 0, size)
}

func (b *Bags) addPage(n node) int64 {
	id := b.pages.NextNumber() + 1
	b.pages.Put(id, n)
	return int64(id)
}

// shrink removes the leaf at the end of b.path if it is empty, and the nodes that this makes needless.
func (b *Bags) shrink(key []byte, id uint64, n *node) {
	for depth := len(b.path); n.count() == 0; depth-- {
		if b.drop(key, id, *n); depth == 0 {
			return
		}
		above := b.path[depth-1]
		id, n = above.id, b.edit(key, above.id)
		*n = n.replace(above.entry, 1, nil)
	}
	for id == root && n.height() > 0 && n.count() == 1 {
		only, below := b.below(*n, 0)
		n = b.edit(key, root)
		*n = append((*n)[:0], below...)
		b.drop(key, only, below)
		n = b.edit(key, root)
	}
}

// drop deletes a node. A snapshot has encoded it by then, so its memory is free.
func (b *Bags) drop(key []byte, id uint64, n node) {
	if id == root {
		b.roots.Delete(unsafe.String(unsafe.SliceData(key), len(key)))
	} else {
		b.pages.Delete(id)
	}
	switch size := cap(n); {
	case size <= smallSize && len(b.small) < maxSpare:
		b.small = append(b.small, n[:0])
	case size > b.nodeSize && size <= 2*b.nodeSize && len(b.large) < maxSpare:
		b.large = append(b.large, n[:0])
	}
}

// Clear removes all items of a key.
func (b *Bags) Clear(key []byte) {
	if n := b.root(key); n != nil {
		b.clear(key, root, n)
	}
}

func (b *Bags) clear(key []byte, id uint64, n node) {
	for i := 0; n.height() > 0 && i < n.count(); i++ {
		id, below := b.below(n, i)
		b.clear(key, id, below)
	}
	b.drop(key, id, n)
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
