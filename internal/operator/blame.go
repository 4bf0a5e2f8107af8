package operator

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/operator/contract"
)

// The runtime cannot take back a call of a source, so policies in a source's operator apply in place:
// a value ends where it fails, the call goes on, and other branches get the value as ever.
//
//	the value                  is given up by
//	fails in a step            the guard of that step
//	has no valid time          the guard of AssignTime, else the source, as its record
//	cannot be emitted          the nearest guard before it, else the source, as its record

// A guard applies the policy of a step that is fused with a source.
type guard struct {
	cause      error // why the running value is given up
	own        bool  // the step itself has failed, and has passed nothing on
	turn, seen uint64
}

// errMisjudged keeps a replay from giving up a value that has never failed.
var errMisjudged = bolt.Permanent(errors.New("this value is not the one that was given up in its place before the " +
	"restart: make the steps before this one deterministic, and drain the job before you change what they emit"))

// Guard returns the port of a step with its policy. Dead emits a dead letter; it is nil for Drop.
func (h Host) Guard(port Push, dead func(id, reason string, v Ref)) Push {
	x, g, b, name, typ := h.x, new(guard), &h.x.blame, h.step.Name, h.step.Step.Ports[0].Type
	h.step.guard, b.NeedsRaw = g, true
	given := &original{typ: typ, value: typ.Make()}
	if dead != nil && !h.step.Assigns {
		given.form, _ = codec.Exact(typ.Type) // without one, the letters stay within the operator
	}
	return Push{At: func(v Ref) {
		if x.err != nil {
			return
		}
		if g.turn != b.Turn {
			g.turn, g.seen = b.Turn, 0
		}
		g.seen++
		given.set(v)
		if recorded, ok := b.Recalled(name, g.seen); ok {
			sum, reason := reading.CutSum(recorded)
			if sum != "" && sum != h.sumOf(given) {
				h.Fail(errMisjudged)
				return
			}
			g.cause = errors.New(reason)
		} else {
			outer := x.guard
			x.guard = g
			port.At(v)
			x.guard = outer
		}
		if g.cause != nil {
			h.giveUp(given, dead)
		}
	}}
}

// An original is a value as a guarded step was given it. The step may change a map in it before it
// fails. That must not show in the dead letter, which a replay makes without calling the step.
type original struct {
	typ     *Type
	value   Ref
	form    *codec.Form // nil: the copy in value is enough
	encoded []byte      // nil if the value has no encoding
}

func (o *original) set(v Ref) {
	if o.typ.Set(o.value, v); o.form != nil {
		o.encoded, _ = o.form.Write(o.encoded[:0], pointer(v))
	}
}

func (o *original) get() (Ref, error) {
	if o.encoded == nil {
		return o.value, nil
	}
	tuples, err := o.form.Tuples()
	if err != nil {
		return nil, err
	}
	return o.value, tuples.Decode(o.encoded, pointer(o.value))
}

// sumOf returns the reading.Sum of a guard's value. If the step may have changed the value and no encoding was kept,
// it is that of the source's record.
func (h Host) sumOf(o *original) string {
	encoded := o.encoded
	if encoded == nil && !codec.IsMutable(o.typ.Type) {
		form, err := codec.Exact(o.typ.Type)
		if err == nil {
			encoded, _ = form.Write(nil, pointer(o.value))
		}
	}
	if encoded == nil && h.x.blame.Record != nil {
		_, encoded = h.x.blame.Record()
	}
	return reading.Sum(encoded)
}

// giveUp drops the value of the step's guard or makes it a dead letter, and counts it.
func (h Host) giveUp(given *original, dead func(id, reason string, v Ref)) {
	x, g := h.x, h.step.guard
	v, err := given.get()
	x.setErr(err)
	cause, own := g.cause, g.own
	if g.cause, g.own = nil, false; x.err != nil {
		return
	}
	reason, where, raw := reading.Reason(cause), "", []byte(nil)
	if own {
		x.blame.Note(h.step.Name, g.seen, h.sumOf(given)+reason)
	}
	if x.blame.Record != nil {
		where, raw = x.blame.Record()
	}
	if dead != nil {
		// A letter that cannot be sent is left to the source: an earlier step's Drop does not cover it.
		outer, before := x.guard, x.blame.Fault
		x.guard = nil
		dead(where, reason, v)
		if x.guard = outer; x.err != nil || before == nil && x.blame.Fault != nil {
			return
		}
	}
	reading.TaskOf(x.ctx).GiveUp(raw, x.placed(fmt.Errorf("step %q: %w", h.step.Name, cause)), dead != nil)
}

// ofValue reports whether policies apply to an error.
func (x *Instance) ofValue(err error) bool {
	return !bolt.IsOutage(err) && !bolt.IsPermanent(err) && x.ctx.Err() == nil
}

// FailRecord is FailValue for a fault that lies in the data, so that the source's policy covers it.
func (h Host) FailRecord(err error, t *Type, v Ref) {
	switch {
	case h.Failed():
	case h.step.guard != nil || h.x.blame.Record == nil:
		h.FailValue(err, t, v)
	default:
		h.blameRecord(err, t, v)
	}
}

func (h Host) blameRecord(err error, t *Type, v Ref) {
	if b := &h.x.blame; h.x.steps[0].Reading.Reject == nil {
		const remedy = "to go on without such records, declare DeadLetters[[]byte] or Drop on the source"
		h.FailFor(failure.WithRemedy(err, remedy), t, v)
	} else if b.Fault == nil {
		b.Fault = fmt.Errorf("step %q: %w", h.step.Name, err)
	}
}

// unsent handles a value of the step that cannot be emitted: it has no encoding, or is too large.
// What Combine emits stems from many records.
func (h Host) unsent(err error, t *Type, v Ref) {
	x := h.x
	if x.blame.Record == nil || h.step.Combines || !x.ofValue(err) {
		x.unsent = true
		x.setErr(h.Named(err))
		return
	}
	if out, ok := x.out.(contract.Output); ok {
		out.Forgive()
	}
	if g := x.guard; g != nil {
		g.cause = cmp.Or(g.cause, err)
	} else {
		h.blameRecord(err, t, v)
	}
}

// Irrevocable reports, once, whether the failed call may have changed state that no journal covers: a fold, a window
// or a join has taken its value, and could not emit the result.
func (x *Instance) Irrevocable() bool {
	unsent := x.unsent
	x.unsent = false
	user, sink := x.First()
	return unsent && (user == nil || sink) && x.task.State().Used()
}

// First returns the processor or the writer that the operator begins with, if any, and whether that step is a sink.
func (x *Instance) First() (user any, sink bool) { return x.steps[0].User, x.steps[0].Sink }

// placed adds the place of the source's running record to an error.
func (x *Instance) placed(err error) error {
	if x.blame.Record == nil {
		return err
	}
	where, _ := x.blame.Record()
	return fmt.Errorf("%s: %w", where, err)
}
