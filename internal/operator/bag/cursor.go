package bag

// A Cursor passes over the items of a bag, in their order. The bag must not change meanwhile; others may.
type Cursor struct {
	Item   []byte // a part of the bag; nil after the last one
	Weight int64

	of   *Bags
	path []rest // from the root to a leaf
}

// A rest is the entries of a node from an offset on.
type rest struct {
	node []byte
	at   int
}

// First moves to the first item of a key.
func (c *Cursor) First(b *Bags, key []byte) { c.Seek(b, key, nil) }

// Seek moves to the first item of a key that is not before one.
func (c *Cursor) Seek(b *Bags, key, item []byte) {
	c.of, c.path = b, c.path[:0]
	node, there := b.roots.Peek(key)
	for there && node[0] > 0 {
		_, below, next := read(node, part(node, item))
		c.path, node = append(c.path, rest{node, next}), b.page(below)
	}
	if there {
		at, _ := place(node, item)
		c.path = append(c.path, rest{node, at})
	}
	c.Next()
}

// Last moves to the last item of a key.
func (c *Cursor) Last(b *Bags, key []byte) {
	c.of, c.path, c.Item = b, c.path[:0], nil
	for node, there := b.roots.Peek(key); there; node = b.page(c.Weight) {
		for at := 1; at < len(node); {
			c.Item, c.Weight, at = read(node, at)
		}
		if node[0] == 0 {
			return
		}
	}
}

// Valid reports whether the cursor is at an item.
func (c *Cursor) Valid() bool { return c.Item != nil }

// Next moves to the next item.
func (c *Cursor) Next() {
	for len(c.path) > 0 {
		r := &c.path[len(c.path)-1]
		if r.at == len(r.node) {
			c.path = c.path[:len(c.path)-1]
			continue
		}
		if c.Item, c.Weight, r.at = read(r.node, r.at); r.node[0] == 0 {
			return
		}
		c.path = append(c.path, rest{c.of.page(c.Weight), 1})
	}
	c.Item, c.Weight = nil, 0
}

// Set moves to where another cursor is.
func (c *Cursor) Set(to *Cursor) {
	c.Item, c.Weight, c.of, c.path = to.Item, to.Weight, to.of, append(c.path[:0], to.path...)
}
