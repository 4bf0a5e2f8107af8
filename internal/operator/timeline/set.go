package timeline

import (
	"math"
	"math/bits"
	"slices"
)

// An Item is an element of a set. Items are ordered, and told apart, by At and then by Number.
type Item struct {
	At     int64
	Number uint64 // less than math.MaxUint64
	Value  uint64
}

func (a Item) before(b Item) bool { return a.At < b.At || a.At == b.At && a.Number < b.Number }

// All items lie between these.
var (
	lowest  = Item{At: math.MinInt64}
	highest = Item{At: math.MaxInt64, Number: math.MaxUint64}
)

// A Set is a node of a B+ tree of items, whose lower nodes are the pages of an Index. A short one is
// a sorted slice and no more. The zero Set is empty. The fields are stored under their names.
//
// No page is empty. Pages are not joined, since most items leave from the front; but see Follow.
type Set struct {
	// Above the leaves each item has a page as its Value, and is a lower bound of that page. The
	// bound of the first one does not count.
	Items  []Item
	Height uint8
}

const (
	minWidth = 3
	maxWidth = 63 // a changed page is stored whole
	root     = 0  // in place of a page's id
)

// Empty reports whether there is no item.
func (s *Set) Empty() bool { return len(s.Items) == 0 }

// upTo returns how many items are not after one. Most come in order, so it looks at the end first.
// The search has no branch that depends on the items, since half of those would be mispredicted.
func upTo(items []Item, it Item) int {
	n := len(items)
	if n == 0 || !it.before(items[n-1]) {
		return n
	}
	const sign = 1 << 63
	low := 0
	for ; n > 1; n -= n >> 1 {
		other := &items[low+n>>1-1]
		_, before := bits.Sub64(it.Number, other.Number, 0)
		_, before = bits.Sub64(uint64(it.At)^sign, uint64(other.At)^sign, before)
		low += n >> 1 & (int(before) - 1)
	}
	return low
}

// place returns where an item is in a leaf, or would be.
func (s *Set) place(it Item) (i int, there bool) {
	if i = upTo(s.Items, it); i > 0 && !s.Items[i-1].before(it) {
		return i - 1, true
	}
	return i, false
}

// part returns which of the pages below a node holds an item, or would.
func (s *Set) part(it Item) int { return upTo(s.Items[1:], it) }

// put adds an item to a leaf, or replaces it, and returns its place.
func (s *Set) put(it Item) int {
	i, there := s.place(it)
	if !there {
		if s.Items = append(s.Items, it); i < len(s.Items)-1 {
			copy(s.Items[i+1:], s.Items[i:])
		}
	}
	s.Items[i] = it
	return i
}

func (s *Set) cut(from, to int) { s.Items = append(s.Items[:from], s.Items[to:]...) }

func (x *Index) read(id uint64) Set {
	page, _ := pagesOf(x).Get(id)
	return page
}

// edit returns a node of a set for changing, until the next page is used.
func (x *Index) edit(s *Set, id uint64) *Set {
	if id == root {
		return s
	}
	return pagesOf(x).Entry(id)
}

// A turn is one step on the way to a leaf: a node, and which of its pages was taken.
type turn struct {
	id   uint64
	part int
}

// descend finds the leaf of an item, and leaves the way in x.path.
func (x *Index) descend(s Set, it Item) (id uint64) {
	for x.path = x.path[:0]; s.Height > 0; s = x.read(id) {
		i := s.part(it)
		x.path = append(x.path, turn{id, i})
		if id = s.Items[i].Value; s.Height == 1 {
			break
		}
	}
	return id
}

// Put adds an item to a set, or replaces it.
func (x *Index) Put(s *Set, it Item) {
	if s.Items == nil {
		s.Items = append(x.room(small), it)
		return
	}
	node := x.edit(s, x.descend(*s, it))
	i := node.put(it)
	for depth := len(x.path); len(node.Items) > x.width; depth-- {
		half := len(node.Items) / 2
		bound := node.Items[half]
		if node.Height == 0 && i == len(node.Items)-1 { // items that come in order leave full pages
			half, bound = i, Item{At: node.Items[i-1].At, Number: node.Items[i-1].Number + 1}
		}
		later := Set{append(x.room(large), node.Items[half:]...), node.Height}
		node.Items = node.Items[:half]
		if bound.Value = x.addPage(later); depth == 0 {
			*s = Set{append(x.room(small), Item{Value: x.addPage(*s)}, bound), s.Height + 1}
			return
		}
		above := x.path[depth-1]
		node = x.edit(s, above.id)
		node.Items = slices.Insert(node.Items, above.part+1, bound)
	}
}

