package keyed

import (
	"iter"
	"math"
	"sort"
	"unsafe"
)

// A Map is a state.Map of any type. It is not generic, and knows the values by their addresses only: code that is compiled for each
// type of a program's maps would take most of the time in which the program is compiled.
type Map struct {
	index    index
	rows     []unsafe.Pointer // by page number: the first of its cells
	stride   uintptr          // from a cell to the next one
	epoch    uint32           // goes up by one at each Begin
	unmarked uint32           // the last epoch in which a Watch has cleared a mark
	kind     keyKind
	disk     *cache  // nil: the map is in memory
	pages    []*page // by page number, beside rows

	unordered bool // see Unordered

	homes   *Homes // nil unless a Caller tracks the map
	tracker *Homes // the same, once the map is restored
	use     usage

	name    string
	memory  memory
	value   valueKind
	order   []uint32 // page numbers in order of insertion
	unused  []uint32 // page numbers to use again
	spare   []sparePage
	untidy  []uint64 // numbers of deleted entries whose pages wait for Store.Tidy
	keys    arena
	len     int
	nextSeq uint64
	moves   int    // goes up when entries move
	left    uint64 // goes up when an entry leaves its cell: it is deleted, or it or its page is moved
	text    int    // bytes of text keys
	near    int    // the place in order of the page that numbered looked at last

	// The order of insertion numbers the entries, and so determines which of them a snapshot holds.
	// Invariant: storedSeq <= frozenSeq <= nextSeq.
	storedSeq uint64 // entries below it are in the last stored snapshot
	frozenSeq uint64 // entries below it were there at the last Begin that was not aborted
	dirty     bool   // something has changed since Begin
	wasDirty  bool   // dirty at the last Begin

	snapshot progress
	watches  []*Watch
}

// A cell is an entry without its value, which follows it in memory. It is small, for a search is as slow as the memory it touches: all
// that a search does not need is in the page's books.
type cell struct {
	head uint64 // the first 8 bytes of a text key, or all of an integer
	text *byte  // the text of a text key

	_ [8 - unsafe.Sizeof(uintptr(0))]byte // with it the value is at a multiple of 8 on machines of 32 bits, too

	size uint32 // the length of a text key
	mark uint32 // the epoch in which the entry was last marked changed
}

const cellSize = unsafe.Sizeof(cell{})

func (c *cell) value() unsafe.Pointer { return unsafe.Add(unsafe.Pointer(c), cellSize) }
func (c *cell) key() string           { return unsafe.String(c.text, c.size) }

// A probe is what a search needs to know of a key.
type probe struct {
	hash, head uint64
	text       string // of a text key
}

// is reports whether the cell has the key. Most keys are short, and then it looks at nothing but their heads and lengths.
func (c *cell) is(q probe) bool {
	return c.head == q.head && int(c.size) == len(q.text) && (len(q.text) <= 8 || c.key() == q.text)
}

func (m *Map) cell(at place) *cell {
	return (*cell)(unsafe.Add(m.rows[at/pageSize], uintptr(at%pageSize)*m.stride))
}

// Probe returns what a search needs of the key at p.
func (m *Map) Probe(p unsafe.Pointer) probe {
	if m.kind.text {
		return probeText(&m.kind, *(*string)(p))
	}
	n := m.kind.load(p)
	return probe{hash: hashNumber(&m.kind, n), head: n}
}

// probeOf returns what a search needs to find an entry.
func (m *Map) probeOf(c *cell) probe {
	if m.kind.text {
		return probeText(&m.kind, c.key())
	}
	return probe{hash: hashNumber(&m.kind, c.head), head: c.head}
}

// setKey sets the key at p to that of an entry.
func (m *Map) setKey(p unsafe.Pointer, c *cell) {
	if m.kind.text {
		*(*string)(p) = c.key()
		return
	}
	m.kind.store(p, c.head)
}

// WantText panics in the name of a method unless the keys are texts.
func (m *Map) WantText(method, instead string) {
	if !m.kind.text {
		panic("state: map " + m.name + " has integer keys: use " + instead + ", not " + method)
	}
}

// At is Entry for a text key.
func (m *Map) At(key []byte) unsafe.Pointer {
	m.WantText("At", "Entry")
	return m.Entry(probeText(&m.kind, unsafe.String(unsafe.SliceData(key), len(key))))
}

// Peek is Get for a text key.
func (m *Map) Peek(key []byte) unsafe.Pointer {
	m.WantText("Peek", "Get")
	return m.Get(probeText(&m.kind, unsafe.String(unsafe.SliceData(key), len(key))))
}

// Get returns the value of a key for reading, or nil.
func (m *Map) Get(q probe) unsafe.Pointer {
	if h := m.tracker; h != nil && !h.passes(q) {
		return h.get(q)
	}
	if m.disk != nil {
		if s := m.disk.find(q); s.cell != nil {
			return m.handOut(s.cell)
		}
		return nil
	}
	at, c := m.find(q)
	if c == nil {
		return nil
	}
	if m.use.lends {
		m.lend(at, c)
	}
	return c.value()
}

