package spout

import (
	"io"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/contract"
)

// A wrapped spout is one that another spout reads, or holds back. It forwards all that a spout may have besides the methods of
// Spout: the runtime looks for these on the outer one.
type wrapped struct{ Spout }

var (
	_ contract.Composed  = wrapped{}
	_ eventtime.Assigner = wrapped{}
	_ position.Wrapper   = wrapped{}
)

// Open implements Opener.
func (w wrapped) Open(ctx bolt.Context) error {
	if o, ok := w.Spout.(Opener); ok {
		return o.Open(ctx)
	}
	return nil
}

// Progress implements Progresser; a spout that does not know its progress has none.
func (w wrapped) Progress() (done, total int64) {
	if p, ok := w.Spout.(Progresser); ok {
		return p.Progress()
	}
	return 0, 0
}

// Lag implements Lagger; a spout that does not know its lag has none.
func (w wrapped) Lag() (behind int64, known bool) {
	if l, ok := w.Spout.(Lagger); ok {
		return l.Lag()
	}
	return 0, false
}

// ReaderCapabilities implements reading.Capable. For its other ones, a task asks the source that it unwraps.
func (w wrapped) ReaderCapabilities() reading.Capabilities {
	return reading.Capabilities{CaughtUp: reading.CapabilitiesOf(w.Spout).CaughtUp}
}

// Ack implements Acker.
func (w wrapped) Ack(n uint64) {
	if a, ok := w.Spout.(Acker); ok {
		a.Ack(n)
	}
}

// Fail implements Acker.
func (w wrapped) Fail(n uint64) {
	if a, ok := w.Spout.(Acker); ok {
		a.Fail(n)
	}
}

// Hurry implements Pacer.
func (w wrapped) Hurry(on bool) {
	if p, ok := w.Spout.(Pacer); ok {
		p.Hurry(on)
	}
}

// Culprit returns the step of a fused source whose call has panicked, and its tuple in words; both are "" if there is none.
func (w wrapped) Culprit() (step, tuple string) {
	if c, ok := w.Spout.(contract.Composed); ok {
		step, tuple = c.Culprit()
	}
	return step, tuple
}

// Unsaved calls yield for each step of a fused source that has no snapshot.
func (w wrapped) Unsaved(yield func(step string, part any)) {
	if u, ok := w.Spout.(contract.Composed); ok {
		u.Unsaved(yield)
	}
}

// Inner implements contract.Holder.
func (w wrapped) Inner(yield func(step string, part any)) { yield("", w.Spout) }

// Late implements bolt.LateCounter.
func (w wrapped) Late() (all, dropped uint64) {
	if l, ok := w.Spout.(bolt.LateCounter); ok {
		return l.Late()
	}
	return 0, 0
}

// Assigned implements eventtime.Assigner.
func (w wrapped) Assigned() *eventtime.Assigned {
	if a, ok := w.Spout.(eventtime.Assigner); ok {
		return a.Assigned()
	}
	return nil
}

// Unwrap implements position.Wrapper.
func (w wrapped) Unwrap(position []byte) (source any, own []byte) { return w.Spout, position }

// Close implements io.Closer.
func (w wrapped) Close() error {
	if c, ok := w.Spout.(io.Closer); ok {
		return c.Close()
	}
	return nil
}
