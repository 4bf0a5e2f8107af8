package stored

import "encoding/binary"

// A Reader reads the fields of a record, one after another, so that its caller checks only once.
// Bytes that it returns are a part of B; to append to them copies.
type Reader struct {
	B   []byte // the rest
	Bad bool   // a field was missing or invalid; all fields after it read as zero
}

// Fail rejects the record. No more of it can be read.
func (r *Reader) Fail() { r.B, r.Bad = nil, true }

// Done reports whether the record was read to its end, and no field was missing.
func (r *Reader) Done() bool { return !r.Bad && len(r.B) == 0 }

// Bytes reads n bytes, or none if there are not as many.
func (r *Reader) Bytes(n uint64) (b []byte) {
	if r.Bad || n > uint64(len(r.B)) {
		r.Fail()
		return nil
	}
	b, r.B = r.B[:n:n], r.B[n:]
	return b
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Bytes(1); b != nil {
		return b[0]
	}
	return 0
}

// LittleEndian reads a number of n bytes, at most eight.
func (r *Reader) LittleEndian(n uint64) uint64 {
	var b [8]byte
	copy(b[:], r.Bytes(n))
	return binary.LittleEndian.Uint64(b[:])
}

// BigEndian reads a number of n bytes, at most eight.
func (r *Reader) BigEndian(n uint64) uint64 {
	var b [8]byte
	copy(b[8-n:], r.Bytes(n))
	return binary.BigEndian.Uint64(b[:])
}

// Uvarint reads a number as binary.AppendUvarint writes it.
func (r *Reader) Uvarint() uint64 {
	n, width := binary.Uvarint(r.B)
	if r.Bad || width <= 0 {
		r.Fail()
		return 0
	}
	r.B = r.B[width:]
	return n
}

// Varint reads a number as binary.AppendVarint writes it.
func (r *Reader) Varint() int64 {
	n := r.Uvarint()
	return int64(n>>1) ^ -int64(n&1)
}

// Text reads the bytes that follow their length; nil if there are none.
func (r *Reader) Text() []byte {
	if n := r.Uvarint(); n > 0 {
		return r.Bytes(n)
	}
	return nil
}

// AppendText appends what Text and CutText read.
func AppendText[S string | []byte](dst []byte, text S) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

// CutText splits off the bytes that follow their length. A restore calls it for each entry, and
// most lengths take one byte.
func CutText(src []byte) (text, rest []byte, ok bool) {
	if len(src) > 0 && src[0] < 0x80 && int(src[0]) < len(src) {
		end := 1 + int(src[0])
		return src[1:end:end], src[end:], true
	}
	n, width := binary.Uvarint(src)
	if width <= 0 || n > uint64(len(src)-width) {
		return nil, nil, false
	}
	src = src[width:]
	return src[:n:n], src[n:], true
}
