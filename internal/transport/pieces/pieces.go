// Package pieces is the encoding of a message that is longer than a network carries (docs/design/channels.md).
// Numbers are little endian:
//
//	0  magic, 7 bytes     8  id of the message    20  offset
//	7  kind              16  its length           24  its bytes from that offset on
//
// Pieces are sent in order. If one is lost the message is, and its receiver asks for it like for any other.
package pieces

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/sizes"
)

// The magic is so long because a bundle begins with a hash.
const magic = "APiece\x01"

// HeadSize is what a piece takes beside its data, in bytes.
const HeadSize = 24

// The kinds of piece.
const (
	Data    = iota // a part of the message
	Probe          // asks for a receipt
	Receipt        // from the receiver: nothing before the offset is on its way any more
)

// A Piece is one message of the network.
type Piece struct {
	Kind           byte
	ID             uint64
	Length, Offset uint32
	Data           []byte
}

// Append appends the encoded piece to dst.
func (p Piece) Append(dst []byte) []byte {
	le := binary.LittleEndian
	dst = le.AppendUint64(append(append(dst, magic...), p.Kind), p.ID)
	return append(le.AppendUint32(le.AppendUint32(dst, p.Length), p.Offset), p.Data...)
}

// Is reports whether a message is a piece.
func Is(b []byte) bool { return len(b) >= HeadSize && string(b[:len(magic)]) == magic }

// Decode reads a message that Is a piece. Data refers to b.
func Decode(b []byte) Piece {
	le := binary.LittleEndian
	return Piece{Kind: b[7], ID: le.Uint64(b[8:]), Length: le.Uint32(b[16:]), Offset: le.Uint32(b[20:]), Data: b[HeadSize:]}
}

const (
	// mostOpen bounds the unfinished messages of a sender; a further one replaces the oldest. There
	// are several where an old incarnation still sends.
	mostOpen = 4
	// forgetAfter is how long an unfinished message is kept without a further piece.
	forgetAfter = 10 * time.Second
)

// A Joiner joins pieces. Its zero value is ready, and any goroutine may call it.
type Joiner struct {
	mu   sync.Mutex
	open map[string][]*unfinished // by sender, the oldest first
}

type unfinished struct {
	id    uint64
	bytes []byte // with the capacity of the whole
	timer *time.Timer
}

// Add takes a piece of kind Data, and returns its message if that is whole now; else nil.
func (j *Joiner) Add(sender string, p Piece) []byte {
	j.mu.Lock()
	defer j.mu.Unlock()
	var m *unfinished
	switch i := slices.IndexFunc(j.open[sender], func(m *unfinished) bool { return m.id == p.ID }); {
	case i >= 0:
		m = j.open[sender][i]
	case p.Offset == 0 && p.Length <= sizes.MaxMessage:
		m = j.begin(sender, p)
	default:
		return nil
	}
	if int(p.Offset) != len(m.bytes) || len(p.Data) > cap(m.bytes)-len(m.bytes) {
		j.forget(sender, m)
		return nil
	}
	if m.bytes = append(m.bytes, p.Data...); len(m.bytes) < cap(m.bytes) {
		m.timer.Reset(forgetAfter)
		return nil
	}
	whole := m.bytes
	j.forget(sender, m)
	return whole
}

func (j *Joiner) begin(sender string, p Piece) *unfinished {
	if j.open == nil {
		j.open = map[string][]*unfinished{}
	}
	if all := j.open[sender]; len(all) == mostOpen {
		j.forget(sender, all[0])
	}
	m := &unfinished{id: p.ID, bytes: make([]byte, 0, p.Length)}
	m.timer = time.AfterFunc(forgetAfter, func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.forget(sender, m)
	})
	j.open[sender] = append(j.open[sender], m)
	return m
}

func (j *Joiner) forget(sender string, m *unfinished) {
	m.timer.Stop()
	m.bytes = nil
	j.open[sender] = slices.DeleteFunc(j.open[sender], func(other *unfinished) bool { return other == m })
	if len(j.open[sender]) == 0 {
		delete(j.open, sender)
	}
}
