package task

import (
	"time"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/acker/tracking"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// Measure sets the figures of a task's record that describe the present moment. It calls the
// operator, so the incarnation must be running.
func (c *Core) Measure(t *status.Task) {
	st := c.Status()
	t.Retained, t.Queued, t.Blocked = st.Retained, st.Queued, ""
	if st.Blocked != recovery.NoOutput {
		t.Blocked = c.cfg.Task.Out[st.Blocked].ID.String()
	}
	t.Lost = status.Lost(c.Lost())
	t.KeepsState, t.StateKeys, t.StateBytes = c.KeepsState(), c.snapshots.stateKeys, c.snapshots.stateBytes
	t.StateStoredBytes, t.StateOnDisk = c.snapshots.storedBytes, c.snapshots.disk && c.HasKeyedState()
	t.StateDiskBytes = c.snapshots.diskBytes
	t.Steps, t.Marks = c.snapshots.steps, c.measureMarks()
	t.Facts = c.facts.All()
	if c.suspended { // the operator's own figures stay as they were
		return
	}
	if c.op.typed != nil {
		t.OpenWindows = c.op.typed.OpenWindows()
	}
	t.Done, t.Total = c.Progress()
	if t.Lag = nil; c.op.lagger != nil {
		if behind, known := c.op.lagger.Lag(); known {
			t.Lag = &behind
		}
	}
}

// HasKeyedState reports whether the operator has opened a map.
func (c *Core) HasKeyedState() bool { return c.snapshots.store.Used() }

// Count sets the counts of a task's record to those of this incarnation alone. The caller adds
// those of earlier ones, with status.Task.AddCounts.
func (c *Core) Count(t *status.Task) {
	t.Counters, t.Snapshots = c.Status().Counters, c.snapshots.durable
	if c.CallsSink() {
		t.Counters.Consumed += c.op.typed.Written()
	}
	t.ProcessConsumedMarks, t.ProcessEmittedMarks = c.marks.in, c.outputs.sealedMarks
	t.ProcessReadRecords = c.records()
}

// records returns how many records a source has read in this incarnation. Its emitted tuples do not tell: one record
// may go to several operators, and fused steps may drop or multiply it. The records of a spout are its rows.
func (l *loop) records() uint64 {
	if l.op.spout == nil {
		return 0
	}
	if l.op.typed != nil {
		return l.op.typed.Records()
	}
	var rows uint64
	for _, s := range l.outputs.streams {
		if s.name != tracking.Stream {
			rows += s.rows
		}
	}
	return rows
}

// CallsSink reports whether the task is a source that is fused with a sink. Those calls count as consumed tuples.
func (c *Core) CallsSink() bool { return c.op.spout != nil && c.op.hasEffects(c.cfg.Task) }

// Progress returns the progress of a spout that reports one.
func (c *Core) Progress() (done, total int64) {
	if p := c.op.progress; p != nil {
		return p.Progress()
	}
	return 0, 0
}

// EventTime returns how far event time has come in the task, and which input holds it back. Since and Quiet are the caller's.
func (c *Core) EventTime() eventtime.Progress {
	p := c.clock.progress()
	p.Spare = c.source.vacant
	return p
}

// Alias returns the task's.
func (c *Core) Alias() msgid.Alias { return c.cfg.Task.Alias }

// Who returns the task's instance, how many tasks its operator has, and its incarnation.
func (c *Core) Who() (instance string, tasks int, incarnation msgid.Incarnation) {
	return c.cfg.Instance, c.cfg.Task.Operator.Parallel, c.incarnation
}

// KeepsState returns the kind of state of the task's operator.
func (c *Core) KeepsState() status.StateKind {
	switch op := &c.op; {
	case c.sink.background != nil && c.sink.background.Anchored():
		return status.Anchored
	case op.renameSafe != nil:
		return status.Effects
	case op.committer != nil:
		return status.Anchored
	case op.chain != nil && !op.chain.KeepsState(): // its snapshot holds only counts
		return status.Stateless
	case op.snapshotter != nil:
		return status.OwnState
	case c.snapshots.store.Used():
		return status.KeyState
	}
	return status.Stateless
}

// Promoted reports whether a standby has become this incarnation, and no large state had to be read whole for that.
func (c *Core) Promoted() bool { return c.snapshots.promoted }

// HasWork reports whether a run of the operator is under way, or its record may have timers left.
func (c *Core) HasWork() bool {
	return c.work.Kind != 0 || c.machine.Status().Replaying && c.cfg.Task.Operator.TimedUnder(int(c.cfg.Rules))
}

// Lingers reports whether tuples that the task has emitted wait in open frames.
func (c *Core) Lingers() bool { return c.outputs.pending() }

// Brisk reports whether the tuples of a resting spout come so densely that it is worth a poll within
// the millisecond. Rouse has the next Work make that.
func (c *Core) Brisk() bool {
	return c.source.pollAt == c.now+1 && c.now < c.source.briskUntil && c.load == Load{}
}

// Full reports whether a spout has so many tuples on their way that some must be processed before it is polled again, by a strategy that
// follows them.
func (c *Core) Full() bool {
	return c.op.spout != nil && c.tracker != nil && c.tracker.Pending().Full()
}

// Away returns the outage that the task waits out: that of a spout's source (see spout.Away), of a partition, or of an outside
// call. Only the last two say since when, for the task may go on with other inputs meanwhile.
func (c *Core) Away() (since time.Time, err error) {
	if s := &c.source; s.away != nil && c.now < s.awayUntil {
		return s.awaySince, s.away
	}
	if c.consumer.lookahead != nil {
		if o := c.consumer.lookahead.outage(); o != nil {
			return o.Since, o.Err
		}
	}
	return time.Time{}, c.source.outage
}

// Awaits reports whether the next tuple of an input waits for an outside call.
func (c *Core) Awaits() bool {
	if c.consumer.lookahead == nil {
		return false
	}
	for in := range c.consumer.lookahead.inputs {
		if p := &c.consumer.lookahead.inputs[in]; len(p.begun) > 0 && !p.begun[0].ticket.Done() {
			return true
		}
	}
	return false
}

// UnsureOfWritten is gather.Capabilities.Unsure.
func (c *Core) UnsureOfWritten() bool { return c.op.writer.Unsure != nil && c.op.writer.Unsure() }

// Committed is gather.Background.Committed. Another operator has no tuple that waits for a commit.
func (c *Core) Committed() (ids msgid.Set, all bool) {
	if c.sink.background == nil {
		return msgid.Set{}, true
	}
	return c.sink.background.Committed()
}

// Counters returns the counts of this incarnation.
func (c *Core) Counters() Counters {
	n := c.counters
	if c.consumer.lookahead != nil {
		n.Retries += c.consumer.lookahead.calls.Retries()
	}
	return n
}

// Lost returns the counts of all incarnations, as far as this one was restored.
func (c *Core) Lost() Lost {
	if op := c.op.late; op != nil && !c.suspended && !(c.snapshots.disk && c.closed) && c.stateFault() == nil { // its state holds the counts
		c.late.Late, c.late.DroppedLate = op.Late()
		if c.op.joiner != nil {
			c.late.Unmatched = c.op.joiner.Unmatched()
		}
		if c.op.typed != nil {
			c.op.typed.Alert()
		}
	}
	l := c.lost
	l.Late, l.DroppedLate = l.Late+c.late.Late, l.DroppedLate+c.late.DroppedLate
	l.Unmatched += c.late.Unmatched
	return l
}

// Lost counts the tuples that an operator could not process and gave up by its declared policy, and those that came late. The counts are
// part of the task's snapshots, so that a restored task counts no tuple twice.
type Lost struct {
	Dead        uint64 // emitted on the stream of dead letters
	Dropped     uint64
	Late        uint64 // came too late, as the operator counts them: a bolt.LateCounter
	DroppedLate uint64 // of Late, those that the operator dropped; others read the rest
	Unmatched   uint64 // found no row of a table
}

// Counters count the messages and calls that a core dropped or repeated. Dropped messages are sent again.
type Counters struct {
	Damaged  uint64 // messages with a wrong checksum, cut short, of another version
	Foreign  uint64 // messages of another plan, of a channel that is not ours, or of a sender that is not its end
	Retries  uint64 // calls of Execute, or outside calls, repeated after an error
	Replayed uint64 // tuples that a spout emitted again, since they were not processed in time
	Idle     uint64 // how often event time went on without an input
	Aligned  uint64 // how often an input that was ahead in event time began to wait for the others
}

// Add adds the counts of another incarnation.
func (c *Counters) Add(d Counters) {
	c.Damaged += d.Damaged
	c.Foreign += d.Foreign
	c.Retries += d.Retries
	c.Replayed += d.Replayed
	c.Idle += d.Idle
	c.Aligned += d.Aligned
}
