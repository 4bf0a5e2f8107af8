package connect

import (
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/sizes"
)

// The limit of a record may change from one start to the next, and decides what a turn emits. So the
// turn of a record above it is recorded with the limit, and is not repeated with another outcome.

// exceeded returns the limit that the record is above; 0 if it has another fault.
func (x *reject) exceeded() sizes.Limit {
	var above *sizes.LimitError
	if errors.As(x.cause, &above) {
		return above.Limit
	}
	return 0
}

// exceeded returns the limit that the next record is above; 0 if it is not.
func (b *Batch[T, P]) exceeded() sizes.Limit {
	if len(b.rejects) == 0 || b.rejects[0].index != b.taken {
		return 0
	}
	return b.rejects[0].exceeded()
}

// checkLimit fails if the limit treats the next records otherwise than in their recorded turn.
func (b *Batch[T, P]) checkLimit(records int, exceeded sizes.Limit) error {
	const remedy = "drain the topology with that setting (--drain), and change it then"
	for i := 0; i < len(b.rejects) && b.rejects[i].index < b.taken+records; i++ {
		switch x := &b.rejects[i]; {
		case exceeded != 0:
			return nil
		case x.exceeded() != 0:
			return bolt.Permanent(fmt.Errorf("%s is too long now, and was read under a higher %s by a run that was not drained: %s", x.where, sizes.Flag, remedy))
		}
	}
	if exceeded == 0 {
		return nil
	}
	return bolt.Permanent(fmt.Errorf("partition %s: the record before offset %d was given up under --max-record %d by a run that was not drained: %s",
		b.of.name, b.next[b.taken].At(), exceeded, remedy))
}
