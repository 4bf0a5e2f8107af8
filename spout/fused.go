package spout

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A fused is the spout of one task with the bolts that its rows run through. The bolts emit on the spout's streams: the
// runtime sends no output of a call of Next that fails.
type fused struct {
	problems []error
	from     Spout
	bolts    bolt.Bolt
	steps    []string
	in       entry

	ctx context.Context // of the running call
	out Emitter         // of the running call
	err error           // since which no row is processed
}

var (
	_ contract.Through[Spout] = (*fused)(nil)
	_ contract.Composed       = (*fused)(nil)
	_ position.Wrapper        = (*fused)(nil)
)

// An entry is the emitter of the source: it runs its rows through the bolts.
type entry struct {
	of      *fused
	row     *tuple.Row
	guard   loan.Guard
	cursor  tuple.Cursor
	origin  tuple.Origin
	channel msgid.Channel
}

func (e *entry) init(x *fused, f *tuple.Fields) {
	e.guard.Lender = loan.Nobody
	e.of, e.row = x, tuple.NewRow(f, e)
	e.origin = tuple.Origin{Channel: &e.channel, Fields: f}
	e.goTo(0)
}

// goTo makes the next row the one after seq.
func (e *entry) goTo(seq msgid.Seq) {
	e.origin.First = seq + 1
	e.cursor.Reset(nil, e.origin)
}

// Row implements tuple.Emitter.
func (e *entry) Row() *tuple.Row { return e.row.Begin() }

// Emit implements tuple.Emitter.
func (e *entry) Emit(values ...any) error { return e.Row().Values(values...).Emit() }

// On implements tuple.Emitter: a named stream is the operator's.
func (e *entry) On(stream string) tuple.Emitter {
	if stream == "" {
		return e
	}
	return e.of.out.On(stream)
}

// Guard implements loan.Guarded.
func (e *entry) Guard() *loan.Guard { return &e.guard }

// Refuse implements tuple.Refuser.
func (e *entry) Refuse(err error) { e.of.fail(err) }

// Take implements tuple.Sink.
func (e *entry) Take(r *tuple.Row) error {
	x := e.of
	if x.err == nil {
		e.cursor.View(r)
		if e.guard.Lender.Copies {
			e.cursor.Detach()
		}
		x.err = x.bolts.Execute(x.ctx, e.cursor.Lend(), x.out)
		e.cursor.Return()
	}
	return x.err
}

// EmitWatermark implements tuple.WatermarkEmitter: the bolts process the watermark, and pass it on.
func (e *entry) EmitWatermark(at time.Time) error {
	x := e.of
	if x.err == nil {
		x.err = x.bolts.(bolt.WatermarkHandler).HandleWatermark(x.ctx, at, x.out)
	}
	return x.err
}

func (x *fused) fail(err error) {
	if x.err == nil {
		x.err = err
	}
}

// Next implements Spout.
func (x *fused) Next(ctx context.Context, out Emitter) error {
	if x.problems != nil {
		return x.misuse()
	}
	if x.err == nil {
		x.ctx, x.out = ctx, out
		if err := x.from.Next(ctx, &x.in); x.err == nil {
			return err
		}
		x.err = &contract.StepError{Err: x.err}
	}
	return x.err
}

func (x *fused) misuse() error {
	return bolt.Permanent(fmt.Errorf("spout: the source cannot run through its bolts: %w", errors.Join(x.problems...)))
}

