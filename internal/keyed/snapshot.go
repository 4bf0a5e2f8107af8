package keyed

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"unsafe"
)

// A phase is how far a snapshot is.
type phase uint8

const (
	idle      phase = iota
	recording       // records are being encoded
	joining         // the encoded records are being joined to one slice
	sweeping        // dead entries that no snapshot needs any more are being given back
	done            // to be taken
	taken           // taken; the next Begin means that it is stored
)

// A chain is what the stored snapshots are, taken together: a full one and the increments that follow it.
type chain struct {
	number     uint64 // of the last one; 0 means none
	full       int    // bytes
	increments int    // bytes
}

// minIncrement is what an increment counts for at least. Finding and reading it costs about as much, so that
// a small state is always stored whole and a long chain of tiny increments comes to an end.
const minIncrement = 4 << 10

func (c chain) add(h header, size int) chain {
	if h.full {
		return chain{number: h.number, full: size}
	}
	return chain{number: h.number, full: c.full, increments: c.increments + max(size, minIncrement)}
}

// Begin freezes a snapshot. It takes the last one for stored, unless that was aborted.
func (s *Store) Begin(full bool) {
	if s.phase == taken {
		s.stored = s.taken
		for _, t := range s.frozen {
			t.commit()
		}
	} else {
		s.Abort()
	}
	full = full || s.stored.number == 0
	s.number++
	s.epoch++
	s.phase = recording
	s.frozen = slices.Clone(s.tables)
	s.join = joiner{header: header{full: full, number: s.number, base: s.stored.number}}
	if full {
		s.join.base = 0
		for _, k := range s.kept {
			s.join.parts = append(s.join.parts, k.raw)
		}
		s.join.sections = uint64(len(s.kept))
	}
	for _, t := range s.frozen {
		t.freeze(full, s.epoch)
	}
}

// Step carries the snapshot through its phases, by about so many entries.
func (s *Store) Step(budget int) (bool, error) {
	budget = max(1, budget)
	switch s.phase {
	case done:
		return true, nil
	case idle, taken:
		return false, ErrNoSnapshot
	}
	if s.phase == recording {
		for _, t := range s.frozen {
			used, complete, err := t.encode(budget)
			if err != nil {
				return false, fmt.Errorf("encode map %q: %w", t.name, err)
			}
			if budget -= used; !complete || budget <= 0 {
				return false, nil
			}
		}
		s.gather()
		s.phase = joining
	}
	if s.phase == joining {
		used, complete := s.join.step(budget)
		if !complete {
			return false, nil
		}
		s.phase = sweeping
		if budget -= used; budget <= 0 {
			return false, nil
		}
	}
	for _, t := range s.frozen {
		used, complete := t.sweep(budget)
		if budget -= used; !complete || budget <= 0 {
			return false, nil
		}
	}
	s.phase = done
	return true, nil
}

// Take hands over the finished snapshot.
func (s *Store) Take() []byte {
	if s.phase != done {
		return nil
	}
	data := unsafe.Slice(unsafe.StringData(s.join.out.String()), s.join.out.Len()) // no string of it is kept
	s.taken = s.stored.add(s.join.header, len(data))
	s.join = joiner{}
	s.phase = taken
	return data
}

// Abort has the changes of the last snapshot count as changed again.
func (s *Store) Abort() {
	if s.phase == idle {
		return
	}
	for _, t := range s.frozen {
		t.abort()
	}
	s.phase, s.frozen, s.join = idle, nil, joiner{}
}

// Changed reports whether the next increment would hold anything.
func (s *Store) Changed() bool {
	return slices.ContainsFunc(s.tables, func(t *Map) bool { return t.dirty })
}

// newest returns the chain up to the last snapshot that was taken and not aborted.
func (s *Store) newest() chain {
	if s.phase == taken {
		return s.taken
	}
	return s.stored
}

// WantFull reports whether the chain should begin anew.
func (s *Store) WantFull() bool {
	c := s.newest()
	return c.number == 0 || c.increments > c.full
}

// gather collects what the maps have encoded.
func (s *Store) gather() {
	for _, t := range s.frozen {
		w := t.snapshot.pieceWriter
		t.snapshot = progress{}
		if w.count == 0 && !s.join.full && t.frozenSeq == t.storedSeq { // else entries came and went, and their numbers stay taken
			continue
		}
		if len(w.records) > 0 {
			w.chunks = append(w.chunks, w.records)
		}
		s.join.parts = append(append(s.join.parts, w.appendHead(nil, sizeOf(w.chunks))), w.chunks...)
		s.join.sections++
	}
	s.join.parts = slices.Insert(s.join.parts, 0, s.join.header.append(nil))
}

// A joiner makes one slice of many, a part at a time.
type joiner struct {
	header
	parts [][]byte
	out   strings.Builder // it alone grows without clearing its memory, which for a million entries would pause the task for up to 30 ms
	sum   uint32
}

