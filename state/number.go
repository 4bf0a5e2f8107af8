package state

import "unsafe"

// ByNumber returns the entry of a number; the pointer is nil if it has been deleted. Unlike From it does not search for
// the next entry, so its cost does not grow with the deleted ones. The value is for reading, until the next call on the map.
func (m *Map[K, V]) ByNumber(n uint64) (k K, v *V) {
	var c *cell
	if m.t.disk != nil {
		c = m.t.disk.numbered(n).cell
	} else {
		c = m.t.numbered(n)
	}
	if c == nil {
		return k, nil
	}
	m.t.setKey(unsafe.Pointer(&k), c)
	return k, (*V)(c.value())
}
