package jsapi

import (
	"context"
	"strconv"

	"github.com/nats-io/nats.go/jetstream"
)

// A Loss is what the stream's leader has cut from its files because it could not read them. The server
// forgets it when it stops. It does not report a message whose checksum is wrong until it cuts that off:
// it goes on counting such a message, and passes over it.
type Loss struct {
	// Msgs are the sequence numbers that it knew to be there, in order. It knows none if it has cut a file at
	// its start after a crash, whether that was damaged, or torn by a power cut.
	Msgs  []uint64
	Bytes uint64
}

// ListsHoles reports whether an answer that lists the deleted messages of a stream fits into one NATS message. A longer
// one makes a leaf node close its link to the hub. Half of the room is left for the rest of the answer.
func (s Stream) ListsHoles(state jetstream.StreamState) bool {
	each := len(strconv.FormatUint(state.LastSeq, 10)) + len(",")
	return int64(state.NumDeleted*each) <= s.Conn.MaxPayload()/2
}

// Lost asks for the stream's Loss. The answer also lists each deleted message, so check ListsHoles first.
func (s Stream) Lost(ctx context.Context) (Loss, error) {
	var info struct{ State struct{ Lost Loss } }
	err := s.Ask(ctx, "STREAM.INFO", map[string]bool{"deleted_details": true}, &info)
	return info.State.Lost, err
}