// Open implements Opener.
func (x *fused) Open(ctx bolt.Context) error {
	if x.problems != nil {
		return x.misuse()
	}
	if err := (wrapped{x.from}).Open(ctx); err != nil {
		return err
	}
	if g := loan.Of(ctx); g != nil {
		x.in.guard.Lender = g.Lender
		x.in.cursor.Watch(&x.in)
	}
	task := ctx.Task()
	x.in.channel = msgid.Channel{Source: task.Alias, Target: msgid.Alias{Operator: x.steps[0], Index: task.Alias.Index}}
	if err := x.bolts.(bolt.Preparer).Prepare(ctx); err != nil {
		return err
	}
	if task.Strategy.Name != "" {
		if err := x.bolts.(bolt.Verifier).Verify(task.Strategy); err != nil {
			return bolt.Permanent(err)
		}
	}
	if s := ctx.State(); s != nil {
		for _, step := range x.steps {
			if s.Within(step).Used() {
				return bolt.Permanent(notInSpout(step, "opens keyed state"))
			}
		}
	}
	return nil
}

// Culprit returns the bolt whose call has panicked, and its tuple in words; both are "" if the source has.
func (x *fused) Culprit() (step, tuple string) {
	if b, ok := x.bolts.(contract.Composed); ok {
		step, tuple = b.Culprit()
	}
	return step, tuple
}

// Unsaved calls yield for each bolt that has no snapshot.
func (x *fused) Unsaved(yield func(step string, part any)) {
	if b, ok := x.bolts.(contract.Composed); ok {
		b.Unsaved(yield)
	}
}

// Inner implements contract.Holder.
func (x *fused) Inner(yield func(step string, part any)) {
	yield("", x.from)
	yield("", x.bolts)
}

// Guard implements loan.Guarded. It is busy while the bolts run.
func (x *fused) Guard() *loan.Guard { return &x.in.guard }

// form begins a position: the rows that the source has emitted, the chain's snapshot after its length, and the source's own
// position follow.
var form = fmt.Append(nil, "through", stored.ThroughPosition)

// Position implements Spout.
func (x *fused) Position(dst []byte) []byte {
	if x.problems != nil {
		return dst
	}
	counts, err := x.bolts.(bolt.Snapshotter).Snapshot()
	if err != nil { // never: no step has a snapshot
		x.fail(err)
	}
	dst = binary.AppendUvarint(append(dst, form...), uint64(x.in.cursor.Seq()))
	dst = append(binary.AppendUvarint(dst, uint64(len(counts))), counts...)
	return x.from.Position(dst)
}

// Seek implements Spout.
func (x *fused) Seek(to []byte) error {
	if x.problems != nil {
		return x.misuse()
	}
	rest, ok := bytes.CutPrefix(to, form)
	r := position.Reader{B: rest}
	seq, counts := r.Uvarint(), r.Text()
	if !ok || r.Bad {
		return fmt.Errorf("%w: it is not that of a source with bolts: %.40x", ErrPosition, to)
	}
	if err := x.bolts.(bolt.Snapshotter).Restore(counts); err != nil {
		return err
	}
	x.in.goTo(msgid.Seq(seq))
	x.err = nil
	return x.from.Seek(r.B)
}

// Progress implements Progresser; a source that does not know its progress has none.
func (x *fused) Progress() (done, total int64) { return wrapped{x.from}.Progress() }

// Lag implements Lagger; a source that does not know its lag has none.
func (x *fused) Lag() (behind int64, known bool) { return wrapped{x.from}.Lag() }

// ReaderCapabilities implements reading.Capable.
func (x *fused) ReaderCapabilities() reading.Capabilities {
	return wrapped{x.from}.ReaderCapabilities()
}

// Hurry implements Pacer.
func (x *fused) Hurry(on bool) { wrapped{x.from}.Hurry(on) }

// Close implements io.Closer.
func (x *fused) Close() error {
	if x.problems != nil {
		return nil
	}
	return errors.Join(x.bolts.(io.Closer).Close(), wrapped{x.from}.Close())
}

// Unwrap implements position.Wrapper.
func (x *fused) Unwrap(at []byte) (source any, own []byte) {
	r := position.Reader{B: at[min(len(form), len(at)):]}
	r.Uvarint()
	if r.Text(); r.Bad {
		return nil, nil
	}
	return x.from, r.B
}

// Source returns the spout that the rows come from. Only its position moves to another plan.
func (x *fused) Source() Spout { return x.from }
