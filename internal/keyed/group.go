package keyed

import "unsafe"

// A Group is some keys that are looked up together, one stage of the search at a time: all hashes, all slots, all cells. The loads of a
// stage do not depend on each other, so the processor waits for many cache misses at once. This is group prefetching (Chen, Ailamaki, Gibbons
// and Mowry, "Improving Hash Join Performance through Prefetching", ICDE 2004), with plain loads.
type Group struct {
	keys   keyArray
	hashes [GroupSize]uint64
	heads  [GroupSize]uint64
	cells  [GroupSize]*cell // of the keys; nil: the key is new, or shares its tag with another one
	left   uint64           // Map.left, for which the cells hold
	sum    uint64           // of what was loaded, or the compiler would leave the loads out
}

// GroupSize is how many keys a group has at most.
const GroupSize = 64

// A keyArray is keys of a map's type in memory. A []byte begins like a string, and so is one here.
type keyArray struct {
	first  unsafe.Pointer
	stride uintptr
}

func (a keyArray) at(i int) unsafe.Pointer { return unsafe.Add(a.first, uintptr(i)*a.stride) }
func (a keyArray) text(i int) string       { return *(*string)(a.at(i)) }

// LookUp makes a group of the first of n keys, and returns how many these are.
func (m *Map) LookUp(g *Group, keys unsafe.Pointer, stride uintptr, n int) int {
	n = min(n, GroupSize)
	g.keys, g.left = keyArray{keys, stride}, m.left
	m.hashAll(g, n)
	m.locateAll(g, n)
	m.compareAll(g, n)
	if m.mayMiss() {
		m.disk.fetchGroup(g, n)
	}
	h := m.tracker
	tracked := h != nil && (h.caller.kind != forBatch || h.Use&(Keyed|Batched|Broadcast) != Keyed|Batched)
	if tracked || m.use.journal != nil {
		clear(g.cells[:n]) // each key goes through Entry
	}
	return n
}

// preload brings the slots and cells of some text keys to the processor's cache.
func (m *Map) preload(keys [][]byte) {
	var g Group
	for first := 0; first < len(keys); first += GroupSize {
		n := min(GroupSize, len(keys)-first)
		g.keys = keyArray{unsafe.Pointer(&keys[first]), unsafe.Sizeof(keys[0])}
		m.hashAll(&g, n)
		m.locateAll(&g, n)
	}
}

func (m *Map) hashAll(g *Group, n int) {
	kind, keys, hashes, heads := &m.kind, g.keys, g.hashes[:n], g.heads[:n]
	if !kind.text {
		for i := range hashes {
			head := kind.load(keys.at(i))
			hashes[i], heads[i] = hashNumber(kind, head), head
		}
		return
	}
	for i := range hashes {
		if key := keys.text(i); len(key) <= 8 { // probeText, without its call
			head := headOf(bytesOf(key))
			hashes[i], heads[i] = hashNumber(kind, head), head
		} else {
			q := probeText(kind, key)
			hashes[i], heads[i] = q.hash, q.head
		}
	}
}

// locateAll finds the first cell with the tag of each key.
func (m *Map) locateAll(g *Group, n int) {
	var sum uint64
	hashes, cells, dir, shift := g.hashes[:n], g.cells[:n], m.index.dir, m.index.shift&63
	for _, hash := range hashes {
		sum += dir[hash>>shift].slots[tagOf(hash)%segmentSlots]
	}
	for i, hash := range hashes {
		cells[i] = nil
		if at := dir[hash>>shift].tagged(hash); at != 0 {
			cells[i] = m.cell(at)
		}
	}
	for _, c := range cells {
		if c != nil {
			sum += c.head
		}
	}
	g.sum = sum
}

// compareAll forgets the cells that have other keys.
func (m *Map) compareAll(g *Group, n int) {
	cells, heads, text := g.cells[:n], g.heads[:n], m.kind.text
	for i, c := range cells {
		q := probe{head: heads[i]}
		if text {
			q.text = g.keys.text(i)
		}
		if c != nil && !c.is(q) {
			cells[i] = nil
		}
	}
}

// Marked returns the value of a key of a group if its entry is marked changed already, else nil. The map may have changed since the group was
// made. The compiler inlines it.
func (m *Map) Marked(g *Group, i int) unsafe.Pointer {
	if c := g.cells[i]; c != nil && g.left == m.left && c.mark == m.epoch {
		return c.value()
	}
	return nil
}

// Member is Entry for a key of a group.
func (m *Map) Member(g *Group, i int) unsafe.Pointer {
	if m.disk != nil && !m.use.stable { // Entry makes the loans
		if c := g.cells[i]; c != nil && g.left == m.left && m.disk.noted(c) {
			m.disk.pinWritten(c)
			return c.value()
		}
	}
	return m.Entry(m.probeIn(g, i))
}

func (m *Map) probeIn(g *Group, i int) probe {
	q := probe{hash: g.hashes[i], head: g.heads[i]}
	if m.kind.text {
		q.text = g.keys.text(i)
	}
	return q
}
