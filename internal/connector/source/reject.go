package source

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/askback/askback/bolt"
	causes "github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/connector/source/reading"
)

// A reject is a record that cannot be decoded.
type reject struct {
	index int // in values
	where string
	raw   []byte
	cause error
}

// MaxRaw bounds the bytes of a dead letter.
const MaxRaw = 512 << 10

// Reject notes that the record which is added next cannot be decoded.
func (b *Batch) Reject(where string, raw []byte, cause error) {
	b.rejects = append(b.rejects, rejected(b.Len, where, raw, cause))
}

func rejected(index int, where string, raw []byte, cause error) reject {
	if len(raw) > MaxRaw {
		raw, cause = raw[:MaxRaw], fmt.Errorf("%w (a dead letter has the first %d of its %d bytes)", cause, MaxRaw, len(raw))
	}
	return reject{index, where, bytes.Clone(raw), cause}
}

// Reject applies a source's policy to a record, and returns nil if the source goes on. Records is the
// source's word for them.
func Reject(task reading.Task, steps reading.Steps, records, where string, raw []byte, cause error) error {
	return rejected(0, where, raw, cause).apply(task, steps, records)
}

func (x reject) apply(task reading.Task, steps reading.Steps, records string) error {
	cause := fmt.Errorf("%s: %w", x.where, x.cause)
	if steps.Reject == nil && !task.Skips("", steps.Blame.Partition+" "+x.where, x.raw) {
		remedy := "to go on without such " + records + ", declare DeadLetters[[]byte] or Drop on the source"
		return bolt.Permanent(&bolt.TupleError{
			Tuple: fmt.Sprintf("%.200q", x.raw),
			Err:   causes.WithRemedy(x.redact(cause), remedy),
		})
	}
	if steps.DeadLetters {
		cause = steps.Blame.Explain(cause)
	}
	task.GiveUp(x.raw, x.redact(cause), steps.Reject != nil && steps.Reject(x.where, x.raw, cause))
	return nil
}

// redact takes the values of the record out of an error that holds its cause. A dead letter keeps them.
func (x reject) redact(err error) error {
	whole := x.cause.Error()
	return causes.Redacted(err, strings.Replace(err.Error(), whole, withhold.Literals(whole, x.raw), 1))
}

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
func (b *Batch) exceeded() sizes.Limit {
	if len(b.rejects) == 0 || b.rejects[0].index != b.taken {
		return 0
	}
	return b.rejects[0].exceeded()
}

// checkLimit fails if the limit treats the next records otherwise than in their recorded turn.
func (b *Batch) checkLimit(r *reader, records int, exceeded sizes.Limit) error {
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
	return bolt.Permanent(fmt.Errorf("%s: the record before offset %d was given up under --max-record %d by a run that was not drained: %s",
		r.label(b.of), b.offset(b.taken), exceeded, remedy))
}
