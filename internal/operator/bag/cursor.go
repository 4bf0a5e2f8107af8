package bag

// A Cursor passes over the items of a bag, in their order. The bag must not change meanwhile; others may.
type Cursor struct {
	Item   []byte // a part of the bag; nil after the last one
	Weight int64

	of   *Bags
	path []rest // from the root to a leaf
}

// A rest is the entries of a node from one on.
type rest struct {
	node
	next int
}

// First moves to the first item of a key.
func (c *Cursor) First(b *Bags, key []byte) {
	c.of, c.path = b, c.path[:0]
	if n := b.root(key); n != nil {
		c.path = append(c.path, rest{n, 0})
	}
	c.Next()
}

// Seek moves to the first item of a key that is not before one.
func (c *Cursor) Seek(b *Bags, key, item []byte) {
	c.of, c.path = b, c.path[:0]
	n := b.root(key)
	for n != nil && n.height() > 0 {
		i := n.part(item)
		c.path = append(c.path, rest{n, i + 1})
		_, n = b.below(n, i)
	}
	if n != nil {
		i, _ := n.search(item, 0)
		c.path = append(c.path, rest{n, i})
	}
	c.Next()
}

// Last moves to the last item of a key.
func (c *Cursor) Last(b *Bags, key []byte) {
	c.of, c.path = b, c.path[:0]
	n := b.root(key)
	for n != nil && n.height() > 0 {
		_, n = b.below(n, n.count()-1)
	}
	if n != nil {
		c.path = append(c.path, rest{n, n.count() - 1})
	}
	c.Next()
}

// Valid reports whether the cursor is at an item.
func (c *Cursor) Valid() bool { return c.Item != nil }

// Next moves to the next item.
func (c *Cursor) Next() {
	for len(c.path) > 0 {
		r := &c.path[len(c.path)-1]
		switch r.next++; {
		case r.next > r.count():
			c.path = c.path[:len(c.path)-1]
		case r.height() == 0:
			c.Item, c.Weight = r.entry(r.next - 1)
			return
		default:
			_, below := c.of.below(r.node, r.next-1)
			c.path = append(c.path, rest{below, 0})
		}
	}
	c.Item, c.Weight = nil, 0
}

// Set moves to where another cursor is.
func (c *Cursor) Set(to *Cursor) {
	c.Item, c.Weight, c.of, c.path = to.Item, to.Weight, to.of, append(c.path[:0], to.path...)
}
