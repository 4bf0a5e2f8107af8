package transport

import (
	"encoding/binary"
	"math"
)

// ChannelOf returns the number of the channel that a frame or a signal names. It checks nothing, so the result is
// only a guess. For a message that is too short it is a number that no channel has.
func ChannelOf(message []byte) uint32 {
	const at = 4 // see package channel
	if len(message) < at+4 {
		return math.MaxUint32
	}
	return binary.LittleEndian.Uint32(message[at:])
}
