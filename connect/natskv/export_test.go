package natskv

import (
	"context"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/stream"
)

// NewRows returns the source of a Table in the form that package connecttest judges. The source itself loads all keys
// again after each fault, and the steps behind it pass on what has changed. NewRows does that part for a bucket that
// only gains keys: it emits the values that each transaction adds, and its position counts them.
func NewRows(b Bucket, f format.Format[string]) stream.Source[string] {
	table := &tableInput[string]{bucket: b, format: f}
	return connect.NewSource(func(task bolt.Task) (connect.Input[string, connect.Offset], error) {
		in, err := table.open(task)
		return rowInput{in}, err
	})
}

type rowInput struct {
	connect.Input[event[string], connect.Offset]
}

func (in rowInput) Open(
	ctx context.Context, partition string, at connect.Offset,
) (connect.Reader[string, connect.Offset], error) {
	r, err := in.Input.Open(ctx, partition, 0)
	if err != nil {
		return nil, err
	}
	return &rowReader{tableReader: r.(*tableReader[string]), emitted: int(at)}, nil
}

// A rowReader is the batch of its tableReader.
type rowReader struct {
	*tableReader[string]
	put     []string // the values since the last clear
	table   []string // those at the end of the last transaction
	emitted int
	behind  bool // the last read has not come to the bucket's end
	wrong   error
}

func (r *rowReader) Read(ctx context.Context, into *connect.Batch[string, connect.Offset]) error {
	for r.behind = r.emitted >= len(r.table); r.behind; {
		r.behind = false
		if err := r.read(ctx, r); err != nil {
			return err
		}
	}
	if r.wrong != nil {
		return bolt.Permanent(r.wrong)
	}
	for room, _ := into.Room(); room > 0 && r.emitted < len(r.table); room-- {
		into.Add(r.table[r.emitted], connect.Offset(r.emitted+1))
		r.emitted++
	}
	return nil
}

func (*rowReader) Room() (records, bytes int) { return 256, 1 << 20 }

func (r *rowReader) Skip(connect.Offset) { r.behind = true }

func (r *rowReader) Add(e event[string], _ connect.Offset) {
	switch e.Op {
	case clearEvent:
		r.put = nil
	case putEvent:
		r.put = append(r.put, e.Value)
	case endEvent:
		r.table = r.put
		if len(r.table) < r.emitted {
			r.wrong = fmt.Errorf("a transaction has ended with %d of %d rows", len(r.table), r.emitted)
		}
	default:
		r.wrong = fmt.Errorf("key %s has lost its row", e.Key)
	}
}
