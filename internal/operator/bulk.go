package operator

// A Bulk has entries of a table beside its rows. They have a key and one note, and no order.
type Bulk interface {
	// Each looks at about the most entries from a place on, and yields those that have not ended. It
	// returns the next place. Places begin at 0, stay below bulkPlaces, and do not change.
	Each(from uint64, most int, yield func(key []byte, note int64)) (next uint64, more bool)
	// Find yields the entries of a key.
	Find(key []byte, yield func(key []byte, note int64))
	// Hold has new entries go to the rows until release is called. Entries may still end, if the step
	// that imports them would end them too.
	Hold() (release func())
}

// bulkPlaces is added to a place of a Bulk where it follows the numbers of rows. The sum is exact in JSON.
const bulkPlaces = 1 << 52

// bulkPiece is how many entries of a Bulk are read together.
const bulkPiece = 256

// bulk yields an entry of the table's Bulk.
func (o *outlet) bulk(key []byte, note int64) {
	o.notes[0] = note
	o.put(key, nil, o.notes...)
}

// listBulk goes over about the most entries of the table's Bulk from a place on. It may yield none.
func (o *outlet) listBulk(from uint64, most int) (next uint64, more bool) {
	for more = o.Bulk != nil; more && most > 0 && o.err == nil; most -= bulkPiece {
		from, more = o.Bulk.Each(from, min(most, bulkPiece), o.bulk)
	}
	return from, more
}
