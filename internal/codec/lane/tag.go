package lane

import (
	"encoding/binary"

	"github.com/askback/askback/internal/codec/wire"
)

// TagByte is the second byte of a tag. A tag stands before a tuple that travels on the channel of another stream
// (topology.Channel.Carrier), and before its key. It names the tuple's stream. Tag and tuple are one item.
const TagByte = 0x06

// AppendTag appends the tag of a stream, given its index among the streams of its operator.
func AppendTag(dst []byte, stream int) []byte {
	return binary.AppendUvarint(append(dst, wire.Unused, TagByte), uint64(stream))
}

// ReadTag returns the stream in the tag that an item begins with, and the length of the tag. The length is 0 if there
// is no tag, or nothing follows it.
func ReadTag(item []byte) (stream, size int) {
	if len(item) < 3 || item[0] != wire.Unused || item[1] != TagByte {
		return 0, 0
	}
	index, n := binary.Uvarint(item[2:])
	if n <= 0 || n > 4 || 2+n == len(item) {
		return 0, 0
	}
	return int(index), 2 + n
}
