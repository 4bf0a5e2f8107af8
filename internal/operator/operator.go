package operator

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
)

// An Operator is one spout or bolt of a plan: steps that call each other. Package stream compiles
// it, and all its tasks share it.
type Operator struct {
	Steps   []Step // each after those that it reads
	Inputs  []Input
	Meaning func() *meaning.Operator
	Retimed bool        // see eventtime.Inputs
	Trust   Trust       // of the first step, if that has CloseIdle
	Traced  atomic.Bool // see trace.go

	Routes    []Route
	Pointwise bool // it is between a source and event time, and each task goes by the tasks that send to it
	EndsEarly bool // its event time may end before its input, at eventtime.Over
}

// A Step is one step of an operator.
type Step struct {
	Name    string
	Ports   []Port
	Outputs []Output
	Make    func(Host) *Part // makes the step's part of one task

	Source any // the stream.Source, if the step is one
	Sink   bool
	Plain  bool // the sink has no state, and a value has had its effect when the call returns

	Passes bool           // it emits its values unchanged, all or some
	Keeps  func(Ref) bool // the function of a filter, if it may be called outside its step; else nil

	Reuse     Reuse // of the values of its outputs
	Piecemeal bool  // a call emits its values one by one, and may fail after some

	Ticks     bool
	Clocked   bool // it goes by processing time
	AllTime   bool // it has one window, which ends with the input
	Assigns   bool // it assigns event time
	Combines  bool // it joins values to one
	Small     bool // its state is part of the position of a source that it is fused with
	Detaches  bool // it could keep a view of a frame, so it is given copies
	DropsLate bool
	Followed  bool          // a later edge goes by the keys that its results have
	Lateness  time.Duration // event time is that much later behind it

	Followers  []string // the operators whose AssignTime follows its clock
	HeldRemedy string   // ends the warning of values that wait in it for long; "": there is no warning

	Conversions []shape.Conversion // of the values that it imports

	Position savepoint.Position
	Meaning  savepoint.Meaning // without samples
	Keyed    []KeyedPort
	Clocks   []string // the steps that assign its event time
}

// A Port is one input of a step.
type Port struct {
	Type   *Type
	Merged bool // several edges lead into it
}

// An Output is one output of a step.
type Output struct {
	Name    string // "": the main one
	Type    *Type
	Calls   []Target // the fused steps that read it
	Streams []Stream // to other operators

	// The keys of its values, if the step is followed.
	Key    NewHash // they are in the values
	Keyed  bool    // some values have one
	OneKey bool    // all values of a task count as one
}

// A Target is where an edge ends: by their indexes the step, its port, and the edge of that.
type Target struct{ Step, Port, Edge int }

// A Stream is one that an operator emits on.
type Stream struct {
	Name  string  // "" is the default stream
	Key   *Keying // nil unless it is read by key
	Exact bool    // see FormUnder
}

// An Input is a stream that an operator reads.
type Input struct {
	Stream
	Operator string // that emits it
	Tasks    int    // of that operator
	Type     *Type
	Targets  []Target
	Untimed  bool // see eventtime.Inputs
	Forward  bool // each of those tasks has one target

	// Where its values come from; see savepoint.Link.
	Step, Output string
	Combined     bool
}

// input returns the index of the input that reads an operator's stream; -1 if there is none.
func (o *Operator) input(operator, stream string) int {
	return slices.IndexFunc(o.Inputs, func(in Input) bool { return in.Operator == operator && in.Name == stream })
}

// verify refuses a strategy that follows each value to its effects, and emits it again if it has
// none. A combined value has its effects in common with others, and a value that is emitted again
// comes after the watermark that it was before.
func (o *Operator) verify(s bolt.Strategy) error {
	switch {
	case !s.Reemits:
		return nil
	case slices.ContainsFunc(o.Steps, func(s Step) bool { return s.Combines }):
		return fmt.Errorf("strategy %q follows each value by itself, and Combine joins several: leave Combine out, or take another strategy", s.Name)
	case slices.ContainsFunc(o.Steps, func(s Step) bool { return s.Assigns }):
		return fmt.Errorf("strategy %q emits values again, which would then be late for AssignTime: take another strategy", s.Name)
	case o.closed():
		return fmt.Errorf("strategy %q stores old positions of a source, which do not fit the state of a sink "+
			"that is fused with it: leave Fuse out, or take another strategy", s.Name)
	}
	return nil
}
