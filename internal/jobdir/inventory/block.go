package inventory

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"strconv"
	"time"

	"github.com/minio/highwayhash"

	"github.com/askback/askback/internal/savepoint/natsstore"
)

// A block is a file of the server with consecutive messages of one stream:
//
//	size sequence time len(subject) subject [len(header) header] data checksum
//	4    8        8    2                     4                        8
//
// The checksum covers none of the three lengths. The tests of this package read what the
// server in go.mod writes.
const (
	headSize     = 4 + 8 + 8 + 2
	checksumSize = 8

	headerBit    = 1 << 31 // of size: there is a header
	tombstoneBit = 1 << 62 // of sequence: this marks an earlier message as removed
	erasedBit    = 1 << 63 // of sequence: the message was overwritten
)

// A message is one record of a block.
type message struct {
	size    int // in the block
	seq     uint64
	removed bool // it is a tombstone, or erased
	at      time.Time
	subject []byte
	header  []byte
	data    []byte // only its beginning, if parseHead was given no more
}

// parseHead reads the message at the start of buf, which may end within its data.
func parseHead(buf []byte) (m message, ok bool) {
	if len(buf) < headSize {
		return m, false
	}
	size := binary.LittleEndian.Uint32(buf)
	seq := binary.LittleEndian.Uint64(buf[4:])
	m.size = int(size &^ headerBit)
	m.seq = seq &^ (tombstoneBit | erasedBit)
	m.removed = m.seq != seq
	m.at = time.Unix(0, int64(binary.LittleEndian.Uint64(buf[12:])))
	if m.size < headSize+checksumSize {
		return m, false
	}
	rest := buf[headSize:min(len(buf), m.size-checksumSize)]
	subjectSize := int(binary.LittleEndian.Uint16(buf[20:]))
	if subjectSize > len(rest) {
		return m, false
	}
	m.subject, m.data = rest[:subjectSize], rest[subjectSize:]
	if size&headerBit == 0 {
		return m, true
	}
	if len(m.data) < 4 {
		return m, false
	}
	headerSize := binary.LittleEndian.Uint32(m.data)
	rest = m.data[4:]
	if uint64(headerSize) > uint64(len(rest)) {
		return m, false
	}
	m.header, m.data = rest[:headerSize], rest[headerSize:]
	return m, bytes.HasSuffix(m.header, []byte("\r\n\r\n"))
}

// A checker computes the checksums of one file.
type checker struct {
	hash hash.Hash
	// fits reports whether a message without a header can have its subject. Only so is the length of
	// that checked. Nil: any can.
	fits func(message) bool
}

func newChecker(name string) checker {
	key := sha256.Sum256([]byte(name))
	h, _ := highwayhash.NewDigest64(key[:]) // the key has the right length
	return checker{hash: h}
}

// checker returns that of a block.
func (s *stream) checker(n int) checker {
	c := newChecker(s.folder.name() + "-" + strconv.Itoa(n))
	switch s.kind {
	case Journal:
		plain := s.settings.journalSubject(plainToken)
		c.fits = func(m message) bool { return string(m.subject) == plain }
	case Savepoint:
		c.fits = func(m message) bool { return natsstore.HasSubject(m.data, string(m.subject)) }
	}
	return c
}

func (c checker) sum(parts ...[]byte) []byte {
	c.hash.Reset()
	for _, part := range parts {
		_, _ = c.hash.Write(part) // a hash takes everything
	}
	return c.hash.Sum(nil)
}

// parse reads the message at the start of buf, and reports whether it is whole.
func (c checker) parse(buf []byte) (message, bool) {
	m, ok := parseHead(buf)
	if !ok || m.size > len(buf) || m.seq > 1<<48 { // spares the checksum of bytes that are no message
		return m, false
	}
	sum := c.sum(buf[4:20], m.subject, m.header, m.data)
	if !bytes.Equal(sum, buf[m.size-checksumSize:m.size]) {
		return m, false
	}
	return m, m.removed || m.header != nil || c.fits == nil || c.fits(m)
}

// walk calls whole for each whole message of a block, and broken with the offset of each run of other bytes.
func (c checker) walk(block []byte, whole func(offset int, m message), broken func(offset int)) {
	lost := false
	for offset := 0; offset < len(block); {
		m, ok := c.parse(block[offset:])
		if ok {
			whole(offset, m)
			offset += m.size
		} else {
			if !lost {
				broken(offset)
			}
			offset++
		}
		lost = !ok
	}
}

// isUnwritten reports whether a part of the broken message at an offset may never have reached the disk:
// the file ends within it, or its part of some sector has only zeros.
func isUnwritten(block []byte, offset int) bool {
	const sector = 512
	m, _ := parseHead(block[offset:])
	end := offset + max(m.size, headSize+checksumSize)
	if end > len(block) {
		return true
	}
	for offset < end {
		next := min(offset-offset%sector+sector, end)
		if len(bytes.Trim(block[offset:next], "\x00")) == 0 {
			return true
		}
		offset = next
	}
	// A sector was written before it was full.
	return bytes.Equal(block[end-checksumSize:end], make([]byte, checksumSize))
}

// appendMessage appends a message without data. With tombstoneBit, and no subject or header, it is the
// record by which the server remembers a sequence number.
func (c checker) appendMessage(block []byte, seq uint64, at time.Time, subject, header string) []byte {
	size := uint32(headSize + len(subject) + checksumSize)
	if header != "" {
		size = (size + 4 + uint32(len(header))) | headerBit
	}
	start := len(block)
	block = binary.LittleEndian.AppendUint32(block, size)
	block = binary.LittleEndian.AppendUint64(block, seq)
	block = binary.LittleEndian.AppendUint64(block, uint64(at.UnixNano()))
	block = binary.LittleEndian.AppendUint16(block, uint16(len(subject)))
	block = append(block, subject...)
	if header != "" {
		block = binary.LittleEndian.AppendUint32(block, uint32(len(header)))
		block = append(block, header...)
	}
	return append(block, c.sum(block[start+4:start+20], []byte(subject), []byte(header))...)
}
