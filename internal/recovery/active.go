package recovery

import (
	"iter"
	"math/bits"
)

// Active is the set of the inputs that may have anything queued or asked for. A task with hundreds of inputs then
// need not look at the quiet ones. Make it with NewActive.
type Active []uint64

// NewActive returns the empty set for so many inputs.
func NewActive(inputs int) Active { return make(Active, (inputs+63)/64) }

// Add adds an input.
func (a Active) Add(in Input) { a[in/64] |= 1 << (in % 64) }

// Remove removes an input. It may be called while the set is ranged over.
func (a Active) Remove(in Input) { a[in/64] &^= 1 << (in % 64) }

// Has reports whether an input is in the set.
func (a Active) Has(in Input) bool { return a[in/64]&(1<<(in%64)) != 0 }

// All returns the inputs in their order.
func (a Active) All() iter.Seq[Input] {
	return func(yield func(Input) bool) {
		for i, word := range a {
			for ; word != 0; word &= word - 1 {
				if !yield(Input(64*i + bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}