func (m *Map) find(q probe) (place, *cell) {
	if m.index.omitted {
		return m.placeOf(q.head - 1)
	}
	s, tag := m.index.dir[q.hash>>(m.index.shift&63)], tagOf(q.hash)
	for i := tag; ; i++ {
		slot := s.slots[i%segmentSlots]
		if slot == 0 {
			return 0, nil
		}
		if uint32(slot>>32) != tag {
			continue
		}
		at := place(slot)
		if c := m.cell(at); c.is(q) {
			return at, c
		}
	}
}

// Entry returns the value of a key for changing, and makes the entry if need be. It repeats find: a
// call less where it counts.
func (m *Map) Entry(q probe) unsafe.Pointer {
	if j := m.use.journal; j.records() {
		return j.entry(m, q)
	}
	if h := m.tracker; h != nil && !h.passes(q) {
		return h.entry(q)
	}
	s, tag := m.index.dir[q.hash>>(m.index.shift&63)], tagOf(q.hash)
	for i := tag; ; i++ {
		slot := s.slots[i%segmentSlots]
		if slot == 0 {
			return m.insert(q)
		}
		if uint32(slot>>32) != tag {
			continue
		}
		at := place(slot)
		if c := m.cell(at); c.is(q) {
			if c.mark != m.epoch {
				m.touch(at, c)
			}
			return c.value()
		}
	}
}

func (m *Map) insert(q probe) unsafe.Pointer {
	if m.disk != nil {
		return m.disk.miss(q)
	}
	if m.index.omitted && q.head != m.nextSeq+1 {
		if c := m.atSerial(q); c != nil {
			return c.value()
		}
	}
	at, c := m.append(q, m.nextSeq)
	if !m.index.omitted {
		m.index.insert(slotOf(q.hash, at))
	}
	m.pages[at/pageSize].changed.set(at % pageSize)
	c.mark = m.epoch
	m.dirty = true
	return c.value()
}

// touch marks an entry changed. If a frozen snapshot has still to encode it, it is encoded now, as it was.
func (m *Map) touch(at place, c *cell) {
	if m.disk != nil {
		m.disk.touch(at, c)
		return
	}
	p, i := m.pages[at/pageSize], at%pageSize
	if p.pending.has(i) {
		p.pending.clear(i)
		m.snapshot.left--
		m.snapshot.addOutOfTurn(m.opOf(p.seqs[i], true), p.seqs[i], c)
	}
	if len(m.watches) > 0 {
		m.outdate(p.seqs[i])
	}
	p.changed.set(i)
	c.mark = m.epoch
	m.dirty = true
}

// append puts a new entry at the end. The index does not have it yet.
func (m *Map) append(q probe, seq uint64) (place, *cell) {
	if uint64(len(q.text)) > math.MaxUint32 {
		panic("state: map " + m.name + ": a key has more than 4 GiB: take a shorter one, such as a hash")
	}
	id := m.lastPage()
	p := m.pages[id]
	i := place(len(p.seqs))
	at := place(id)*pageSize + i
	c := m.cell(at)
	c.head, c.mark = q.head, 0 // a dead entry may have been here
	if m.kind.text {
		m.own(c, q.text)
		m.text += len(q.text)
	}
	p.seqs = append(p.seqs, seq)
	p.live.set(i)
	p.lives++
	m.nextSeq = seq + 1
	m.len++
	return at, c
}

// own gives a cell a text key, whose bytes it copies to the arena.
func (m *Map) own(c *cell, key string) {
	key = m.keys.own(key)
	c.text, c.size = unsafe.StringData(key), uint32(len(key))
}

// Delete removes a key, and reports whether it was there.
func (m *Map) Delete(q probe) bool {
	if j := m.use.journal; j.records() {
		return j.delete(m, q)
	}
	if h := m.tracker; h != nil && !h.passes(q) {
		return h.delete(q)
	}
	if m.disk != nil {
		return m.disk.delete(q)
	}
	at, c := m.find(q)
	if c == nil {
		return false
	}
	if m.touch(at, c); len(m.watches) > 0 {
		m.withdraw(c.row(m.pages[at/pageSize].seqs[at%pageSize]))
	}
	if !m.index.omitted {
		m.index.remove(q.hash, at)
	}
	m.len--
	m.left++
	m.text -= int(c.size)
	m.memory.zero(c.value())
	p, i := m.pages[at/pageSize], at%pageSize
	p.live.clear(i)
	p.lives--
	if p.seqs[i] >= m.frozenSeq { // no snapshot holds it, so none needs a record
		p.changed.clear(i)
		c.bury()
	} else {
		p.graves = true
	}
	// Tidying costs some hundred nanoseconds even where there is nothing to gain, so not at every deletion.
	if p.lives%256 == 0 {
		m.emptying(p, p.seqs[i])
	}
	return true
}

// bury forgets the key of a dead entry that is not needed.
func (c *cell) bury() { c.text, c.size = nil, 0 }

