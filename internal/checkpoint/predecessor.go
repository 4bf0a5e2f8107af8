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

// misplacedAfter reports whether r is a begin record that expected another record at the position of previous.
// An entry that is missing or unreadable proves nothing.
func (r record) misplacedAfter(previous base) bool {
	if r.kind != kindBegin || len(r.body) != predecessorSize {
		return false
	}
	pos := Pos(binary.LittleEndian.Uint64(r.body))
	id := recordID{binary.LittleEndian.Uint64(r.body[8:]), binary.LittleEndian.Uint64(r.body[16:])}
	readable := id != recordID{} && previous.id != recordID{}
	return readable && pos == previous.pos && id != previous.id
}