func (x *Index) addPage(page Set) (id uint64) {
	id = x.pages.NextNumber() + 1
	pagesOf(x).Put(id, page)
	return id
}

// Delete removes an item from a set, if it is there.
func (x *Index) Delete(s *Set, it Item) {
	id := x.descend(*s, it)
	node := x.edit(s, id)
	if i, there := node.place(it); there {
		node.cut(i, i+1)
		x.shrink(s, id, node)
	}
}

// DropWhile removes items from the front as long as drop reports true. Drop must not use the index.
func (x *Index) DropWhile(s *Set, drop func(Item) bool) {
	for !s.Empty() {
		id := x.descend(*s, lowest)
		node := x.edit(s, id)
		for i, it := range node.Items {
			if !drop(it) {
				node.cut(0, i)
				return
			}
		}
		node.Items = node.Items[:0]
		x.shrink(s, id, node)
	}
}

// dropLeaf removes the leaf of an item.
func (x *Index) dropLeaf(s *Set, it Item) {
	id := x.descend(*s, it)
	node := x.edit(s, id)
	node.Items = node.Items[:0]
	x.shrink(s, id, node)
}

// shrink removes the leaf at the end of x.path if it is empty, and the nodes that this makes needless.
func (x *Index) shrink(s *Set, id uint64, node *Set) {
	for depth := len(x.path); node.Empty(); depth-- {
		if x.recycle(node); depth == 0 {
			return
		}
		pagesOf(x).Delete(id)
		above := x.path[depth-1]
		id, node = above.id, x.edit(s, above.id)
		node.cut(above.part, above.part+1)
	}
	for s.Height > 0 && len(s.Items) == 1 {
		only := s.Items[0].Value
		x.recycle(s)
		*s = *pagesOf(x).Entry(only)
		pagesOf(x).Delete(only)
	}
}

// dropBelow removes the pages of a set.
func (x *Index) dropBelow(s Set) {
	for i := 0; s.Height > 0 && i < len(s.Items); i++ {
		x.dropBelow(x.read(s.Items[i].Value))
		pagesOf(x).Delete(s.Items[i].Value)
	}
}

// The sizes of spare memory. What is beyond their bounds is left to the collector.
const (
	small, maxSmall = 0, 4096
	large, maxLarge = 1, 256
)

func (x *Index) room(size int) (items []Item) {
	if n := len(x.spare[size]); n > 0 {
		items, x.spare[size] = x.spare[size][n-1], x.spare[size][:n-1]
		return items
	}
	return make([]Item, 0, size*x.width+1)
}

// recycle empties a node that is being changed, so that no snapshot has still to encode its items.
func (x *Index) recycle(node *Set) {
	switch n := cap(node.Items); {
	case n > x.width && len(x.spare[large]) < maxLarge:
		x.spare[large] = append(x.spare[large], node.Items[:0])
	case n <= 16 && len(x.spare[small]) < maxSmall:
		x.spare[small] = append(x.spare[small], node.Items[:0])
	}
	*node = Set{}
}

// Has reports whether a set has an item.
func (x *Index) Has(s Set, it Item) bool {
	if id := x.descend(s, it); id != root {
		s = x.read(id)
	}
	_, there := s.place(it)
	return there
}

// UpTo returns the last item whose time is at or less, and whether there is one.
func (x *Index) UpTo(s Set, at int64) (Item, bool) {
	bound := Item{At: at, Number: math.MaxUint64}
	if s.Height == 0 {
		if n := upTo(s.Items, bound); n > 0 {
			return s.Items[n-1], true
		}
		return Item{}, false
	}
	for i := s.part(bound); i >= 0; i-- {
		if it, ok := x.UpTo(x.read(s.Items[i].Value), at); ok {
			return it, true
		}
	}
	return Item{}, false
}

// From returns the first item whose time is at or more, and whether there is one.
func (x *Index) From(s Set, at int64) (first Item, ok bool) {
	x.Each(s, at, End, func(it Item) bool {
		first, ok = it, true
		return false
	})
	return first, ok
}

// Each yields the items from one time to another, both included. It reports false if yield did, which
// must not change the set.
func (x *Index) Each(s Set, first, last int64, yield func(Item) bool) bool {
	if s.Height == 0 {
		for i, _ := s.place(Item{At: first}); i < len(s.Items) && s.Items[i].At <= last; i++ {
			if !yield(s.Items[i]) {
				return false
			}
		}
		return true
	}
	for i := s.part(Item{At: first}); i < len(s.Items) && (i == 0 || s.Items[i].At <= last); i++ {
		if !x.Each(x.read(s.Items[i].Value), first, last, yield) {
			return false
		}
	}
	return true
}
