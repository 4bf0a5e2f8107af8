package task

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/operator/usercode"
	"github.com/askback/askback/internal/recovery/acker/tracking"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// inspectOperator looks at the user's code in an operator that has just been made; see packages usercode and loan.
// The methods of bolts and writers were checked with the plan.
func (c *Core) inspectOperator() error {
	t, lender := c.cfg.Task, &c.outputs.lender
	if lender.Lenient {
		return nil
	}
	lender.Typed = codec.FieldReaderOf
	if c.op.typed == nil {
		c.consumer.cursor.Watch(c.outputs.main)
	}
	var errs []error
	for _, p := range usercode.Parts(t.Operator.Name, c.op.made) {
		// A connector's sink is left out: it may emit dead letters between calls.
		wrapsFunc := c.op.spout != nil || reflect.TypeOf(p.Value).Kind() == reflect.Func
		c.lends = c.lends || c.op.typed == nil && (wrapsFunc || usercode.OfUser(p.Value))
		_, isBolt := p.Value.(bolt.Bolt)
		lender.Copies = lender.Copies || isBolt && usercode.MayKeepBytes(p.Value)
		err := usercode.Claim(p.Value, isBolt && t.Sink())
		if c.op.spout != nil && err == nil {
			err = usercode.SourceMethods(p.Value)
		}
		if err != nil && p.Step != t.Operator.Name {
			err = fmt.Errorf("step %q: %w", p.Step, err)
		}
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		c.op = resolved{} // it is not closed, since another task may be using it
		return bolt.Permanent(fmt.Errorf("operator %q: %w", t.Operator.Name, err))
	}
	return nil
}

// openEmitters lets the operator emit, until shutEmitters.
func (l *loop) openEmitters() { l.outputs.lender.Shut = l.outputs.lender.Misuse != 0 }

func (l *loop) shutEmitters() { l.outputs.lender.Shut = l.lends || l.misused() }

// misused reports whether the operator has misused a tuple, an emitter or a key. Its output cannot be trusted then.
func (l *loop) misused() bool {
	return l.outputs != nil && (l.outputs.lender.Misuse != 0 || l.outputs.fault != nil)
}

func (l *loop) misuse() error {
	cause := cmp.Or(l.outputs.fault, l.outputs.lender.Misuse.Err())
	return bolt.Permanent(fmt.Errorf("operator %q: %w", l.cfg.Task.Operator.Name, cause))
}

// lent returns the payload of a frame for the operator: a copy, if that may keep bytes of it. The frame is used again.
func (l *loop) lent(payload []byte) []byte {
	if l.outputs.lender.Copies {
		return bytes.Clone(payload)
	}
	return payload
}

// Guard implements loan.Guarded. The tracker has none, since it reports from within the operator's Emit.
func (s *stream) Guard() *loan.Guard {
	if s.name == tracking.Stream {
		return nil
	}
	return &s.to.guard
}

// Guard implements loan.Guarded, for the emitters between fused bolts.
func (x *taskContext) Guard() *loan.Guard { return &x.outputs.guard }

// keyFields returns the fields of an edge's key if it matters that equal keys have equal bytes.
func keyFields(cfg *Config, e *topology.Edge) []int {
	if e.Grouping != topology.GroupBy || e.Targets() == 1 || e.To.System || !cfg.Rules.RefusesRisks() {
		return nil
	}
	return e.Fields
}

// checkKey refuses a key that would go to another task than an equal one. To hash it as that one would leave the state
// behind that an earlier release has stored for it.
func (rt *route) checkKey(r *tuple.Row) error {
	for _, i := range rt.keys {
		v := r.From(i)
		if v[0] < wire.FixMap || v[0]&0xe0 == wire.FixStr { // small numbers and words
			continue
		}
		if part := wire.Ambiguous(v); part != "" {
			return fmt.Errorf("field %s is a key of GroupBy, and holds %s", r.Fields().Names()[i], part)
		}
	}
	return nil
}
