package task

import (
	"fmt"
	"io"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/operator/lookup"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// A System bolt is one that a strategy has added to the topology. Join is called before Prepare, with the plan and the
// strategy's settings. It returns the interval of the bolt's Tick in milliseconds; 0: never.
type System interface {
	Join(plan *topology.Plan, settings recovery.Config) recovery.Tick
}

// An unmatchedCounter is a bolt.LateCounter that also counts the tuples which found no row of a table.
type unmatchedCounter interface{ Unmatched() uint64 }

// A resolved is a bolt or a spout with its optional interfaces; nil: it has not that one. No other
// file of the package asks an operator for its type.
type resolved struct {
	made     any // the bolt or the spout
	closer   io.Closer
	late     bolt.LateCounter
	joiner   unmatchedCounter
	progress spout.Progresser
	lagger   spout.Lagger

	spout  spout.Spout
	opener spout.Opener
	acker  spout.Acker
	pacer  spout.Pacer
	closed bool // its values end in fused sinks, which snapshotter and committer stand for

	bolt        bolt.Bolt
	execute     bolt.Bolt // the bolt, or its caller
	preparer    bolt.Preparer
	frames      bolt.FrameExecutor
	ticker      bolt.Ticker
	finisher    bolt.Finisher
	watermarks  bolt.WatermarkHandler
	idle        bolt.IdleHandler
	snapshotter bolt.Snapshotter
	committer   bolt.Committer
	renameSafe  bolt.RenameSafe

	// What only our own operators have; see package contract.
	typed    *operator.Instance
	declarer contract.Declarer[bolt.Context]
	composed contract.Composed
	assigner eventtime.Assigner
	chain    contract.Chain[bolt.Bolt]
	inputs   eventtime.Inputs
	lookups  lookup.Operator
	system   System

	// What our connectors declare. Both are resolved by prepare.
	reader reading.Capabilities
	writer gather.Capabilities
}

// newOperator makes the bolt or the spout of one task.
func newOperator(op *topology.Operator) resolved {
	if op.Spout != nil {
		return resolve(op.Spout.New(), nil)
	}
	return resolve(nil, op.Bolt())
}

// resolve takes a spout or a bolt. The methods of the other role do not count, if it has them too.
func resolve(s spout.Spout, b bolt.Bolt) resolved {
	r := resolved{made: b, spout: s, bolt: b, execute: b}
	if s != nil {
		r.made = s
	}
	r.closer, _ = r.made.(io.Closer)
	r.late, _ = r.made.(bolt.LateCounter)
	r.joiner, _ = r.made.(unmatchedCounter)
	r.progress, _ = r.made.(spout.Progresser)
	r.lagger, _ = r.made.(spout.Lagger)

	r.opener, _ = s.(spout.Opener)
	r.acker, _ = s.(spout.Acker)
	r.pacer, _ = s.(spout.Pacer)

	r.preparer, _ = b.(bolt.Preparer)
	r.frames, _ = b.(bolt.FrameExecutor)
	r.ticker, _ = b.(bolt.Ticker)
	r.finisher, _ = b.(bolt.Finisher)
	r.watermarks, _ = b.(bolt.WatermarkHandler)
	r.idle, _ = b.(bolt.IdleHandler)

	saves := b
	r.typed = typedSteps(r.made)
	if s != nil && r.typed != nil {
		saves = r.typed.SourceSinks()
		r.closed = saves != nil
	}
	r.snapshotter, _ = saves.(bolt.Snapshotter)
	r.committer, _ = saves.(bolt.Committer)
	r.renameSafe, _ = saves.(bolt.RenameSafe)

	r.declarer, _ = r.made.(contract.Declarer[bolt.Context])
	r.composed, _ = r.made.(contract.Composed)
	r.assigner, _ = r.made.(eventtime.Assigner)
	r.chain, _ = b.(contract.Chain[bolt.Bolt])
	r.inputs, _ = b.(eventtime.Inputs)
	r.lookups, _ = b.(lookup.Operator)
	r.system, _ = b.(System)
	return r
}

// innermost returns the capabilities of the source within the spout, and its part of a position.
func (r *resolved) innermost(at []byte) (can reading.Capabilities, own []byte) {
	source, own := position.Innermost(r.spout, at)
	return reading.CapabilitiesOf(source), own
}

// fusedSteps returns the bolts that the rows of an operator's spout run through.
func fusedSteps(op *topology.Operator) []string {
	if fused, ok := op.Spout.(bolt.Composition); ok {
		return fused.Steps()
	}
	return nil
}

func (r *resolved) prepare(ctx bolt.Context) (err error) {
	switch {
	case r.opener != nil:
		err = r.opener.Open(ctx)
	case r.preparer != nil:
		err = r.preparer.Prepare(ctx)
	}
	if err == nil {
		r.reader, r.writer = reading.CapabilitiesOf(r.spout), gather.CapabilitiesOf(r.bolt)
	}
	return err
}

// discard closes a bolt that has not run. It may panic, since it may count on Prepare.
func (r *resolved) discard() {
	if r.bolt != nil && r.closer != nil {
		_ = guard.Call(msgid.Alias{}, r.closer.Close)
	}
}

// hasEffects reports whether a run of the operator may change the world outside.
func (r *resolved) hasEffects(t *topology.Task) bool {
	if r.typed != nil {
		return r.typed.HasSink()
	}
	return r.committer != nil || r.bolt != nil && t.Sink() && !t.Operator.System
}

// writesAtOnce reports whether such a change can show before the task's next snapshot is stored.
func (r *resolved) writesAtOnce(t *topology.Task) bool {
	if r.typed != nil {
		return r.typed.WritesAtOnce()
	}
	return r.committer == nil && r.hasEffects(t)
}

// A plan may declare Tick and CloseIdle for the sink that a MutedBolt replaces.
var (
	_ bolt.Ticker      = operator.MutedBolt{}
	_ bolt.IdleHandler = operator.MutedBolt{}
)

// mute puts a MutedBolt in the place of a sink of package topology. Typed steps mute themselves.
func (r *resolved) mute(t *topology.Task) error {
	if r.typed != nil || !r.hasEffects(t) {
		return nil
	}
	if r.committer != nil && t.Operator.Stream("") != nil && !t.Sink() {
		return bolt.Permanent(fmt.Errorf("operator %q has effects outside, and others read what it emits: it cannot run with --no-output", t.Operator.Name))
	}
	*r = resolve(nil, operator.MutedBolt{})
	return nil
}

// outline returns the steps of an operator that is not prepared; see operator.Rows.
func (r *resolved) outline(op *topology.Operator) (all []savepoint.Declared) {
	for inner := r.made; inner != nil; {
		if typed, ok := inner.(contract.Declarer[bolt.Context]); ok {
			return typed.Outline(op.Parallel)
		}
		w, ok := inner.(position.Wrapper)
		if !ok {
			break
		}
		inner, _ = w.Unwrap(nil)
	}
	at := positionOf(op)
	add := func(name string, _ bolt.Bolt) {
		s := savepoint.Step{Name: name, Tasks: op.Parallel, Semantics: op.Semantics, Meaning: meaningOf(op)}
		s.Position, at = at, at.After(name)
		all = append(all, savepoint.Declared{Step: s, Unseen: true})
	}
	if r.chain != nil {
		r.chain.Parts(add)
	} else {
		add(op.Name, nil)
	}
	for _, name := range fusedSteps(op) {
		add(name, nil)
	}
	if op.Spout != nil {
		all[0].Role = savepoint.Source
	} else if op.Tasks[0].Sink() {
		all[len(all)-1].Role = savepoint.Sink
	}
	return all
}

// typedSteps returns those of an operator, also within the wrappers of a spout; nil if it has none.
func typedSteps(made any) *operator.Instance {
	for inner := made; ; {
		if x, ok := inner.(contract.Typed[*operator.Instance]); ok {
			return x.Typed()
		}
		w, ok := inner.(position.Wrapper)
		if !ok {
			return nil
		}
		inner, _ = w.Unwrap(nil)
	}
}
