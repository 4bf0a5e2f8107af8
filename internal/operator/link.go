package operator

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/tuple"
)

// Tuples that a savepoint holds in flight enter the next plan at a link; see package inflight.

// A Call is a link between two fused steps.
type Call struct {
	savepoint.Link
	typ     *Type
	targets []Target
}

func (o *Operator) link(from, output string, combined bool, to []Target) savepoint.Link {
	s := &o.Steps[to[0].Step]
	l := savepoint.Link{From: from, Output: output, To: s.Name, Of: len(s.Ports), Combined: combined}
	for _, t := range to {
		l.Ports = append(l.Ports, t.Port)
	}
	return l
}

// LinkOf returns the link by which the operator reads a stream.
func (x *Instance) LinkOf(operator, stream string) savepoint.Link {
	in := &x.op.Inputs[x.op.input(operator, stream)]
	return x.op.link(in.Step, in.Output, in.Combined, in.Targets)
}

// Fused returns the links within the operator.
func (x *Instance) Fused() (all []Call) {
	for _, s := range x.op.Steps {
		for _, out := range s.Outputs {
			for to := range x.op.Steps {
				if targets := slices.DeleteFunc(slices.Clone(out.Calls), func(t Target) bool { return t.Step != to }); len(targets) > 0 {
					c := Call{x.op.link(s.Name, out.Name, s.Combines, targets), out.Type, targets}
					c.Fields, _ = out.Type.Fields() // Enter reports a type without an encoding
					all = append(all, c)
				}
			}
		}
	}
	return all
}

// Passing returns the steps that emit their values unchanged.
func (x *Instance) Passing() (all []*Step) {
	for _, s := range x.steps {
		if s.Passes {
			all = append(all, s.Step)
		}
	}
	return all
}

// Judge returns Keeps for tuples with these fields. It keeps one that it cannot read: its reader reports that.
func (s *Step) Judge(f *tuple.Fields) func(tuple.Tuple) bool {
	kept := false
	judge := Push{At: func(v Ref) { kept = s.Keeps(v) }}
	take, unfit := s.Ports[0].Type.take(f, judge, &Instance{rules: rules.Latest}, false)
	return func(t tuple.Tuple) bool { return unfit != nil || take(t) != nil || kept }
}

// An Entrance takes a tuple in flight, and the key that its value last had. It is used within Import,
// or right after it.
type Entrance func(t tuple.Tuple, last lane.Key) error

// Enter returns the entrance of a call, for tuples with these fields.
func (x *Instance) Enter(c *Call, f *tuple.Fields) (Entrance, error) {
	enter, err := x.entrance(c.typ, f, x.fan(c.typ, x.targets(c.targets), len(c.targets), NoReuse))
	return func(t tuple.Tuple, last lane.Key) error {
		x.landing = x.steps[0].Source != nil
		defer func() { x.landing = false }()
		return enter(t, last)
	}, err
}

// Landing reports whether the steps of a source are given a tuple in flight. It must not move event
// time: its partition is not known, and the others may be far behind.
func (h Host) Landing() bool { return h.x.landing }

// EnterStream returns the entrance that emits to out what the steps would emit on a stream; nil if
// that is none of theirs.
func (x *Instance) EnterStream(name string, f *tuple.Fields, out tuple.Emitter) (Entrance, error) {
	for _, s := range x.steps {
		for _, o := range s.Outputs {
			if i := slices.IndexFunc(o.Streams, func(s Stream) bool { return s.Name == name }); i >= 0 {
				n := len(x.emits)
				push := o.Type.emit(Host{x, s}, o.Streams[i])
				x.emits[n].to, x.emits[n].route, x.emits = out, nil, x.emits[:n]
				return x.entrance(o.Type, f, push)
			}
		}
	}
	return nil, nil
}

func (x *Instance) entrance(typ *Type, f *tuple.Fields, to Push) (Entrance, error) {
	take, err := typ.take(f, to, x, false)
	return func(t tuple.Tuple, last lane.Key) error {
		x.lastKey = last
		x.setErr(take(t))
		x.lastKey = 0
		return x.err
	}, err
}

// PassWatermark takes a watermark that was in flight to a call. The steps before have had it.
func (x *Instance) PassWatermark(c *Call, at int64) error {
	if steps := x.steps[c.targets[0].Step:]; !slices.ContainsFunc(steps, func(s *step) bool { return s.Assigns }) {
		x.advanceSteps(steps, time.Unix(0, at))
	}
	return x.err
}
