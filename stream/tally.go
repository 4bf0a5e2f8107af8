package stream

import (
	"context"
	"unsafe"

	"github.com/askback/askback/bolt"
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
func (f *folding) count(key []byte, n int64) {
	t := &f.tally
	if !t.open {
		*(*int64)(f.state(key)) += n
		return
	}
	t.text = append(t.text, key...) // if it moves, the keys before keep the old array
	t.keys, t.amounts = append(t.keys, t.text[len(t.text)-len(key):]), append(t.amounts, n)
}

// tallying is the bolt of an operator that begins with a Count, whose totals no step reads before the input has ended.
type tallying struct{ *instance }

// ExecuteFrame implements bolt.FrameExecutor.
func (x tallying) ExecuteFrame(ctx context.Context, tuples *tuple.Batch, out bolt.Emitter) (err error) {
	t := &x.count.tally
	*t = tally{open: true, text: t.text[:0], keys: t.keys[:0], amounts: t.amounts[:0]}
	for err == nil && len(t.keys) < tallyKeys && len(t.text) < tallyBytes && tuples.Next() {
		err = x.Execute(ctx, tuples.Tuple(), out)
	}
	t.open = false
	for i, total := range x.count.kept.AtEach(t.keys) {
		*(*int64)(unsafe.Pointer(total)) += t.amounts[i]
	}
	return err
}
