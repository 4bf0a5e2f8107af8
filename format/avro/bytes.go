package avro

import (
	"context"
	"encoding/binary"
	"errors"
	"reflect"

	"github.com/askback/askback/internal/stored/rules"
)

// This file is about a registered value whose whole schema is "bytes". Avro puts its length in front, and Confluent's
// clients leave that out. Topics hold both forms, and nothing in a record says which it has.

var (
	errAmbiguous = errors.New(`its schema is just "bytes", and it begins with what may be its length: ` +
		`set Registry.BytesHaveLength if its writer adds one, ` +
		`or Registry.BareBytes if not, as with Confluent's clients`)
	// The replay of a log up to format 8 repeats this text in a dead letter, so it must not change.
	errNoLength = errors.New(`its schema is just "bytes", and it has no length: ` +
		`if Confluent's clients write it, set Registry.BareBytes`)
)

// hasLength reports whether the value is read and written with its length in front.
func (c *coder) hasLength(ctx context.Context) bool {
	return c.registry.BytesHaveLength || !c.registry.BareBytes && rules.FromContext(ctx).AvroBytesHaveLength()
}

// wholeBytes adapts a reader that expects the length to the form that the source reads.
func (c *coder) wholeBytes(read reader) reader {
	return func(in *input, v reflect.Value) error {
		size, n := binary.Varint(in.b)
		mayHaveLength := n > 0 && size == int64(len(in.b)-n)
		switch {
		case c.hasLength(in.ctx):
			if !mayHaveLength {
				return unreadable{errNoLength}
			}
		case mayHaveLength && !c.registry.BareBytes:
			return unreadable{errAmbiguous}
		default:
			in.b = appendString(nil, in.b)
		}
		return read(in, v)
	}
}
