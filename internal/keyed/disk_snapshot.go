package keyed

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/askback/askback/internal/keyed/changelog"
)

// A journal is what a store on disk has still to give to its log.
type journal struct {
	encoding bool
	todo     []*chunk // those that may have frozen entries
	frozen   []byte   // records of the snapshot that is being encoded
	later    []byte   // records of changes since Freeze, which must follow those

	sweeping           *diskBase // the base or checkpoint that waits for dirty entries
	records, snapshots int       // since the last base began
	debt               debt
	credit             credit
}

// Freeze implements changelog.Backend.
func (d *diskStore) Freeze(anew bool) changelog.Base {
	if anew {
		d.beginAnew()
	}
	d.flush(&d.later)
	d.commit()
	d.changed ^= changedAny
	d.encoding, d.todo = true, d.allChunks()
	d.snapshots++
	for _, h := range d.caches {
		h.unpin()
		h.ageFilter()
		h.head.next, h.m.dirty = h.m.nextSeq, false
		if old := d.headNamed(h.m.name); old == nil || !old.equal(&h.head) {
			d.setHead(h.head.clone())
			d.frozen = h.head.appendRecord(d.frozen)
		}
	}
	if !anew {
		return nil
	}
	if d.frozen = d.appendHeads(d.frozen[:0]); d.engine == nil {
		return nil
	}
	return d.checkpoint(true)
}

// beginAnew has all entries go to the engine. If there is none yet, they go to the changelog.
func (d *diskStore) beginAnew() {
	d.journal = journal{}
	for _, k := range d.allChunks() {
		k.changed = [2]bitmap{}
		for s := range k.slots {
			switch s.mark &^= changedAny | inLog; {
			case !s.has(isLive):
			case d.engine == nil:
				s.setChanged(d.changed)
			default:
				d.writeBack(s)
				s.mark |= inLog
			}
		}
	}
}

func (d *diskStore) appendHeads(piece []byte) []byte {
	for i := range d.heads {
		piece = d.heads[i].appendRecord(piece)
	}
	return piece
}

// Encode implements changelog.Backend.
func (d *diskStore) Encode(budget int) (done bool, err error) {
	budget = max(1, budget)
	for ; len(d.todo) > 0; d.todo = d.todo[1:] {
		k := d.todo[0]
		frozen := k.changedAs(d.changed ^ changedAny)
		for i := frozen.next(0); i < pageSize; i = frozen.next(i + 1) {
			if budget--; budget < 0 {
				return false, d.Err()
			}
			d.thaw(k.slot(i))
		}
	}
	d.flush(&d.frozen)
	if owed := &d.debt; d.encoding {
		owed.newest, owed.frozen = owed.work-owed.frozen, owed.work
	}
	d.encoding, d.todo = false, nil
	return true, d.Err()
}

// thaw gives an entry to the snapshot that is being encoded, if that waits for it.
func (d *diskStore) thaw(s slot) {
	frozen := d.changed ^ changedAny
	if !s.has(frozen) {
		return
	}
	s.clearChanged(frozen)
	d.encode(s)
	d.records++
	d.count(len(d.key) + len(d.row))
	if d.frozen = appendDiskRecord(d.frozen, s.put(inLog), d.key, d.row); len(d.frozen) >= d.log.PieceSize() {
		d.flush(&d.frozen)
	}
}

// encode sets d.key and d.row to those of an entry.
func (d *diskStore) encode(s slot) {
	h := s.of.cache
	d.key = h.appendKey(d.key[:0], s.head, s.key())
	d.row = binary.AppendUvarint(binary.AppendUvarint(d.row[:0], s.number()), uint64(h.head.latest))
	if row, err := h.m.WriteValue(d.row, s.value()); err != nil {
		d.fail(fmt.Errorf("encode map %q: %w", h.m.name, err))
	} else {
		d.row = row
	}
}

// record adds a change since Freeze to the changelog. It may overwrite d.key and d.row.
func (d *diskStore) record(op byte, key, row []byte) {
	if !d.log.Recording() {
		return
	}
	d.records++
	d.count(len(key) + len(row))
	if d.later = appendDiskRecord(d.later, op, key, row); len(d.later) >= d.log.PieceSize() {
		d.endEncoding()
		d.flush(&d.later)
	}
}

// endEncoding encodes the rest of the snapshot under way.
func (d *diskStore) endEncoding() {
	if !d.encoding {
		return
	}
	if _, err := d.Encode(math.MaxInt); err == nil { // else Err has it
		d.log.Cut()
	}
}

func (d *diskStore) flush(piece *[]byte) {
	if len(*piece) > 0 && d.err == nil {
		d.log.Append(*piece)
	}
	*piece = (*piece)[:0]
}

// writeBack gives a dirty entry to the engine, and leaves it in d.key and d.row.
func (d *diskStore) writeBack(s slot) {
	if s.has(isDirty) {
		d.encode(s)
		d.write(s.put(inEngine), d.key, d.row)
		s.mark &^= isDirty
	}
}

// write is perform while the caches are in use.
func (d *diskStore) write(op byte, key, row []byte) {
	d.perform(op, key, row)
	d.commitAbove(min(d.settings.Cache/16, 1<<20))
}
