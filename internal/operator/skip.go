package operator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/connector/source/reading"
)

// The user may skip a value at which a step has failed that is fused with a source. It ends where it
// fails, as under a policy (blame.go). So values that do not fail pay nothing. Only a step that the user has named
// holds its output back until its call returns, so that no part of the skipped value's output gets through.

// HoldFor takes the names of the values that are to be skipped. It is called between calls of the source.
func (x *Instance) HoldFor(skips []string) {
	for _, s := range x.steps {
		s.holds = x.MayHold(s.Name) && slices.ContainsFunc(skips, func(name string) bool {
			step, _, _ := strings.Cut(name, ":")
			return step == s.Name
		})
	}
}

// MayHold reports whether a step would hold its output back if one of its values were named.
func (x *Instance) MayHold(name string) bool {
	return x.rules.UndoesFailedCalls() &&
		slices.ContainsFunc(x.steps, func(s *step) bool { return s.Piecemeal && s.Name == name })
}

// Holds reports whether a Piecemeal step must pass the values of a call on only when that has succeeded.
func (h Host) Holds() bool { return h.step.holds }

// skips reports whether the user has named the value. Combine may have changed its state by then.
func (h Host) skips(t *Type, v Ref) bool {
	x := h.x
	if x.calls == nil || h.step.Combines || h.Failed() {
		return false
	}
	record, value := "", []byte(nil)
	if x.blame.Record != nil {
		where, _ := x.blame.Record()
		record = x.blame.Partition + " " + where
	}
	if encoded, err := t.encoded(v); err == nil {
		value = encoded.Encoded()
	}
	return reading.TaskOf(x.calls).Skips(h.step.Name, record, value)
}

// skip counts such a value.
func (h Host) skip(cause error, t *Type, v Ref) {
	cause = h.x.placed(fmt.Errorf("step %q: %w", h.step.Name, cause))
	reading.TaskOf(h.x.calls).GiveUp([]byte(t.summary(v)), cause, false)
}

// skippable returns the push as one that recovers from a panic at a named value. Like the account
// of trace.go, that begins with the incarnation after the first panic.
func (h Host) skippable(p Push, t *Type) Push {
	x := h.x
	if x.op.Steps[0].Source == nil || !x.op.Traced.Load() {
		return p
	}
	given := t.Make()
	return Push{At: func(v Ref) {
		if h.Failed() {
			return
		}
		t.Set(given, v)
		returned, guard := false, x.guard
		defer func() {
			if returned || x.panicked { // only the innermost step is to blame
				return
			}
			if x.panicked = !h.skips(t, given); !x.panicked {
				x.guard = guard
				h.skip(fmt.Errorf("panic: %v", recover()), t, given)
			}
		}()
		p.At(v)
		returned = true
	}}
}

// Advancing reports whether a call has failed while a step moved event time. The tuple that moved
// it is not the cause.
func (x *Instance) Advancing() bool { return x.advancing }
