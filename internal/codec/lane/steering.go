package lane

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/askback/askback/internal/codec/wire"
)

// A Key is the hash by which a value keeps its order. The zero Key is none.
type Key uint64

// KeyOf returns the Key of a hash. Targets are picked by the high bits.
func KeyOf(hash uint64) Key { return Key(hash | 1) }

// TaskKey returns a key for all values of one task: the middle of its share of the hashes. So among
// as many tasks it picks the same index, and among fewer each gets about as many senders.
func TaskKey(index, tasks int) Key {
	share := math.MaxUint64 / uint64(tasks)
	return KeyOf(uint64(index)*share + share/2)
}

// Target returns the index of the key's task.
func (k Key) Target(tasks int) int {
	target, _ := bits.Mul64(uint64(k), uint64(tasks))
	return int(target)
}

// A Steering is how typed steps route the tuples of one edge, in place of its grouping (docs/design/channels.md).
// They set it before each tuple, and the task reads it.
type Steering struct {
	Key     Key   // picks the target; without one the grouping does
	Carried Key   // travels with the tuple
	Sample  int64 // an event time for the target that the grouping would pick; 0: none

	// These do not change.
	Marks  bool               // Carried or Sample may be set
	Before func(tuple []byte) // if not nil, the task calls it for each tuple: the steps do not emit dead letters
}

// The second bytes of the control items that a Steering adds to those of package tuple. Eight bytes follow.
const (
	KeyByte    = 0x04 // a Key, and behind it a tuple. The two are one item
	SampleByte = 0x05 // an event time
	MarkSize   = 2 + 8
)

// AppendKey appends a key, which a tuple must follow.
func AppendKey(dst []byte, k Key) []byte {
	return binary.BigEndian.AppendUint64(append(dst, wire.Unused, KeyByte), uint64(k))
}

// CutKey splits the key, if there is one, off an item.
func CutKey(item []byte) (k Key, rest []byte) {
	if len(item) <= MarkSize || item[0] != wire.Unused || item[1] != KeyByte {
		return 0, item
	}
	return Key(binary.BigEndian.Uint64(item[2:])), item[MarkSize:]
}

// AppendSample appends a sample.
func AppendSample(dst []byte, at int64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, wire.Unused, SampleByte), uint64(at))
}

// SampleIn returns the time in an item that is a sample.
func SampleIn(item []byte) int64 { return int64(binary.BigEndian.Uint64(item[2:])) }
