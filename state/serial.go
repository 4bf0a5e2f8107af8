package state

// A serial map is one whose owner gives each entry the key that follows its number. The pages are in
// that order, so such a map needs no index, which would cost a cache miss at each insertion and each
// deletion. It gets one when a key is out of turn, as those of an import may be.

// Serial implements rows.Map.
func (u *untypedMap) Serial() {
	if u.disk == nil && !u.kind.text && u.len == 0 {
		u.kind.serial, u.omitted = true, true
	}
}

// expect makes the index of an empty map large enough for some entries.
func (m *table) expect(entries int) {
	if !m.omitted {
		m.index = newIndex(entries)
	}
}

// atSerial is at for a map without an index.
func (m *table) atSerial(q probe) (c *cell) {
	at, c := m.placeOf(q.head - 1)
	if c == nil {
		_ = m.indexAll(m.endSerial()) // no number is there twice
	} else if c.mark != m.epoch {
		m.touch(at, c)
	}
	return c
}

// outOfTurn reports whether the entry of a slot has another key than its number asks for.
func (m *table) outOfTurn(slot uint64) bool {
	at := place(slot)
	return m.cell(at).head != m.pages[at/pageSize].seqs[at%pageSize]+1
}

// endSerial gives the map an empty index, and returns the slots of all its entries.
func (m *table) endSerial() []uint64 {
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
