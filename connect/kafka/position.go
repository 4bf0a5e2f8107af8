package kafka

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// A position is a place in a partition. Snapshots hold it as JSON.
type position struct {
	// Offset is that of the next record.
	Offset int64 `json:"offset"`
	// Epoch is the leader epoch of the record before; -1 if none was read. It reveals truncation.
	Epoch int32 `json:"epoch"`
	// Topic reveals a recreated topic. It is zero if the brokers have no ids.
	Topic topicID `json:"topic"`
	// Witness reveals it then.
	Witness witness `json:"witness,omitzero"`
	// Earlier is the witness of the last check. The records behind it may be of a new topic already.
	Earlier witness `json:"earlier,omitzero"`
	// End is where a bounded source ends; -1 if there is no such offset.
	End int64 `json:"end"`
	// Until, unless it is 0, moves End to the first record with at least this timestamp.
	Until int64 `json:"until,omitempty"`
	// Before the offset SinceEnd, records are passed over until one has at least the timestamp Since.
	// The offset that a broker finds for FromTime may be that of a marker, long before that record.
	Since    int64 `json:"since,omitempty"`
	SinceEnd int64 `json:"since_end,omitempty"`
	// Shift is how far AcceptLoss has set Offset back in all, since At must never fall.
	Shift int64 `json:"shift,omitempty"`
}

// At implements connect.Position.
func (p position) At() int64 { return p.Offset + p.Shift }

// Fingerprint implements connect.Fingerprinter. Two logs of a topic that have the same epoch at an
// offset are the same up to there.
func (p position) Fingerprint() uint32 {
	return binary.BigEndian.Uint32(p.Topic[:]) ^ uint32(p.Epoch)
}

// atEnd reports whether a bounded source has read all of the partition.
func (p position) atEnd() bool { return p.End >= 0 && p.Offset >= p.End }

// reset returns the position at another offset, with nothing known of the record before.
func (p position) reset(offset int64) position {
	if offset < p.Offset {
		p.Shift, p.End, p.SinceEnd = p.At()-offset, -1, 0
	}
	p.Offset, p.Epoch, p.Witness, p.Earlier = offset, -1, witness{}, witness{}
	return p
}

// A topicID is written as Kafka's tools show it.
type topicID [16]byte

func (id topicID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

func (id topicID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

func (id *topicID) UnmarshalText(text []byte) error {
	b, err := base64.RawURLEncoding.DecodeString(string(text))
	if err != nil || len(b) != len(id) {
		return fmt.Errorf("%q is no topic id", text)
	}
	*id = topicID(b)
	return nil
}

// differs reports whether two ids are known to be those of different topics.
func (id topicID) differs(other topicID) bool {
	return id != other && id != topicID{} && other != topicID{}
}

// A partitionID names a partition. Snapshots hold it as "orders/3".
type partitionID struct {
	topic  string
	number int32
}

func (id partitionID) String() string { return id.topic + "/" + strconv.Itoa(int(id.number)) }

func parsePartition(name string) (id partitionID, ok bool) {
	topic, number, _ := strings.Cut(name, "/")
	n, err := strconv.ParseUint(number, 10, 31)
	return partitionID{topic, int32(n)}, err == nil
}