func sizeOf(parts [][]byte) (size int) {
	for _, part := range parts {
		size += len(part)
	}
	return size
}

// bytesPerEntry is how many bytes are copied in about the time that it takes to encode an entry.
const bytesPerEntry = 128

func (j *joiner) step(budget int) (used int, complete bool) {
	if j.out.Cap() == 0 {
		j.out.Grow(sizeOf(j.parts) + crc32.Size)
	}
	for i, part := range j.parts {
		if used >= budget {
			j.parts = j.parts[i:]
			return used, false
		}
		j.out.Write(part)
		j.sum = crc32.Update(j.sum, castagnoli, part)
		j.parts[i] = nil
		used += 1 + len(part)/bytesPerEntry
	}
	j.parts = nil
	j.out.Write(binary.LittleEndian.AppendUint32(nil, j.sum))
	return used, true
}

// A progress is a map's part of the snapshot in progress.
type progress struct {
	pieceWriter
	active bool
	full   bool
	left   int   // entries still to encode
	page   int   // the page that encode is at, by its place in the order
	slot   place // the slot that encode is at
	swept  int   // the page that sweep is at
}

// idle reports whether entries may be moved: no snapshot points at their places.
func (s *progress) idle() bool { return !s.active }

// freeze looks at every page, but at no entry.
func (m *Map) freeze(full bool, epoch uint32) {
	m.epoch = epoch
	m.snapshot = progress{pieceWriter: pieceWriter{m: m, entries: m.len, nextSeq: m.nextSeq}, active: true, full: full}
	m.dirty, m.wasDirty = false, m.dirty
	m.frozenSeq = m.nextSeq
	for _, id := range m.order {
		m.snapshot.left += m.pages[id].freeze(full)
	}
}

// encode encodes pending entries in their order, as many as the budget allows. For a changelog it
// counts a large value as several entries.
func (m *Map) encode(budget int) (used int, complete bool, err error) {
	s := &m.snapshot
	for ; (s.left > 0 || len(s.early.heap) > 0) && s.err == nil && used < budget; used++ {
		if s.left == 0 {
			used += s.addEarly() / bytesPerEntry
			continue
		}
		id := m.order[s.page]
		p := m.pages[id]
		i := p.pending.next(s.slot)
		if s.slot = i; i == pageSize {
			s.page, s.slot = s.page+1, 0
			continue
		}
		seq := p.seqs[i]
		if len(s.early.heap) > 0 && s.early.heap[0].seq < seq {
			used += s.addEarly() / bytesPerEntry
			continue
		}
		p.pending.clear(i)
		s.left--
		if op := m.opOf(seq, p.live.has(i)); op != 0 {
			used += s.add(op, seq, m.cell(place(id)*pageSize+i)) / bytesPerEntry
		}
	}
	return used, s.left == 0 && len(s.early.heap) == 0, s.err
}

// opOf returns the kind of record that a pending entry needs; 0: none.
func (m *Map) opOf(seq uint64, live bool) byte {
	switch known := !m.snapshot.full && seq < m.storedSeq; {
	case known && live:
		return opUpdate
	case known:
		return opDelete
	case live:
		return opInsert
	}
	return 0
}

// appendEntry appends what a record has after its jump.
func (m *Map) appendEntry(b []byte, op byte, c *cell) ([]byte, error) {
	if op == opInsert {
		b = m.appendKey(b, c)
	}
	switch {
	case op == opDelete:
		return b, nil
	case m.value.count:
		return binary.AppendVarint(b, *(*int64)(c.value())), nil
	}
	return m.WriteValue(b, c.value())
}

// ValueKind returns the name of the encoding of values, which a snapshot stores with them.
func (m *Map) ValueKind() string { return m.value.name }

// WriteValue appends a value in that encoding.
func (m *Map) WriteValue(dst []byte, v unsafe.Pointer) (out []byte, err error) {
	if m.value.foreign {
		defer func() {
			if r := recover(); r != nil {
				err = fmt.Errorf("%w: %v panicked: %v", ErrEncode, m.memory.value, r)
			}
		}()
	}
	if out, err = m.value.write(dst, v); err != nil {
		return nil, fmt.Errorf("%w: %v: %w", ErrEncode, m.memory.value, err)
	}
	return out, nil
}

// sweep tidies the pages one after another. Dead entries that a snapshot needed until now go here.
func (m *Map) sweep(budget int) (used int, complete bool) {
	for s := &m.snapshot; s.swept < len(m.order); {
		if used >= budget {
			return used, false
		}
		moved, again := m.tidy(s.swept)
		used += 4 + moved
		if !again {
			s.swept++
		}
	}
	return used, true
}

func (m *Map) commit() { m.storedSeq = m.frozenSeq }

func (m *Map) abort() {
	m.snapshot = progress{}
	m.frozenSeq = m.storedSeq
	m.dirty = m.dirty || m.wasDirty
	for _, id := range m.order {
		m.pages[id].thaw()
	}
}
