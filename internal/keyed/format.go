package keyed

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/askback/askback/internal/stored"
)

// A snapshot is, with all numbers as varints but for the checksum:
//
//	"AS" version  full?  number  base  sections  section…  CRC-32C of all before it (4 bytes, little-endian)
//
// and a section, for one map:
//
//	name  kind of key  kind of value  records  next sequence number  bytes of records  records…
//
// Texts have their length before them. A record is its length and then
//
//	opUpdate jump value        of an entry that the snapshot before had too
//	opDelete jump
//	opInsert jump key value    a new entry
//
// where jump is the difference between the entry's number and the one after that of the record before: mostly 0 in a
// full snapshot, and negative for an entry that was encoded out of turn.
//
// A full snapshot may hold several sections of one name: those of a map that was never opened, as they came.
const (
	formatVersion = stored.State

	opUpdate = 1
	opDelete = 2
	opInsert = 3
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A header identifies a snapshot.
type header struct {
	full     bool
	number   uint64 // goes up with each snapshot, without being reused
	base     uint64 // the snapshot that an increment follows
	sections uint64
}

func (h header) append(dst []byte) []byte {
	dst = append(dst, 'A', 'S', formatVersion, 0)
	if h.full {
		dst[len(dst)-1] = 1
	}
	dst = binary.AppendUvarint(dst, h.number)
	dst = binary.AppendUvarint(dst, h.base)
	return binary.AppendUvarint(dst, h.sections)
}

// A section holds the records of one map.
type section struct {
	name, key, value string
	count            uint64
	nextSeq          uint64
	records          []byte
	raw              []byte // the whole section
}

// parse checks a snapshot's frame and returns what it consists of. The records share data.
func parse(data []byte) (h header, sections []section, err error) {
	body := len(data) - 4
	if body < 4 || data[0] != 'A' || data[1] != 'S' {
		return h, nil, errors.New("not a snapshot")
	}
	if data[2] != formatVersion {
		return h, nil, fmt.Errorf("format version %d, want %d", data[2], formatVersion)
	}
	if crc32.Checksum(data[:body], castagnoli) != binary.LittleEndian.Uint32(data[body:]) {
		return h, nil, errors.New("checksum does not match")
	}
	r := stored.Reader{B: data[4:body]}
	h = header{full: data[3] == 1, number: r.Uvarint(), base: r.Uvarint(), sections: r.Uvarint()}
	if r.Bad || data[3] > 1 || h.number > maxSeq || h.sections > uint64(len(data)) {
		return h, nil, errors.New("bad header")
	}
	for range h.sections {
		s, ok := readSection(&r)
		if !ok {
			return h, nil, errors.New("bad section")
		}
		sections = append(sections, s)
	}
	if r.Bad || len(r.B) > 0 {
		return h, nil, errors.New("bad length")
	}
	return h, sections, nil
}

// maxSeq bounds the numbers of entries, so that no sum overflows.
const maxSeq = 1 << 62

func readSection(r *stored.Reader) (s section, ok bool) {
	from := r.B
	s = section{name: string(r.Text()), key: string(r.Text()), value: string(r.Text())}
	s.count, s.nextSeq, s.records = r.Uvarint(), r.Uvarint(), r.Text()
	s.raw = from[:len(from)-len(r.B)]
	return s, !r.Bad && validTitle(s.name) && s.nextSeq <= maxSeq
}

// each yields the records of a section. A body is what follows the jump, up to end among the records.
func (s *section) each(yield func(op byte, seq uint64, body []byte, end int) error) error {
	var count, last uint64
	for rest := s.records; len(rest) > 0; count++ {
		var record []byte
		var ok bool
		if record, rest, ok = stored.CutText(rest); !ok || len(record) == 0 {
			return corrupt(count, "bad length")
		}
		jump, width := binary.Varint(record[1:])
		seq := last + uint64(jump)
		switch last = seq + 1; {
		case width <= 0 || seq >= s.nextSeq:
			return corrupt(count, "bad sequence number")
		case record[0] < opUpdate || record[0] > opInsert:
			return corrupt(count, "unknown kind")
		}
		if err := yield(record[0], seq, record[1+width:], len(s.records)-len(rest)); err != nil {
			return err
		}
	}
	if count != s.count {
		return corrupt(count, "another number of records than promised")
	}
	return nil
}

// varint is binary.Varint. It reads the nine bytes of a time in nanoseconds, of which windows have millions, without a loop.
func varint(src []byte) (n int64, width int) {
	const more = 0x8080808080808080
	if len(src) < 9 || src[8] >= 0x80 || binary.LittleEndian.Uint64(src)&more != more {
		return binary.Varint(src)
	}
	x := binary.LittleEndian.Uint64(src)
	x = x&0x007f007f007f007f | x&0x7f007f007f007f00>>1
	x = x&0x00003fff00003fff | x&0x3fff00003fff0000>>2
	x = x&0x000000000fffffff | x&0x0fffffff00000000>>4 | uint64(src[8])<<56
	return int64(x>>1) ^ -int64(x&1), 9
}

// endRecord puts the length before the last record, for which one byte was left at a place.
func endRecord(records []byte, at int) []byte {
	n := len(records) - at - 1
	if n < 0x80 {
		records[at] = byte(n)
		return records
	}
	var width [binary.MaxVarintLen64]byte
	w := binary.PutUvarint(width[:], uint64(n))
	records = append(records, width[:w-1]...)
	copy(records[at+w:], records[at+1:at+1+n])
	copy(records[at:], width[:w])
	return records
}
