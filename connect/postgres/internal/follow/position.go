package follow

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/jackc/pglogrepl"
)

type lsn = pglogrepl.LSN

// A position may have 4 KiB as JSON.
const (
	maxTargets = 64
	maxCursor  = 768 // less the basis of each stream; see cursorRoom
)

// A Position is a place between two events.
type Position struct {
	LSN       lsn    `json:"lsn"`                 // all transactions that commit before it have been read
	In        lsn    `json:"in,omitempty"`        // the commit of a transaction that has been read in part
	Rows      int64  `json:"rows,omitempty"`      // how many of its messages, those of other tables included
	Last      commit `json:"last,omitzero"`       // the last transaction of which a change was read
	Until     lsn    `json:"until,omitempty"`     // the end of the log after the last read by SQL; no round ends before it
	Unstamped bool   `json:"unstamped,omitempty"` // Until is from a standby, and no message is there
	After     []byte `json:"after,omitempty"`     // the last key of the table that is being copied
	Round     int64  `json:"round,omitempty"`     // of a tied source: its last round, in µs since 1970
	Plan      *plan  `json:"plan,omitempty"`
}

// A commit tells a transaction from all others, also from those of another history of the server.
type commit struct {
	LSN    lsn   `json:"lsn"`
	Micros int64 `json:"micros"` // since 1970
}

// commitOf reads the message that begins a transaction.
func commitOf(m []byte) commit {
	return commit{lsn(binary.BigEndian.Uint64(m)), int64(binary.BigEndian.Uint64(m[8:])) + epoch}
}

// At returns a number of bytes of the log.
func (p Position) At() int64 {
	if p.Plan == nil {
		return 0
	}
	return p.Plan.Shift + int64(p.LSN)
}

// A plan is the part of a position that seldom changes. Positions share it; see reader.edit.
type plan struct {
	Slot        string `json:"slot"`
	Owner       string `json:"owner"`            // random; it names the connections that may use the slot
	System      string `json:"system,omitempty"` // of the server; "": the slot is yet to be created
	Publication uint32 `json:"publication,omitempty"`
	Shift       int64  `json:"shift,omitempty"`    // where the last slot ended, so that At does not fall
	Database    uint32 `json:"database,omitempty"` // 0: it is not known
	Next        uint64 `json:"next,omitempty"`     // the server's nextID when the reader began; 0: not known
	Standby     bool   `json:"standby,omitempty"`  // the slot is on one
	Era         uint32 `json:"era,omitempty"`      // it grows when the places of earlier positions mean nothing any more
	Renews      bool   `json:"renews,omitempty"`   // the slot is yet to be made anew, or moved to the end of the log
	Marks       []mark `json:"tables,omitempty"`
}

// A mark tells what a target was copied under. It holds checksums.
type mark struct {
	Step  uint32
	Shape uint32 // see source.mark
	// A column was rewritten if both have changed. SET NOT NULL changes only the first, VACUUM FULL only the second.
	// For a stream the first is the order of its keys, and the second is source.widths.
	Columns, File uint32
	From          lsn // transactions that commit before it are in the copy
	Stage         uint8
	Empty         bool  // the target has never had a row
	Basis         basis // of a stream
}

// The stages of a target.
const (
	due = iota
	copying
	copied
)

func (m mark) MarshalText() ([]byte, error) {
	b, err := binary.Append(nil, binary.BigEndian, m)
	if err == nil && m.Basis == (basis{}) {
		b = b[:len(b)-basisBytes]
	}
	return base64.RawURLEncoding.AppendEncode(nil, b), err
}

func (m *mark) UnmarshalText(text []byte) error {
	b, err1 := base64.RawURLEncoding.AppendDecode(nil, text)
	b = append(b, make([]byte, 1+basisBytes)...) // release 0.3 has stored neither Empty nor Basis
	_, err2 := binary.Decode(b, binary.BigEndian, m)
	return errors.Join(err1, err2)
}

// first returns the first target at a stage, or -1.
func (p *plan) first(stage uint8) int {
	return slices.IndexFunc(p.Marks, func(m mark) bool { return m.Stage == stage })
}

// cursorRoom returns the length of the longest key that a position with this plan can hold.
func (p *plan) cursorRoom() int {
	room := maxCursor
	for _, m := range p.Marks {
		if m.Basis != (basis{}) {
			room -= basisBytes
		}
	}
	return room
}

// markOf returns the mark of a target.
func (p *plan) markOf(t *Target) (m mark, known bool) {
	id := t.id()
	i := slices.IndexFunc(p.Marks, func(m mark) bool { return m.Step == id })
	if i < 0 {
		return mark{}, false
	}
	return p.Marks[i], true
}

// sameEra reports whether the places of two plans are those of one log.
func (p *plan) sameEra(other *plan) bool { return p.Owner == other.Owner && p.Era == other.Era }

func checksum(of ...any) uint32 { return crc32.ChecksumIEEE(fmt.Appendln(nil, of...)) }
