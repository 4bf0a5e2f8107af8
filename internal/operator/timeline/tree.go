package timeline

// A Tree is a Set with an Index of its own, which no snapshot holds. The zero Tree is empty. Its
// methods are those of an Index.
type Tree struct {
	Set
	x Index
}

// Put adds an item, or replaces it.
func (t *Tree) Put(it Item) {
	if t.x.width = maxWidth; len(t.Items) == maxWidth { // most trees never need a page
		t.x.load()
	}
	t.x.Put(&t.Set, it)
}

// Delete removes an item, if it is there.
func (t *Tree) Delete(it Item) { t.x.Delete(&t.Set, it) }

// First returns the first item, and whether there is one.
func (t *Tree) First() (Item, bool) { return t.x.From(t.Set, lowest.At) }

// UpTo returns the last item whose time is at or less, and whether there is one.
func (t *Tree) UpTo(at int64) (Item, bool) { return t.x.UpTo(t.Set, at) }

// Each yields the items from one time to another, both included.
func (t *Tree) Each(first, last int64, yield func(Item) bool) { t.x.Each(t.Set, first, last, yield) }
