package operator

import (
	"github.com/askback/askback/internal/codec"
)

// A Batch is the values of some tuples that follow each other in a frame. They are decoded together,
// and the task then pushes them without a cursor or a call of Execute for each (docs/design/operators.md).
type Batch struct {
	Len int
	// Current is the index of the value for which user code runs, so that its error or panic names its tuple.
	Current int
	To      Push
	Err     *error // of the running call

	preload func(*Batch) // may be nil
	reader  *codec.FormReader
	first   Ref
	size    uintptr
	ends    []uint32

	samplers []*Sampler
}

// A batch has at most so many values, and bytes of them: they stay in the first-level cache.
const (
	BatchLen   = 128
	batchBytes = 8 << 10
)

func (x *Instance) newBatch(t *Type, r *codec.FormReader, to Push) *Batch {
	n := max(1, min(BatchLen, batchBytes/max(1, int(t.Size()))))
	return &Batch{To: to, Err: &x.err, reader: r, first: MakeArray(t.Type, n), size: t.Size(), ends: make([]uint32, n)}
}

// Batch returns that for the tuples which follow the one of the last Execute in its frame; nil if
// each needs an Execute. Their values belong to that call.
func (x *Instance) Batch() *Batch { return x.from.batch }

// Read decodes the first tuples of a payload, and reports whether there are any.
func (b *Batch) Read(payload []byte) bool {
	if b.Len = b.reader.Scan(payload, pointer(b.first), b.ends); b.Len > 1 && b.preload != nil {
		b.preload(b)
	}
	b.sample()
	b.Current = 0
	return b.Len > 0
}

// Start returns where in that payload the tuple of an index begins. The index may be Len.
func (b *Batch) Start(i int) int {
	if i == 0 {
		return 0
	}
	return int(b.ends[i-1])
}

// Enter makes a value the current one, and returns it.
func (b *Batch) Enter(i int) Ref {
	b.Current = i
	return Field(b.first, uintptr(i)*b.size)
}
