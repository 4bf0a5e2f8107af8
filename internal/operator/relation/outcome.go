package relation

import (
	"bytes"
	"encoding/binary"
)

// An outcome is what a Group has emitted for a key: a row, a fault in its place, or with no bytes nothing.
type outcome struct {
	bytes  []byte // the encoded row, or the ID and the text of the fault
	failed bool
}

func (o *outcome) fail(f *Fault) {
	o.bytes = append(o.bytes[:0], f.ID[:]...)
	o.bytes = append(o.bytes, f.Text...)
	o.failed = true
}

// equals takes two faults of a key for the same, since a replay may give the fault another text.
func (o *outcome) equals(other outcome) bool {
	if o.failed || other.failed {
		return o.failed == other.failed
	}
	return bytes.Equal(o.bytes, other.bytes)
}

// append appends the bytes after their length, which is negated for a fault.
func (o *outcome) append(dst []byte) []byte {
	size := int64(len(o.bytes))
	if o.failed {
		size = -size
	}
	return append(binary.AppendVarint(dst, size), o.bytes...)
}

// read copies what append has written.
func (o *outcome) read(r *reader) {
	size := r.number()
	o.failed = size < 0
	o.bytes = append(o.bytes[:0], r.take(max(size, -size))...)
}
