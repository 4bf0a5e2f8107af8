package bridge

import (
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A KeyedSink is a bolt whose tuples have a key outside. It is to bolts what stream.KeyedSink is to steps.
type KeyedSink interface {
	// TupleKeys returns nil if the sink has no keys. The result is used after the bolt is closed.
	TupleKeys() NewKey
}

// An Adapter is a bolt that is made of the writer of a typed sink.
type Adapter interface {
	KeyedSink
	Writer() any
}

// A NewKey makes, for one sending task, the function that appends the key of a tuple to dst. The key must follow from
// the tuple alone. A tuple for which it appends nothing has no key.
type NewKey func() func(dst []byte, t tuple.Tuple) []byte

// Hasher returns the function that hashes the key of an encoded tuple, which travels on a channel like ch. Its result
// is 0 for a tuple without a key. That includes one that cannot be read: the sink reports it under its error policy.
func (newKey NewKey) Hasher(ch msgid.Channel, fields *tuple.Fields) func(encoded []byte) lane.Key {
	var (
		appendKey = newKey()
		cursor    tuple.Cursor
		text      []byte
	)
	cursor.Watch(decoding{})
	return func(encoded []byte) (key lane.Key) {
		defer func() { _ = recover() }()
		cursor.Reset(encoded, tuple.Origin{Channel: &ch, First: 1, Fields: fields})
		if item, _ := cursor.Next(); item != tuple.Data {
			return 0
		}
		text = appendKey(text[:0], cursor.Tuple())
		if len(text) == 0 {
			return 0
		}
		return lane.KeyOf(tuple.Hash(text))
	}
}

// decoding stands for the sink's task, so that Decode reads the values of typed steps for a key as it does there.
type decoding struct{ tuple.Sink }

// Guard implements loan.Guarded.
func (decoding) Guard() *loan.Guard {
	return &loan.Guard{Lender: &loan.Lender{Typed: codec.FieldReaderOf}}
}
