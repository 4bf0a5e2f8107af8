package operator

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/spout"
)

// A Reading is a source's reader in one task.
type Reading struct {
	Reader interface { // a stream.Reader, with its optional interfaces
		Position(dst []byte) []byte
		Seek(position []byte) error
	}
	Read   func(ctx context.Context) error                      // passes the next values to the steps
	Reject func(id string, raw []byte, cause error) (dead bool) // see reading.Steps

	DeadLetters bool // likewise

	Out *loan.Guard // of the function to which the reader passes its values

	Records uint64 // that Read has passed to the steps
}

// Records returns how many records the operator's source has read in this incarnation.
func (x *Instance) Records() uint64 { return x.steps[0].Reading.Records }

// A reader is a source and the steps that are fused with it, as a spout.
type reader struct {
	*Instance
	Reading
	small  bool         // some steps keep a small state, which is part of the position
	others snapshotting // the steps but the sinks, for that state

	can   reading.Capabilities // of the source, since Open
	given context.Context      // of the last call
}

// Source returns an operator that begins with a source as a spout.Source.
func (o *Operator) Source() spout.Source { return readers{o} }

type readers struct{ op *Operator }

// New implements spout.Source.
func (r readers) New() spout.Spout {
	x := r.op.newInstance()
	small := slices.ContainsFunc(r.op.Steps, func(s Step) bool { return s.Small })
	return &reader{Instance: x, Reading: *x.steps[0].Reading, small: small, others: snapshotting{x, x.stepsWhere(false)}}
}

// Meaning implements meaning.Describer.
func (r readers) Meaning() *meaning.Operator { return r.op.Meaning() }

// Volatile is that of a stream.Source.
func (r readers) Volatile() bool {
	v, tells := r.op.Steps[0].Source.(reading.Volatile)
	return tells && v.Volatile()
}

// Verify implements bolt.Verifier.
func (r readers) Verify(s bolt.Strategy) error {
	if v, ok := r.op.Steps[0].Source.(bolt.Verifier); ok {
		if err := v.Verify(s); err != nil {
			return err
		}
	}
	if !r.op.closed() {
		return r.op.verify(s)
	}
	return r.op.newInstance().Verify(s)
}

// Next implements spout.Spout.
func (r *reader) Next(ctx context.Context, out spout.Emitter) error {
	r.begin(ctx, out)
	if !Same(r.given, ctx) {
		r.given, r.calls = ctx, reading.WithSteps(ctx, r.forSource())
	}
	err := r.read(r.calls)
	if r.small && err == io.EOF && r.release() {
		err = nil // the end comes with the next call, for a call that emits is not the last one
	}
	if err == io.EOF && r.err == nil {
		r.setErr(r.finishSinks(ctx))
	}
	if err != nil && r.small && errors.Is(err, spout.ErrIdle) {
		for _, p := range r.steps {
			if p.Vacate != nil {
				p.Vacate()
			}
		}
	}
	if r.err != nil {
		return &contract.StepError{Err: r.err}
	}
	return err
}

// forSource returns what a source with partitions sees of the steps.
func (r *reader) forSource() reading.Steps {
	r.blame.NeedsRaw = r.blame.NeedsRaw || r.Reject != nil
	steps := reading.Steps{Reject: r.Reject, DeadLetters: r.DeadLetters, Blame: &r.blame}
	for _, p := range r.steps {
		if p.Partitions != nil {
			steps.Assign = p.Partitions
		}
	}
	return steps
}

// release emits what the steps have combined, and reports whether there was any.
func (r *reader) release() (some bool) {
	for _, p := range r.steps {
		if p.Holds != nil && p.Holds() {
			p.Finish()
			some = true
		}
	}
	return some
}

// Position implements spout.Spout. With the state of steps it is the source's position after its length, and their snapshot.
func (r *reader) Position(dst []byte) []byte {
	if !r.small {
		return r.Reader.Position(dst)
	}
	at := len(dst)
	dst = r.Reader.Position(dst)
	dst = slices.Insert(dst, at, binary.AppendUvarint(nil, uint64(len(dst)-at))...)
	own, err := r.others.Snapshot()
	if err != nil {
		panic(err)
	}
	return append(dst, own...)
}

// Seek implements spout.Spout.
func (r *reader) Seek(position []byte) error {
	if !r.small {
		return r.Reader.Seek(position)
	}
	own, steps, ok := stored.CutText(position)
	if !ok {
		return spout.ErrPosition
	}
	if err := r.Reader.Seek(own); err != nil {
		return err
	}
	return r.others.Restore(steps)
}

// Unwrap implements position.Wrapper.
func (r *reader) Unwrap(position []byte) (source any, own []byte) {
	if !r.small {
		return r.Reader, position
	}
	own, _, ok := stored.CutText(position)
	if !ok {
		return nil, nil
	}
	return r.Reader, own
}

// Open implements spout.Opener.
func (r *reader) Open(ctx bolt.Context) error {
	if o, ok := r.Reader.(spout.Opener); ok {
		if err := o.Open(stepContext{Context: ctx, step: r.steps[0]}); err != nil {
			return err
		}
	}
	r.watch(ctx)
	r.can = reading.CapabilitiesOf(r.Reader)
	return r.Prepare(ctx)
}

// Progress implements spout.Progresser; a source that does not know its progress has none.
func (r *reader) Progress() (done, total int64) {
	if p, ok := r.Reader.(spout.Progresser); ok {
		return p.Progress()
	}
	return 0, 0
}

// ReaderCapabilities implements reading.Capable. For its other ones, a task asks the source that it unwraps.
func (r *reader) ReaderCapabilities() reading.Capabilities {
	return reading.Capabilities{CaughtUp: r.can.CaughtUp, Sizing: r.can.Sizing}
}

// Lag implements spout.Lagger; a source that does not know its lag has none.
func (r *reader) Lag() (behind int64, known bool) {
	if l, ok := r.Reader.(spout.Lagger); ok {
		return l.Lag()
	}
	return 0, false
}

// Hurry implements spout.Pacer.
func (r *reader) Hurry(on bool) {
	if p, ok := r.Reader.(spout.Pacer); ok {
		p.Hurry(on)
	}
}

// Close implements io.Closer.
func (r *reader) Close() error {
	err := r.Instance.Close()
	if c, ok := r.Reader.(io.Closer); ok {
		err = errors.Join(err, c.Close())
	}
	return err
}
