package task

import (
	"time"

	"github.com/askback/askback/internal/recovery"
)

// The task's part of a recovery.Flow: it times its operator, and keeps frames and polls short.

// startFlow follows the making of the operator.
func (c *Core) startFlow() {
	if c.source.calls = pollCalls; !c.flow.On() {
		return
	}
	c.flow.Batches = c.op.frames != nil || c.sink.group.sink != nil || c.sink.background != nil
	if c.sink.gathers && c.sink.group.sink != nil { // its round trips do not depend on frames: one group is written, the next waits
		c.flow.Batches, c.flow.Least = false, 2*c.sink.group.most
	}
	if c.source.calls = 1; c.op.spout != nil {
		c.outputs.yield = &c.source.yielding
	}
	for o := range c.outputs.channels {
		c.shorten(recovery.Output(o))
	}
}

// shorten ends an output's open frame at a third of its grant. The machine counts only sealed
// frames, and a full one holds seconds of work for a slow step.
func (l *loop) shorten(out recovery.Output) {
	if l.flow.On() {
		l.outputs.shorten(&l.outputs.channels[out], l.flow.Granted(out)/3)
	}
}

// beginRun notes the time at which a delivery or a poll begins.
func (l *loop) beginRun() {
	if l.flow.On() {
		l.runAt = l.cfg.Stopwatch()
	}
}

// untimed leaves the time until resume out of that of the run.
func (l *loop) untimed() (resume func()) {
	if !l.flow.On() {
		return func() {}
	}
	from := l.cfg.Stopwatch()
	return func() { l.runAt += l.cfg.Stopwatch() - from }
}

// timeDelivery follows the last tuple of a delivery. Pauses before retries count as work.
func (l *loop) timeDelivery() {
	if l.flow.On() {
		l.flow.Consumed(l.work.Input, l.work.Frame.Count, int64(l.cfg.Stopwatch()-l.runAt))
	}
}

// longPoll is how long a poll should take at most. A slow step may be fused with the source.
const longPoll = 20 * time.Millisecond

// timePoll follows a poll in which the spout had enough to emit, and sets the calls of the next.
func (d *source) timePoll() {
	if !d.flow.On() {
		return
	}
	if took := d.cfg.Stopwatch() - d.runAt; took > longPoll {
		d.calls = max(1, d.calls/int(1+took/longPoll))
	} else {
		d.calls = min(2*d.calls, pollCalls)
	}
}
