package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"

	"github.com/askback/askback/internal/stored/rules"
)

// A registered value whose whole schema is "bytes" has no length in front, as Confluent's clients write it.

// The replay of a log up to format 8 repeats this text in a dead letter, so it must not change.
var errNoLength = errors.New(`its schema is just "bytes", and it has no length: ` +
	`if Confluent's clients write it, set Registry.BareBytes`)

// wholeBytes adapts a reader that expects the length to a value that has none.
func (c *coder) wholeBytes(read reader) reader {
	return func(in *input, v reflect.Value) error {
		size, n := binary.Varint(in.b)
		switch {
		case !rules.FromContext(in.ctx).AvroBytesHaveLength():
			in.b = appendString(nil, in.b)
		case n > 0 && size == int64(len(in.b)-n):
		case c.registry.RejectUnreadable:
			return unreadable{errNoLength}
		default:
			return unreadable{fmt.Errorf("%w in the earlier release, and drain the job with that", errNoLength)}
		}
		return read(in, v)
	}
}
