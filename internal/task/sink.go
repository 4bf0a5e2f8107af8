package task

import (
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// A sink drives the effects that a bolt has outside: when they may begin, what a snapshot must wait
// for, and when they are committed. See package gather. That of another operator does nothing.
type sink struct {
	*loop
	group      group
	background gather.Background // nil unless the operator is such a sink
	unchecked  []unchecked
	heirs      []gather.Heir // until they have taken over
	adopted    []string      // their steps
}

// inspect has the sinks check their output.
func (d *sink) inspect() error {
	for _, h := range d.heirs {
		if err := h.Inspect(d.ctx); err != nil {
			return d.superseded(err)
		}
	}
	return nil
}

// withheld reports whether the operator's next run must wait for the end of the probation.
func (d *sink) withheld() bool {
	if !d.phase.onProbation() || !d.op.hasEffects(d.cfg.Task) {
		return false
	}
	d.phase.eager = d.work.Kind != recovery.Poll
	return d.phase.eager
}

// takeOver has the sinks take their output over, also those that get no tuple.
func (d *sink) takeOver() {
	heirs := d.heirs
	d.heirs = nil
	for _, h := range heirs {
		if err := h.TakeOver(d.ctx); err != nil {
			d.failCall("take the output over", err)
			return
		}
	}
	d.askWritten() // a sink may have learnt it only now
}

// superseded returns a sink's error as the task's.
func (d *sink) superseded(err error) error {
	if late := new(gather.SupersededError); errors.As(err, &late) {
		return &checkpoint.FencedError{Alias: d.cfg.Task.Alias, Mine: d.incarnation, By: late.By}
	}
	return err
}

// commit has a sink make the output visible that its last stored snapshot closed.
func (d *sink) commit() {
	if d.group.sink != nil {
		d.group.sink.Stored()
	}
	if s := d.op.committer; s != nil {
		if err := s.Commit(); err != nil {
			d.fail(fmt.Errorf("commit %v: %w", d.cfg.Task.Alias, err))
		}
	}
}

// askWritten tells the machine, during a drain, how far a sink has written outside.
func (d *sink) askWritten() {
	if !d.phase.draining || d.err != nil {
		return
	}
	written, err := gather.WrittenIDs(gather.WithConsumed(d.ctx, d.consumedByChannel), d.op.bolt)
	if err != nil {
		d.failCall("drain", err)
		return
	}
	for i, ch := range d.cfg.Task.In {
		if ids := written.Of(ch.ID); !ids.Empty() {
			d.handle(recovery.Event{Kind: recovery.Written, Input: recovery.Input(i), Value: uint64(ids.Last())})
		}
	}
}

func (d *sink) consumedByChannel() map[msgid.Channel]msgid.Seq {
	all := map[msgid.Channel]msgid.Seq{}
	for i, ch := range d.cfg.Task.In {
		all[ch.ID] = d.machine.Status().Inputs[i].Seq
	}
	return all
}

// beginBackground starts a sink that writes on a goroutine of its own; see gather.Background.
func (d *sink) beginBackground(here func() gather.Check) error {
	op := d.op.hosting
	if op == nil || op.Background() == nil {
		return nil
	}
	if d.background = op.Background(); d.cfg.ReadOnly {
		d.background.Mute()
	}
	if err := d.background.Begin(d.ctx, d.cfg.Wake, here); err != nil {
		return d.superseded(err)
	}
	for _, check := range d.background.Checks() {
		in := slices.IndexFunc(d.cfg.Task.In, func(ch *topology.Channel) bool { return ch.ID == check.Last.Channel })
		if in >= 0 && d.machine.Status().Inputs[in].Seq < check.Last.Seq {
			d.unchecked = append(d.unchecked, unchecked{recovery.Input(in), check})
		}
	}
	return nil
}

// An unchecked is a place in an input up to which the sink skips tuples, and which has not come again.
//
// These are the tuples that it has written, unless the logs before it have gone back, as after a
// power cut. No snapshot is stored until that is known, so none of them is lost.
type unchecked struct {
	input recovery.Input
	gather.Check
}

// oweUnchecked makes these tuples a debt of the sources, which else might wait for a snapshot (C7).
func (d *sink) oweUnchecked() {
	for _, u := range d.unchecked {
		d.handle(recovery.Event{Kind: recovery.Written, Input: u.input, Value: uint64(u.Last.Seq)})
	}
}

// checkFrame compares the checksum of a frame that reaches such a place. It precedes the frame's
// tuples, since the sink may commit some before the frame has ended.
func (d *sink) checkFrame() {
	f := &d.work.Frame
	if i := slices.IndexFunc(d.unchecked, func(u unchecked) bool { return u.input == d.work.Input }); i >= 0 && d.unchecked[i].Last.Seq <= f.Last() {
		u := d.unchecked[i]
		if upTo, err := f.Cut(f.First, u.Last.Seq); err != nil || upTo.After != u.Sum {
			d.failUnchecked(u)
			return
		}
		d.unchecked = slices.Delete(d.unchecked, i, i+1)
	}
}

// passFrame hands the tuples of the consumed frame to the sink's goroutine.
func (d *sink) passFrame() {
	f, ch := &d.work.Frame, d.cfg.Task.In[d.work.Input].ID
	if err := d.background.Pass(gather.Check{Last: msgid.ID{Channel: ch, Seq: f.Last()}, Sum: f.After}, f.Len()); err != nil {
		d.failCall("write", err)
	}
}

func (d *sink) failUnchecked(u unchecked) {
	d.fail(bolt.Permanent(fmt.Errorf("operator %q has committed the values up to %v, and now gets other ones in their place, which it would leave out. "+
		"The log has gone back, as after a power cut, or the program was changed without a drain. Nothing is lost: "+
		"run the earlier program with --drain, or go on once with the sink declared AtLeastOnce, which may write values twice", d.cfg.Task.Operator.Name, u.Last)))
}

// covered reports whether the sink has written all that the last snapshot counts on.
func (d *sink) covered() bool {
	if d.background == nil {
		return true
	}
	covered, err := d.background.Covered()
	if err != nil {
		d.failCall("write", err)
	}
	return covered && err == nil && len(d.unchecked) == 0
}

// checkEnd fails the task, and reports false, if its input has ended before an unchecked place.
func (d *sink) checkEnd() bool {
	if len(d.unchecked) > 0 {
		d.failUnchecked(d.unchecked[0])
	}
	return len(d.unchecked) == 0
}
