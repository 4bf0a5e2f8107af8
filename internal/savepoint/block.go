package savepoint

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/askback/askback/internal/stored"
)

// A block is a piece of a lane:
//
//	version  task  writer  step  number  bytes …  CRC-32C
//
// Numbers are varints, and texts follow their length. The bytes of a lane are records, each after its
// length; one may span blocks. The lane of the step "" has a task's head and end, as JSON. Those of other
// steps have tables and the entries that belong to them:
//
//	table: flagTable  name  form
//	entry: flags and scope  [hash]  key  count  note …  value
type block struct {
	task, writer, number uint64
	step                 string
	bytes                []byte
}

// Version is that of blocks. Later ones keep it in front, and the checksum at the end.
const Version = stored.Savepoint

// The first byte of a record in a step's lane.
const (
	scopeBits   = 3
	flagHash    = 1 << 2 // it is not that of the key
	flagRevises = 1 << 3
	flagGone    = 1 << 4
	claimShift  = 5 // two bits
	flagTable   = 1 << 7
)

// A head begins what a task writes.
type head struct {
	Manifest
	Task  string `json:"task"`
	Tasks int    `json:"tasks"` // of its plan
}

// An end ends it.
type end struct {
	Manifest
	Blocks map[string]uint64 `json:"blocks"` // by step
}

// ErrDamaged occurs when a savepoint is not as it was written, or lacks a part.
var ErrDamaged = errors.New("the savepoint is damaged")

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// blockOverhead bounds the bytes of a block that are not of its lane.
const blockOverhead = 1 + 3*binary.MaxVarintLen64 + 2 + 128 + crc32.Size

func (b *block) encode() []byte {
	out := append(make([]byte, 0, len(b.bytes)+blockOverhead), Version)
	out = binary.AppendUvarint(binary.AppendUvarint(out, b.task), b.writer)
	out = append(binary.AppendUvarint(stored.AppendText(out, b.step), b.number), b.bytes...)
	return binary.LittleEndian.AppendUint32(out, crc32.Checksum(out, castagnoli))
}

func decodeBlock(raw []byte) (block, error) {
	n := len(raw) - crc32.Size
	if n < 1 || binary.LittleEndian.Uint32(raw[n:]) != crc32.Checksum(raw[:n], castagnoli) {
		return block{}, damaged("a block has a wrong checksum")
	}
	if raw[0] > Version {
		return block{}, &stored.NewerError{What: fmt.Sprintf("the savepoint, of version %d,", raw[0])}
	}
	b, ok := cutBlock(raw[:n])
	if !ok {
		return block{}, damaged("a block is cut short")
	}
	return b, nil
}

func cutBlock(raw []byte) (block, bool) {
	r := stored.Reader{B: raw}
	r.Byte()
	b := block{task: r.Uvarint(), writer: r.Uvarint(), step: string(r.Text()), number: r.Uvarint()}
	b.bytes = r.B
	return b, !r.Bad
}

// StepOf returns the step whose entries a block has; "" if every reader needs it.
func StepOf(raw []byte) string {
	b, _ := cutBlock(raw)
	return b.step
}
