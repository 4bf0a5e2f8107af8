package state

import "unsafe"

// A group is some keys that are looked up together, one stage of the search at a time: all hashes, all slots, all cells. The loads of a
// stage do not depend on each other, so the processor waits for many cache misses at once. This is group prefetching (Chen, Ailamaki, Gibbons
// and Mowry, "Improving Hash Join Performance through Prefetching", ICDE 2004), with plain loads.
type group struct {
	probes [groupSize]probe
	places [groupSize]place // of the first entry with the key's tag; 0: there was none
	layout layout           // for which the places hold
	sum    uint64           // of what was loaded, or the compiler would leave the loads out
}

const groupSize = 64

// A layout differs from an earlier one of its table if an entry has left its place since.
type layout struct {
	deleted uint64
	moves   int
}

func (m *table) layout() layout { return layout{m.nextSeq - uint64(m.len), m.moves} }

// groupText prefetches the first keys, and returns how many.
func (m *table) groupText(g *group, keys [][]byte) int {
	m.wantText("AtEach", "EntryEach")
	n := min(len(keys), groupSize)
	for i, key := range keys[:n] {
		g.probes[i] = probeText(&m.kind, unsafe.String(unsafe.SliceData(key), len(key)))
	}
	m.prefetch(g, n)
	return n
}

// groupKeys is groupText for an array of n keys of the map's type, which have size bytes each.
func (m *table) groupKeys(g *group, keys unsafe.Pointer, n int, size uintptr) int {
	n = min(n, groupSize)
	for i := range n {
		g.probes[i] = m.probe(unsafe.Add(keys, uintptr(i)*size))
	}
	m.prefetch(g, n)
	return n
}

func (m *table) prefetch(g *group, n int) {
	var sum uint64
	probes, dir, shift := g.probes[:n], m.dir, m.shift&63
	for i := range probes {
		hash := probes[i].hash
		sum += dir[hash>>shift].slots[tagOf(hash)%segmentSlots]
	}
	for i := range probes {
		g.places[i] = m.tagged(probes[i].hash)
	}
	for _, at := range g.places[:n] {
		if at != 0 {
			sum += m.cell(at).head
		}
	}
	g.sum, g.layout = sum, m.layout()
}

// member is at for a key of a group. The map may have changed since the group was prefetched.
func (m *table) member(g *group, i int) unsafe.Pointer {
	if at := g.places[i]; at != 0 && g.layout == m.layout() {
		if c := m.cell(at); c.is(g.probes[i]) {
			if c.mark != m.epoch {
				m.touch(at, c)
			}
			return c.value()
		}
	}
	return m.at(g.probes[i])
}
