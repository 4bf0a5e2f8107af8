package operator

import (
	"slices"

	"github.com/askback/askback/bolt"
)

// gates are what the task decides of the values that reach the sinks of an instance.
type gates struct {
	gate    func() bool // see GateSinks
	handled func() bool // see OmitHandled
	ended   bool        // see Ended
	omits   bool        // the answer of handled for the present value of a source
}

// FusesSink reports whether a sink is called by other steps of the operator.
func (x *Instance) FusesSink() bool { return len(x.steps) > 1 && x.HasSink() }

// TicksSink reports whether Tick calls a sink.
func (x *Instance) TicksSink() bool {
	return slices.ContainsFunc(x.steps, func(s *step) bool {
		_, ticks := s.Writer.(bolt.Ticker)
		return s.Ticks && ticks
	})
}

// TicksAtEnd reports whether a step has a use for a last tick.
func (x *Instance) TicksAtEnd() bool {
	return x.TicksSink() || slices.ContainsFunc(x.steps, func(s *step) bool { return s.LastTick })
}

// GateSinks has gate called before each value of a sink. It may wait. If it reports false, the sink
// does not get the value. Nil removes the gate.
func (x *Instance) GateSinks(gate func() bool) { x.gate = gate }

// OmitHandled keeps those values from each Plain sink which it has had in an earlier incarnation.
// A bolt calls handled when a value reaches such a sink, and a source before each value that it reads.
func (x *Instance) OmitHandled(handled func() bool) { x.handled = handled }

// omitted reports whether a Plain sink has had the present value.
func (x *Instance) omitted() bool {
	if x.steps[0].Source != nil {
		return x.omits
	}
	return x.handled != nil && x.handled()
}

// asking returns the push of a source as one that asks handled first, if a Plain sink needs the answer.
func (x *Instance) asking(p Push) Push {
	steps := x.op.Steps
	if steps[0].Source == nil || !slices.ContainsFunc(steps, func(s Step) bool { return s.Plain }) {
		return p
	}
	return Push{At: func(v Ref) {
		x.omits = x.handled != nil && x.handled()
		p.At(v)
	}}
}
