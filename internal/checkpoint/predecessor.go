package checkpoint

import "encoding/binary"

// The body of a begin record names the entry that its writer took for the last one: position, writer and number.
// Compare-and-set checks only the position, which a log that went back may have given to another entry.
//
// The body is optional: releases up to 0.3 write none, and ignore it.
const predecessorSize = 3 * 8

// encodePredecessor returns the body of a begin record that is to follow b.
func encodePredecessor(b base) []byte {
	body := make([]byte, 0, predecessorSize)
	body = binary.LittleEndian.AppendUint64(body, uint64(b.pos))
	body = binary.LittleEndian.AppendUint64(body, b.id.writer)
	return binary.LittleEndian.AppendUint64(body, b.id.number)
}

// predecessor returns the entry that a begin record names.
func (r record) predecessor() (named base, ok bool) {
	if r.kind != kindBegin || len(r.body) != predecessorSize {
		return base{}, false
	}
	named.pos = Pos(binary.LittleEndian.Uint64(r.body))
	named.id = recordID{binary.LittleEndian.Uint64(r.body[8:]), binary.LittleEndian.Uint64(r.body[16:])}
	return named, true
}

// misplacedAfter reports whether r is a begin record that expected another record at the position of previous.
// An entry that is missing or unreadable proves nothing.
func (r record) misplacedAfter(previous base) bool {
	named, ok := r.predecessor()
	readable := named.id != recordID{} && previous.id != recordID{}
	return ok && readable && named.pos == previous.pos && named.id != previous.id
}

// leavesOpen returns the entry that may be a lost determinant record, after r has been accepted; 0: there is none.
// Unsure is that entry before r.
//
// The count of a record tells whether the entries before it were determinant records. A begin record may have come late,
// with the count of another past, so it decides nothing; its writer's next record does.
func (r record) leavesOpen(previous base, unsure Pos) Pos {
	if r.kind != kindBegin {
		return 0
	}
	named, ok := r.predecessor()
	if ok && previous.pos != 0 && named.pos > previous.pos {
		return named.pos
	}
	return unsure
}
