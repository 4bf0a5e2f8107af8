package kafka

import "time"

// A Record is a Kafka record whose value has the type T.
type Record[T any] struct {
	// Key is nil if the record has none.
	Key []byte
	// Value is the zero value in a tombstone.
	Value T
	// Tombstone reports that the record has no value: it deletes its key.
	Tombstone bool
	Headers   []Header
	// Time is the record's timestamp, to the millisecond. A source gives it in UTC, and gives the zero
	// time for a record that has none.
	Time time.Time

	// Where a source has read the record.
	Topic     string
	Partition int32
	Offset    int64
}

// A KeyedRecord is a Record whose key is decoded too.
type KeyedRecord[K, V any] struct {
	// Key is the zero value if the record has none.
	Key K
	// NoKey reports that the record's key is null.
	NoKey bool

	// The rest is as in Record.
	Value     V
	Tombstone bool
	Headers   []Header
	Time      time.Time
	Topic     string
	Partition int32
	Offset    int64
}

// A Header is one of a record. Several may have the same key.
type Header struct {
	Key   string
	Value []byte
}
