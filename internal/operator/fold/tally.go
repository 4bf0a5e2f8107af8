package fold

import (
	"context"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/tuple"
)

// A tally gathers what the tuples of a batch add to the totals of a Count, so that their keys are looked up together.
type tally struct {
	open    bool   // ExecuteFrame is running
	text    []byte // copies of the keys
	keys    [][]byte
	amounts []int64
}

// A batch ends at so many keys, or bytes of them: they stay in the first-level cache.
const (
	tallyKeys  = 256
	tallyBytes = 8 << 10
)

// count adds to the total of a key, by the end of the running call.
func (f *task) count(key []byte, n int64) {
	t := &f.tally
	if !t.open {
		*operator.As[int64](f.state(key)) += n
		return
	}
	t.keys, t.amounts = append(t.keys, t.own(key)), append(t.amounts, n)
}

// own returns a copy of a key.
func (t *tally) own(key []byte) []byte {
	t.text = append(t.text, key...) // if it moves, the keys before keep the old array
	return t.text[len(t.text)-len(key):]
}

// readBytes gathers a batch of values that are one []byte each. A key that is its value, as a word is, stays in the frame.
func (t *tally) readBytes(tuples *tuple.Batch, keyOf func([]byte) []byte) {
	t.keys = tuples.AppendBytes(t.keys, 0)
	for i, v := range t.keys {
		if key := keyOf(v); len(key) != len(v) || unsafe.SliceData(key) != unsafe.SliceData(v) {
			t.keys[i] = t.own(key)
		}
		t.amounts = append(t.amounts, 1)
	}
}

// readCombined gathers a batch of what Combine emits: keys and their counts.
func (t *tally) readCombined(tuples *tuple.Batch) {
	t.keys, t.amounts = tuples.AppendBytes(t.keys, 0), tuples.AppendInts(t.amounts, 1)
}

// tallying is the bolt of an operator that begins with a Count, whose totals no step reads before the input has ended.
type tallying struct {
	*operator.Instance
	count *task
}

// Fetch leaves the keys to ExecuteFrame, if the task calls that.
func (x tallying) Fetch(payload []byte, from tuple.Origin) {
	if len(x.count.tally.keys) == 0 {
		x.Instance.Fetch(payload, from)
	}
}

// ExecuteFrame implements bolt.FrameExecutor.
func (x tallying) ExecuteFrame(ctx context.Context, tuples *tuple.Batch, out bolt.Emitter) (err error) {
	t := &x.count.tally
	*t = tally{open: true, text: t.text[:0], keys: t.keys[:0], amounts: t.amounts[:0]}
	switch first := tuples.Tuple(); {
	case x.count.combined && x.OnlyFirstReads(first):
		tuples.Take(tallyKeys)
		t.readCombined(tuples)
	case x.count.key.Bytes != nil && first.Len() == 1 && x.OnlyFirstReads(first):
		tuples.Take(tallyKeys)
		t.readBytes(tuples, x.count.key.Bytes)
	default:
		for err == nil && len(t.keys) < tallyKeys && len(t.text) < tallyBytes && tuples.Next() {
			err = x.Execute(ctx, tuples.Tuple(), out)
		}
	}
	t.open = false
	for i, total := range x.count.kept.AtEach(t.keys) {
		*operator.As[int64](total) += t.amounts[i]
	}
	return err
}