// Number returns the number of the entry of a text key.
func (m *Map) Number(key []byte) uint64 {
	m.WantText("Number", "NextNumber")
	r := m.rowOf(probeText(&m.kind, unsafe.String(unsafe.SliceData(key), len(key))))
	if r.Value == nil {
		panic("state: map " + m.name + " has no entry of the key")
	}
	return r.Number
}

// Len returns the number of entries.
func (m *Map) Len() int { return m.len }

// NextNumber returns the number that the next new entry will have.
func (m *Map) NextNumber() uint64 { return m.nextSeq }

// Skip raises NextNumber.
func (m *Map) Skip(to uint64) { m.nextSeq = max(m.nextSeq, to) }

// cellOf is numbered for a map that may be on disk.
func (m *Map) cellOf(n uint64) *cell {
	if m.disk != nil {
		return m.disk.numbered(n).cell
	}
	return m.numbered(n)
}

// ByNumber returns the value of the entry of a number, or nil, and sets the key at k.
func (m *Map) ByNumber(n uint64, k unsafe.Pointer) unsafe.Pointer {
	c := m.cellOf(n)
	if c == nil {
		return nil
	}
	m.setKey(k, c)
	return m.show(c)
}

// FromNumber is ByNumber for the first entry whose number is n or more, and returns that too.
func (m *Map) FromNumber(n uint64, k unsafe.Pointer) (uint64, unsafe.Pointer) {
	n, c := m.first(n)
	if c == nil {
		return 0, nil
	}
	m.setKey(k, c)
	return n, m.show(c)
}

// between yields the entries from one number up to another, which is left out. The loop must not
// change the map.
func (m *Map) between(from, end uint64) iter.Seq2[uint64, *cell] {
	return func(yield func(uint64, *cell) bool) {
		if m.disk != nil {
			for s := m.disk.first(from, end); s.cell != nil; s = m.disk.first(from, end) {
				if from = s.number() + 1; !yield(from-1, s.cell) {
					break
				}
			}
			return
		}
		for k, i := m.atOrAfter(from); k < len(m.order); k, i = k+1, 0 {
			id := m.order[k]
			p := m.pages[id]
			if p.lives == 0 { // it waits for the next snapshot, as thousands in a row may
				continue
			}
			for i = p.live.next(i); i < pageSize; i = p.live.next(i + 1) {
				if p.seqs[i] >= end || !yield(p.seqs[i], m.cell(place(id)*pageSize+i)) {
					return
				}
			}
		}
	}
}

// first returns the first entry whose number is n or more, or nil.
func (m *Map) first(n uint64) (uint64, *cell) {
	if m.disk != nil {
		if s := m.disk.from(n); s.cell != nil {
			return s.number(), s.cell
		}
		return 0, nil
	}
	if c := m.numbered(n); c != nil || n >= m.nextSeq || m.len == 0 {
		return n, c
	}
	for n, c := range m.between(n, m.nextSeq) {
		return n, c
	}
	return 0, nil
}

// A Walk goes over the entries that were there when it began.
type Walk struct {
	m     *Map
	end   uint64 // the number after that of the last one
	seq   uint64 // of the last one yielded
	moves int
	page  int // its place in the order
	slot  place
	loans int // how many there were when it began
}

// Walk begins a walk.
func (m *Map) Walk() Walk {
	if m.tracker != nil {
		m.tracker.scan()
	}
	return Walk{m: m, end: m.nextSeq, moves: m.moves}
}

// Next returns the next value, and sets the key at k. It returns nil at the end.
func (w *Walk) Next(k unsafe.Pointer) unsafe.Pointer {
	m := w.m
	if m.disk != nil {
		c := w.nextOnDisk()
		if c == nil {
			return nil
		}
		m.setKey(k, c)
		return m.handOut(c)
	}
	if w.moves != m.moves {
		w.moves = m.moves
		w.page, w.slot = m.atOrAfter(w.seq)
	}
	for w.page < len(m.order) {
		id := m.order[w.page]
		i := m.pages[id].live.next(w.slot)
		if i == pageSize {
			w.page, w.slot = w.page+1, 0
			continue
		}
		seq := m.pages[id].seqs[i]
		if seq >= w.end {
			return nil
		}
		w.seq, w.slot = seq+1, i+1
		c := m.cell(place(id)*pageSize + i)
		m.setKey(k, c)
		if m.use.lends {
			m.lend(place(id)*pageSize+i, c)
		}
		return c.value()
	}
	return nil
}

// ordinal returns the place in m.order of the page that holds an entry's number, or would.
func (m *Map) ordinal(seq uint64) int {
	n := sort.Search(len(m.order), func(k int) bool {
		seqs := m.pages[m.order[k]].seqs
		return len(seqs) == 0 || seqs[0] > seq
	})
	return max(0, n-1)
}

// atOrAfter returns the page's ordinal and the slot where the entries from a number on begin.
func (m *Map) atOrAfter(seq uint64) (int, place) {
	k := m.ordinal(seq)
	if k == len(m.order) {
		return k, 0
	}
	seqs := m.pages[m.order[k]].seqs
	return k, place(sort.Search(len(seqs), func(i int) bool { return seqs[i] >= seq }))
}
