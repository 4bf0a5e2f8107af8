package keyed

// A serial map is one whose owner gives each entry the key that follows its number. The pages are in
// that order, so such a map needs no index, which would cost a cache miss at each insertion and each
// deletion. It gets one when a key is out of turn, as those of an import may be.

// Serial is a hint that the map is one, given as it is opened.
func (m *Map) Serial() {
	if m.disk == nil && !m.kind.text && m.len == 0 {
		m.kind.serial, m.index.omitted = true, true
	}
}

// expect makes the index of an empty map large enough for some entries.
func (m *Map) expect(entries int) {
	if !m.index.omitted {
		m.index = newIndex(entries)
	}
}

// atSerial is Entry for a map without an index.
func (m *Map) atSerial(q probe) (c *cell) {
	at, c := m.placeOf(q.head - 1)
	if c == nil {
		_ = m.indexAll(m.endSerial()) // no number is there twice
	} else if c.mark != m.epoch {
		m.touch(at, c)
	}
	return c
}

// outOfTurn reports whether the entry of a slot has another key than its number asks for.
func (m *Map) outOfTurn(slot uint64) bool {
	at := place(slot)
	return m.cell(at).head != m.pages[at/pageSize].seqs[at%pageSize]+1
}

// endSerial gives the map an empty index, and returns the slots of all its entries.
func (m *Map) endSerial() []uint64 {
	m.index = newIndex(m.len)
	slots := make([]uint64, 0, m.len)
	for _, id := range m.order {
		for live, i := &m.pages[id].live, place(0); ; i++ {
			if i = live.next(i); i == pageSize {
				break
			}
			at := place(id)*pageSize + i
			slots = append(slots, slotOf(m.probeOf(m.cell(at)).hash, at))
		}
	}
	return slots
}
