package keyed

import "slices"

// So many pointers of each sort stay valid: pinned in a map of user code, and fewPinned in any other.
const (
	pinned    = 16
	fewPinned = 4
)

// pins are the cells whose values a map has handed out last. They are neither evicted nor moved: a
// step holds a pointer into one map while it, or a step fused with it, uses others at any length.
type pins struct {
	written, seen [pinned]*cell
	writes, reads uint32
	unused        uint32 // the bits of an index that are always 0; see limitPins
}

// limitPins decides how many pins the map uses.
func (h *cache) limitPins() {
	switch {
	case h.d.settings.Strict:
		h.unused = pinned - 1
	case h.m.use.stable:
		h.unused = 0
	default:
		h.unused = pinned - fewPinned
	}
}

func (p *pins) holds(c *cell) bool {
	n := pinned - p.unused
	return slices.Contains(p.written[:n], c) || slices.Contains(p.seen[:n], c)
}

func (p *pins) pinRead(c *cell) {
	p.reads++
	p.seen[p.reads%pinned&^p.unused] = c
}

func (h *cache) pinWritten(c *cell) {
	c.countUse()
	h.writes++
	pin := &h.written[h.writes%pinned&^h.unused]
	old := *pin
	*pin = c
	// A value is weighed after its first change since Freeze, and after one in 32 of the others.
	if !h.m.memory.bytes && old != nil && (old.has(unweighed) || h.writes*0x9e3779b9 < 1<<27) {
		h.weigh(old)
		h.d.makeRoom()
	}
}

// unpin ends all pins, between calls of the operator.
func (h *cache) unpin() {
	for _, c := range h.written {
		if c != nil {
			h.weigh(c)
		}
	}
	h.written, h.seen = [pinned]*cell{}, [pinned]*cell{}
}

// makeRoom may move or evict any cell of the store that is neither pinned nor lent.
func (d *diskStore) makeRoom() {
	if d.used-d.loans.aside > d.settings.Cache {
		d.evict()
	}
}

// evict ends the oldest chunk. Its entries that were in use move to the newest one, so that may gain
// nothing, and the next call goes on. Only caches that are far too large are cut down at once.
func (d *diskStore) evict() {
	d.check()
	most := d.settings.Cache + d.settings.Cache/8
	for n, first := d.chunks.Len(), true; n > 0 && (first || d.used-d.loans.aside > most); n, first = n-1, false {
		k := d.chunks.Front().Value.(*chunk)
		k.cache.evict(k, first)
	}
	d.commit()
	d.check()
}

func (h *cache) evict(k *chunk, lenient bool) {
	if h.last == k {
		h.last = nil
	}
	sparse := 2*k.held < len(k.numbers) // to move all gains enough
	var aside int64
	for s := range k.slots {
		switch {
		case s.has(isLent):
			aside = max(aside, k.bytes) + s.weight()
		case h.holds(s.cell):
		case lenient && (s.has(usedTwice) || sparse && s.has(isLive)):
			h.move(s)
		default:
			h.drop(s)
		}
	}
	if k.held == 0 {
		if h.free(k); len(h.m.unused) == len(h.chunks)-1 && len(h.m.index.dir) > 2 {
			h.m.index, h.newest, h.gone = newIndex(0), nil, 0 // they do not shrink by themselves
		}
		return
	}
	h.d.loans.setAside(k, aside)
	h.d.chunks.MoveToBack(k.queued)
	for i := range place(len(k.numbers)) {
		if s := k.slot(i); !s.has(isHeld) && !h.m.memory.bytes {
			h.m.memory.zero(s.value()) // the chunk would keep what it refers to
		}
	}
}

// move gives a cell another round in the cache.
func (h *cache) move(s slot) {
	d, q := h.d, h.m.probeOf(s.cell)
	if d.thaw(s); d.sweeping != nil { // neither the snapshot nor the base will come to its new chunk
		d.writeBack(s)
	}
	to := h.newSlot(q)
	text := to.text
	h.m.memory.copy(to.cell, s.cell)
	to.text, to.of.numbers[to.i] = text, s.number()
	if to.setKind(s.kind()); to.has(usedTwice) {
		to.mark -= usedOnce
	}
	if s.has(d.changed) {
		to.setChanged(d.changed)
		to.mark |= isDirty
	}
	if s.has(isLive) && s.number() >= h.floor {
		h.newest[h.search(s.number())].at = to.place()
	}
	h.m.index.move(q.hash, s.place(), to.place())
	h.vacate(s)
}

// drop takes a cell out of the cache.
func (h *cache) drop(s slot) {
	hash := h.m.probeOf(s.cell).hash
	if d := h.d; s.has(isLive) {
		d.thaw(s)
		if d.writeBack(s); s.has(d.changed) {
			d.record(s.put(inLog), d.key, d.row)
		}
		h.raiseFloor(s.number() + 1)
		h.filter.add(hash)
		h.charge(-s.weight())
		h.lives--
	}
	h.m.index.remove(hash, s.place())
	h.vacate(s)
}
