package checkpoint

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// A higher version under a right checksum is newer, also before a readable record. Under a wrong
// checksum it is damage.
func TestNewerRecord(t *testing.T) {
	alias := msgid.Alias{Operator: "a"}
	good := appendRecord(nil, seedOf(alias), record{kind: kindBegin, incarnation: 1, id: recordID{1, 1}})
	other := append([]byte{recordVersion + 1}, good[1:]...)
	if _, err := parseRecord(seedOf(alias), other); err != errHead {
		t.Errorf("a damaged version: %v", err)
	}
	binary.LittleEndian.PutUint32(other[headSize-4:], crc32.Update(seedOf(alias), castagnoli, other[:headSize-4]))
	s := newScan(alias, &Options{}, false)
	s.add(Entry{Pos: 1, Data: other})
	s.add(Entry{Pos: 2, Data: good})
	if _, err := s.history(); !errors.Is(err, stored.ErrNewer) || errors.Is(err, ErrDamaged) {
		t.Errorf("a newer record: %v", err)
	}
}
