package keyed

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/stored"
)

// The engine has two rows for each entry, and one for the store. Map, number and kind are varints,
// but in the keys of rows a number or an integer key is 8 bytes, big-endian.
//
//	map 'i' number  →  key
//	map 'k' key     →  number kind value     kind counts in mapHead.kinds
//	0               →  a piece with the heads of all maps
//
// An unordered map has no 'i' rows, and all its numbers are 0.
//
// A piece is records. Each is an operation and two texts with their lengths:
//
//	diskInsert  key of a 'k' row, its value     sets both rows
//	diskUpdate  the same                        sets that row
//	diskDelete  key of a 'k' row, number        deletes both rows
//	diskClear   map, nothing                    deletes all its rows
//	diskHead    map, its head
//
// No record depends on what it replaces. stored.Manifest is the version of all this.
const (
	diskInsert = 1 + iota
	diskUpdate
	diskDelete
	diskClear
	diskHead

	numberRows = 'i'
	keyRows    = 'k'
)

var (
	headsRow     = []byte{0}
	errDiskPiece = fmt.Errorf("%w: a record of state on disk is malformed", changelog.ErrDamaged)
)

func appendDiskRecord(piece []byte, op byte, key, row []byte) []byte {
	return stored.AppendText(stored.AppendText(append(piece, op), key), row)
}

func appendRows(dst []byte, id uint64, which byte) []byte {
	return append(binary.AppendUvarint(dst, id), which)
}

func appendRowOf(dst []byte, id uint64, which byte, n uint64) []byte {
	return binary.BigEndian.AppendUint64(appendRows(dst, id, which), n)
}

// perform carries out a record.
func (d *diskStore) perform(op byte, key, row []byte) {
	id, width := binary.Uvarint(key)
	number, digits := binary.Uvarint(row)
	switch {
	case width <= 0 || id == 0 || op < diskInsert || op > diskHead,
		op <= diskDelete && (digits <= 0 || len(key) == width || key[width] != keyRows):
		d.fail(errDiskPiece)
	case op == diskHead:
		d.readHead(id, row)
	case !d.writable():
	case op == diskClear:
		d.engine.DeleteRange(appendRows(nil, id, numberRows), appendRows(nil, id, keyRows+1))
	case op == diskDelete:
		d.engine.Delete(d.numberRow(id, number))
		d.engine.Delete(key)
	case op == diskInsert:
		d.engine.Set(d.numberRow(id, number), key[width+1:])
		fallthrough
	default:
		d.engine.Set(key, row)
	}
}

// numberRow returns the key of an 'i' row, which is valid until the next call.
func (d *diskStore) numberRow(id, number uint64) []byte {
	d.numberKey = appendRowOf(d.numberKey[:0], id, numberRows, number)
	return d.numberKey
}

// A mapHead is what is stored of a map beside its entries.
type mapHead struct {
	id         uint64 // from 1
	name, keys string
	next       uint64     // the number of the next entry
	kinds      []kindRows // all that its values have had
	latest     int        // the one that is written
}

// kindRows tells how many entries are stored as one kind of value.
type kindRows struct {
	name string
	rows uint64
}

func (h *mapHead) equal(o *mapHead) bool {
	return h.next == o.next && h.latest == o.latest && slices.Equal(h.kinds, o.kinds)
}

func (h *mapHead) clone() mapHead {
	c := *h
	c.kinds = slices.Clone(h.kinds)
	return c
}

func (h *mapHead) appendRecord(piece []byte) []byte {
	b := stored.AppendText(stored.AppendText(nil, h.name), h.keys)
	b = binary.AppendUvarint(binary.AppendUvarint(b, h.next), uint64(h.latest))
	for _, k := range h.kinds {
		b = binary.AppendUvarint(stored.AppendText(b, k.name), k.rows)
	}
	return appendDiskRecord(piece, diskHead, binary.AppendUvarint(nil, h.id), b)
}

func (d *diskStore) readHead(id uint64, data []byte) {
	r := stored.Reader{B: data}
	h := mapHead{id: id, name: string(r.Text()), keys: string(r.Text()), next: r.Uvarint()}
	latest := r.Uvarint()
	for len(r.B) > 0 {
		h.kinds = append(h.kinds, kindRows{string(r.Text()), r.Uvarint()})
	}
	if r.Bad || !validTitle(h.name) || h.next > maxSeq || latest >= uint64(len(h.kinds)) {
		d.fail(errDiskPiece)
		return
	}
	h.latest = int(latest)
	d.setHead(h)
}

// headNamed returns the stored head of a map, or nil.
func (d *diskStore) headNamed(name string) *mapHead {
	for i := range d.heads {
		if d.heads[i].name == name {
			return &d.heads[i]
		}
	}
	return nil
}

func (d *diskStore) setHead(h mapHead) {
	if old := d.headNamed(h.name); old != nil {
		*old = h
	} else {
		d.heads = append(d.heads, h)
	}
}
