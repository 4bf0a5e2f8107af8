package task

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// A sink drives the effects that a bolt has outside: when they may begin, what a snapshot must wait
// for, and when they are committed. See package gather. That of another operator does nothing.
type sink struct {
	*loop
	standIn
	group      group
	preview    preview
	background gather.Background // nil unless the operator is such a sink
	skips      skips
	heirs      []gather.Heir // until they have taken over
	adopted    []string      // their steps
	gathers    bool          // see gather.Remote.Always
	void       bool          // see gather.Move.Void
	changed    bool          // see gather.Move.Changed
	remindAt   recovery.Tick // see gather.Move.Remind; 0: never
	settles    bool          // see gather.Move.Settle
	postponed  atomic.Bool   // see gather.Move.Postpone
	recordBy   int           // so many snapshots must be stored before the takeover
	occupying  bool          // its first tuple has come, and the snapshot before that is not asked for yet

	idlers []func(context.Context) error // see gather.Move.WhenIdle

	commitDue, askDue bool // commit and askWritten were put off, since a run was suspended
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

// takeOver has the sinks take their output over, also those that get no tuple.
// Stored counts the incarnation's snapshots, and capturing tells whether one is under way.
func (d *sink) takeOver(stored int, capturing bool) {
	if d.rehearsed || d.outage.Doubtful && (capturing || stored < d.recordBy) {
		return
	}
	for _, h := range d.heirs {
		if err := h.TakeOver(d.ctx); errors.Is(err, gather.ErrUnrecorded) {
			d.recordBy = stored + 1
			d.handle(recovery.Event{Kind: recovery.Anchor})
			return
		} else if err != nil {
			d.failCall("take the output over", err)
			return
		}
	}
	d.heirs, d.outage.Doubtful = nil, false
	d.askWritten() // a sink may have learnt it only now
}

// whenIdle implements gather.Move.WhenIdle.
func (d *sink) whenIdle(f func(context.Context) error) { d.idlers = append(d.idlers, f) }

// idle tells the sinks that the task has run out of work.
func (d *sink) idle() {
	for _, f := range d.idlers {
		if d.suspended || d.err != nil {
			return
		}
		if err := f(d.ctx); err != nil {
			d.failCall("write", err)
		}
	}
}

// remind implements gather.Move.Remind. The sink asks again at a snapshot that comes too early.
func (d *sink) remind(after time.Duration) {
	if at := d.now + 1 + recovery.Tick(max(0, after).Milliseconds()); !d.cfg.ReadOnly && (d.remindAt == 0 || at < d.remindAt) {
		d.remindAt = at
	}
}

// askIfDue asks for the snapshot that a sink wants to be reminded by. A task that is held or parked
// must stand still, as its timers do.
func (d *sink) askIfDue() {
	reminds := d.remindAt != 0
	if (reminds || d.settles) && d.phase.settling() || reminds && d.now >= d.remindAt && d.phase.quiesce() == 0 {
		d.remindAt, d.settles = 0, false
		d.handle(recovery.Event{Kind: recovery.SinkDue})
	}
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
	if d.commitDue = d.suspended; d.commitDue {
		return
	}
	if len(d.outage.Origins) > 0 && d.work.Kind == 0 { // the status counts a frame from its delivery on
		for ch, seq := range d.consumedByChannel() {
			d.outage.Origins.Forget(msgid.ID{Channel: ch, Seq: seq})
		}
	}
	if d.group.sink != nil {
		d.group.sink.Stored()
	}
	if s := d.op.committer; s != nil {
		if err := s.Commit(); err != nil {
			d.fail(fmt.Errorf("commit %v: %w", d.cfg.Task.Alias, err))
		}
	}
}

// commitPutOff must come before the next snapshot is frozen.
func (d *sink) commitPutOff() {
	if d.commitDue && d.err == nil {
		d.commit()
	}
}

// catchUp follows a run.
func (d *sink) catchUp() {
	if d.commitPutOff(); d.askDue {
		d.askWritten()
	}
}

// askWritten tells the machine, during a drain, how far a sink has written outside.
func (d *sink) askWritten() {
	if d.askDue = d.suspended; d.askDue || !d.phase.draining || d.err != nil || d.outage.Away != nil {
		return
	}
	if d.op.writer.WrittenIDs == nil {
		return
	}
	written, err := d.op.writer.WrittenIDs(gather.WithConsumed(d.ctx, d.consumedByChannel))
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
func (d *sink) beginBackground() error {
	d.background = d.op.writer.Background
	if d.background == nil {
		return nil
	}
	if d.cfg.ReadOnly {
		d.background.Mute()
	}
	return d.superseded(d.background.Begin(d.ctx, d.cfg.Wake))
}

// passFrame hands the tuples of the consumed frame to the sink's goroutine.
func (d *sink) passFrame() {
	f, ch := &d.work.Frame, d.cfg.Task.In[d.work.Input].ID
	if err := d.background.Pass(gather.Check{Last: msgid.ID{Channel: ch, Seq: f.Last()}, Sum: f.After}, f.Len()); err != nil {
		d.failCall("write", err)
	}
}

// postpone implements gather.Move.Postpone.
func (d *sink) postpone(wanted bool) bool {
	granted := wanted && d.phase.quiesce() == 0
	d.postponed.Store(granted)
	return granted
}

// AwaitsCommit reports whether a snapshot waits for a sink's goroutine, and that for the output.
func (c *Core) AwaitsCommit() bool {
	if c.sink.background == nil || c.sink.postponed.Load() {
		return false
	}
	covered, _ := c.sink.background.Covered() // Work meets the error
	return !covered
}

// covered reports whether the sink has written all that the last snapshot counts on.
func (d *sink) covered() bool {
	if d.background == nil {
		return len(d.skips.unchecked) == 0 && !d.rehearsed
	}
	covered, err := d.background.Covered()
	if err != nil {
		d.failCall("write", err)
	}
	return covered && err == nil && len(d.skips.unchecked) == 0
}
