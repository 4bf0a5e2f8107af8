package operator

import "github.com/askback/askback/internal/codec"

// A fused step may change or keep what a value refers to. So it gets a deep copy if anyone else will use the value: a
// later reader, or the step that has emitted it. A reader behind a channel only encodes the value, and needs none.

// A Reuse tells whether a step goes on using what its values refer to after it has emitted them.
type Reuse uint8

const (
	// NoReuse is that of a step whose values belong to their readers.
	NoReuse Reuse = iota
	// ReusesBuffers is that of a step which may emit the same memory several times. Its readers know that of a []byte,
	// which is valid only during their call.
	ReusesBuffers
	// ReusesState is that of a step whose values may be parts of its state.
	ReusesState
)

// fan is Type.fan for some readers, of which the first ones are the fused steps.
func (x *Instance) fan(t *Type, readers []Push, fused int, by Reuse) Push {
	copied := min(fused, len(readers)-1)
	if by == ReusesState || by == ReusesBuffers && !codec.RefersToBytesOnly(t.Type) {
		copied = fused
	}
	if copied <= 0 {
		return t.fan(readers)
	}
	clone := t.Clone()
	if clone == nil {
		return t.fan(readers)
	}
	for i, reader := range readers[:copied] {
		readers[i] = Push{At: func(v Ref) {
			if x.rules.CopiesForFusedSteps() {
				clone(v)
			}
			reader.At(v)
		}}
	}
	return t.fan(readers)
}
