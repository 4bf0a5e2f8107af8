package operator

import (
	"context"
	"slices"

	"github.com/askback/askback/bolt"
)

// A sink that is fused with a source has the calls that it would have in a bolt. Its state is no part of the source's
// position, since to take it has effects: the task asks for it beside the position, once for each snapshot.

// closes reports whether the step is a sink that may have state. In a source's operator such a sink is the end of all
// values: package stream gives that operator no channel.
func (s *Step) closes() bool { return s.Sink && !s.Plain }

func (o *Operator) closed() bool {
	return o.Steps[0].Source != nil && slices.ContainsFunc(o.Steps, func(s Step) bool { return s.closes() })
}

// Closed reports whether the operator is a source with such sinks.
func (x *Instance) Closed() bool { return x.op.closed() }

// Ended reports whether the operator's source has come to its end.
func (x *Instance) Ended() bool { return x.ended }

// SourceSinks returns the sinks of a Closed operator as one bolt, for its optional interfaces; else nil.
func (x *Instance) SourceSinks() bolt.Bolt {
	if !x.Closed() {
		return nil
	}
	return x.saving(x.stepsWhere(true))
}

// stepsWhere returns the steps that are sinks, or those that are not.
func (x *Instance) stepsWhere(sink bool) (some []*step) {
	for _, s := range x.steps {
		if s.Sink == sink {
			some = append(some, s)
		}
	}
	return some
}

// finishSinks follows the last value of a source. On probation it waits, as the first value would have.
func (x *Instance) finishSinks(ctx context.Context) error {
	x.ended = true
	if !x.Closed() || x.gate != nil && !x.gate() {
		return nil
	}
	for _, s := range x.stepsWhere(true) {
		w, finishes := s.Writer.(bolt.Finisher)
		if !finishes {
			continue
		}
		x.at = &place{step: s.Name}
		if err := w.Finish(ctx, nil); err != nil {
			return x.named(s, err)
		}
	}
	return nil
}
