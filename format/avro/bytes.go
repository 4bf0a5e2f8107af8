package avro

import (
	"context"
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

// bytesHaveLength reports whether a call repeats the work of an earlier release that gave such a value a length.
func (c *coder) bytesHaveLength(ctx context.Context) bool {
	return rules.FromContext(ctx).AvroBytesHaveLength() && !c.registry.ReplayBareBytes
}

// wholeBytes adapts a reader that expects the length to a value that has none.
func (c *coder) wholeBytes(read reader) reader {
	return func(in *input, v reflect.Value) error {
		size, n := binary.Varint(in.b)
		switch {
		case !c.bytesHaveLength(in.ctx):
			in.b = appendString(nil, in.b)
		case n > 0 && size == int64(len(in.b)-n):
		case c.registry.RejectUnreadable:
			return unreadable{errNoLength}
		default:
			return unreadable{fmt.Errorf("%w, which is called ReplayBareBytes after release 0.4", errNoLength)}
		}
		return read(in, v)
	}
}
