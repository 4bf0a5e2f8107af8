package task

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/position"
	"github.com/askback/askback/internal/operator/lookup"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/tuple"
)

// Work runs the operator once: over one frame, or for one poll of the spout. It reports whether there was work.
func (c *Core) Work() (busy bool) {
	if c.look(); c.trial != 0 {
		c.heedTrial()
	}
	if c.heirs != nil && !c.onProbation() {
		if c.takeOver(); c.err != nil {
			return false
		}
	}
	busy = c.encodeSome()
	if c.background != nil && c.covered() {
		c.storeCapture()
	}
	if l := c.lookahead; l != nil {
		if busy = c.lookAhead() || busy; l.waits && !lookup.Done(c.calledFor()) {
			return busy
		}
		c.retry.waits, l.waits = c.retry.waits || l.waits, false // the frame goes on at the cursor's tuple
	}
	switch {
	case c.work.Kind == 0:
		c.nextWork()
		if c.work.Kind == 0 && c.cfg.Task.Operator.TimedUnder(int(c.cfg.Rules)) {
			c.nextWork() // a restored task may have come to the end of its record, and its timer is due before the next input
		}
	case c.retry.at > c.now:
		return busy
	}
	if c.err != nil {
		return false
	}
	if c.work.Kind == 0 || c.probation.on && c.withheld() {
		return busy
	}
	c.call.begin(&c.work)
	defer c.call.end()
	switch {
	case c.work.Kind == recovery.Deliver && c.spout != nil:
		c.openFrame()
		c.takeAnswers()
	case c.work.Kind == recovery.Deliver:
		if !c.retry.waits {
			c.openFrame()
			c.checkShape(c.cfg.Task.In[c.work.Input], &c.work.Frame)
		}
		c.executeFrame()
	case c.work.Kind == recovery.Poll && c.tracker != nil:
		return c.pollFollowed() || busy
	case c.work.Kind == recovery.Poll:
		return c.poll() || busy
	case c.work.Kind == recovery.RunTimer && c.work.Value == 0:
		c.decideIdle()
	case c.work.Kind == recovery.RunTimer:
		c.runTimer()
	case c.work.Kind == recovery.Finish:
		c.finish()
	}
	return true
}

// nextWork asks the machine for the operator's next run: its timer, if that is due, else a ready input.
func (c *Core) nextWork() {
	if c.tickEvery > 0 && c.now >= c.dueAt && (c.quiesce() == 0 || c.machine.Status().ReplayDebt) { // a debt may be one of ticks
		c.handle(recovery.Event{Kind: recovery.TimerDue, Value: uint64(c.cfg.Now().UnixNano())})
	}
	if (c.idleness.due || c.eventTime.overdue) && c.work.Kind == 0 && !c.draining {
		c.idleness.due = false
		c.handle(recovery.Event{Kind: recovery.TimerDue}) // refused, it comes again with the next hint
	}
	switch {
	case c.work.Kind != 0 || c.pollAt > c.now && !c.source.woken.Load():
		return
	case c.spout != nil && c.quiesce() != 0 && !c.repeating():
		c.pollAt = c.now + quietPoll
		return
	}
	c.pollAt = 0
	c.handle(recovery.Event{Kind: recovery.Ready})
}

// repeating reports whether a restored task has yet to emit tuples again that its targets have from the incarnation before, or
// miss.
func (c *Core) repeating() bool {
	s := c.machine.Status()
	return s.ReplayDebt || s.Behind || s.Replaying
}

// quietPoll is the interval at which a quiescent spout task checks Config.Quiesce, in milliseconds.
const quietPoll = 10

// openFrame puts the cursor before the first tuple of the frame that is delivered.
func (c *Core) openFrame() {
	ch, f := c.cfg.Task.In[c.work.Input], &c.work.Frame
	c.resetCursor()
	if c.tracker != nil {
		c.tracker.Deliver(ch.Number, f.Incarnation)
	}
	if len(c.unchecked) > 0 {
		c.checkFrame()
	}
	c.outputs.birth = f.Birth
	if c.now >= c.keyAt && c.bolt != nil {
		c.sampleKey()
	}
	if len(c.poison) > 0 {
		c.markPoison()
	}
	if c.disk {
		c.fetchKeys()
	}
}

func (c *Core) resetCursor() { c.cursorBefore(0, c.work.Frame.First) }

func (c *Core) cursorBefore(offset int, seq msgid.Seq) {
	ch := c.cfg.Task.In[c.work.Input]
	c.skipped = offset
	c.cursor.Reset(c.work.Frame.Payload()[offset:], tuple.Origin{Channel: &ch.ID, First: seq, Fields: ch.Edge.Stream.Fields})
}

// executeFrame runs the bolt over the tuples of a frame, one after another. It returns early when a tuple is to be tried
// again after a pause or waits for an outside call, and continues with that tuple at the next call; and when the incarnation has been stopped.
func (c *Core) executeFrame() {
	b, batches, outputs, cur := c.bolt, c.frameExecutor(), c.outputs, &c.cursor
	plain, typed := c.group.sink == nil && c.lookahead == nil, c.batcher()
	c.wake(c.work.Input)
	c.align(c.work.Input)
	for c.err == nil && !c.stopping.Load() {
		if !c.retry.waits {
			item, err := cur.Next()
			switch {
			case err != nil:
				// The frame's checksum is right, so its source emitted this. Tuples after it cannot be read.
				c.fail(bolt.Permanent(fmt.Errorf("task %v: item %d of channel %v, and the rest of its frame, cannot be read: %w",
					c.cfg.Task.Alias, cur.Seq()+1, c.cfg.Task.In[c.work.Input].ID, err)))
				return
			case item == tuple.None:
				c.frameDone()
				return
			case item == tuple.Watermark:
				c.marks.frame++
				c.watermark(cur.Watermark())
				continue
			case item == tuple.Sample:
				c.marks.frame++
				c.takeSample()
				continue
			case item == tuple.End:
				c.marks.frame++
				c.watermark(allTime)
				c.handle(recovery.Event{Kind: recovery.EndOfInput, Input: c.work.Input})
				continue
			case item == tuple.Root && c.tracker != nil:
				c.marks.frame++
				c.turn(cur.Root())
				continue
			case item != tuple.Data:
				c.marks.frame++
				continue
			}
			if len(c.work.GivenUp) > 0 && c.giveUpAgain(cur.Tuple()) {
				continue
			}
		}
		c.retry.waits = false
		t := cur.Tuple()
		var err error
		switch {
		case batches != nil:
			err = c.executeBatch(batches)
		case plain:
			err = b.Execute(c.ctx, t, outputs.main)
		case c.group.sink != nil:
			if err = c.executeGroup(); c.err != nil {
				return
			}
		default:
			if c.answer(); c.lookahead.waits {
				return
			}
			err = b.Execute(c.ctx, t, outputs.main)
		}
		if err == nil {
			err = outputs.err
		}
		if err == nil {
			err = t.Err()
		}
		if typed != nil && plain && err == nil && c.err == nil && !c.hailed.Load() {
			c.called()
			err = c.pushBatches(typed.Batch())
		}
		if err != nil {
			if c.failed(t, err) {
				return
			}
			continue
		}
		c.retry.tries = 0
		c.determinants.done()
		if c.tracker != nil {
			c.tracker.Executed(cur.Seq())
		}
		if c.called(); c.hailed.Load() {
			c.look()
		}
	}
}

func (c *Core) frameDone() {
	c.marks.in, c.marks.frame = c.marks.in+c.marks.frame, 0
	if c.tracker != nil {
		c.turn(0)
	}
	if c.cfg.OnLatency != nil && c.cfg.Task.Sink() && c.work.Frame.Birth != 0 {
		c.cfg.OnLatency(time.Duration(c.cfg.Now().UnixNano() - c.work.Frame.Birth))
	}
	if c.lookahead != nil {
		c.lookahead.passFrame(c.work.Input, &c.work.Frame)
	}
	if c.background != nil {
		c.passFrame()
	}
	raw := c.work.Frame.Raw
	c.consumed()
	c.cfg.Recycle(raw)
	c.askWritten() // a sink may learn it from a tuple
}

// pollCalls is how often a spout is called at the most before the task takes its messages again.
const pollCalls = 64

// poll calls the spout until a frame is full. It reports whether the spout emitted a tuple, or has ended.
func (c *Core) poll() bool {
	c.hurry()
	c.source.woken.Store(false)
	c.source.rest, c.source.idle, c.source.vacant = 0, false, false
	c.outputs.birth = c.cfg.Now().UnixNano()
	sparing := c.quiesce() != 0
	if sparing {
		c.yielding.Store(true)
	}
	for n := range pollCalls {
		err := c.spout.Next(c.ctx, c.outputs.main)
		switch {
		case errors.Is(err, io.EOF):
			if c.tracker != nil {
				c.tracker.Pending().InputEnded()
				c.consumed()
			} else {
				c.end()
			}
			return true
		case errors.Is(err, position.ErrAnchor):
			c.handle(recovery.Event{Kind: recovery.Anchor})
			c.consumed()
			return true
		case errors.Is(err, spout.ErrIdle):
			c.away = nil
			if err != spout.ErrIdle && bolt.IsOutage(err) {
				c.away = err
			}
			c.rest(n > 0)
			c.consumed()
			return n > 0
		case err == nil:
			err = c.outputs.err
		}
		if err != nil {
			c.failCall("next", err)
			return false
		}
		if c.source.quiet = c.now; c.called() || c.err != nil {
			break
		}
		if c.yielding.Load() {
			c.yielding.Store(false)
			break
		}
	}
	if sparing {
		c.spare()
	}
	c.away = nil
	c.polled(false)
	c.consumed()
	return true
}

// spare follows a poll of a quiescent spout, which only repeats earlier output and makes one short call. New input must
// wait for the drain, since an earlier release's rules may hold until then. But the machine sees only sealed frames, and
// may not know how much is to be repeated. So frames are sealed whenever the polls have grown by a sixteenth.
func (c *Core) spare() {
	if c.spared++; c.spared >= c.sealAt {
		c.sealAt = c.spared + c.spared/16
		c.seal(0)
	}
}

// Away returns the outage that the task waits out: that of a spout's source (see spout.Away), of a partition, or of an outside
// call. Only the last two say since when, for the task may go on with other inputs meanwhile.
func (c *Core) Away() (since time.Time, err error) {
	if s := &c.source; s.away != nil && c.now < s.awayUntil {
		return s.awaySince, s.away
	}
	if c.lookahead != nil {
		if o := c.lookahead.outage(); o != nil {
			return o.Since, o.Err
		}
	}
	return time.Time{}, c.away
}

// hurry reports to a spout that paces itself whether its task repeats earlier output. Once that has ended it does not begin
// again.
func (c *Core) hurry() {
	if c.unhurried {
		return
	}
	first := c.cfg.Start != nil && c.incarnation == c.cfg.Start.Incarnation+1 // of its plan: there is no earlier output
	on := c.cfg.Hurry || !first && c.machine.Status().Recovery.Open()
	if p, ok := c.spout.(spout.Pacer); ok && on != c.hurried {
		p.Hurry(on)
	}
	c.hurried, c.unhurried = on, !on
}

func (c *Core) runTimer() {
	c.dueAt = c.now + c.untilTick()
	c.outputs.birth = 0
	err := c.bolt.(bolt.Ticker).Tick(c.ctx, time.Unix(0, int64(c.work.Value)), c.outputs.main)
	if err == nil {
		err = c.outputs.err
	}
	if err != nil {
		c.failCall("tick", err)
		return
	}
	c.called()
	c.determinants.done()
	c.consumed()
}

// untilTick returns how long it is until the next tick. An aligned one is due at once if its time passed since the tick that a restored task repeats.
func (c *Core) untilTick() recovery.Tick {
	op := c.cfg.Task.Operator
	if !op.Aligned {
		return c.tickEvery
	}
	at, every := int64(c.work.Value), int64(op.Tick)
	left := at - at%every + every - c.cfg.Now().UnixNano()
	return min(c.tickEvery, recovery.Tick((max(0, left)+int64(time.Millisecond)-1)/int64(time.Millisecond)))
}

func (c *Core) finish() {
	if len(c.unchecked) > 0 { // its input has ended before
		c.failUnchecked(c.unchecked[0])
		return
	}
	c.outputs.birth = 0
	if b, ok := c.bolt.(bolt.Finisher); ok {
		err := b.Finish(c.ctx, c.outputs.main)
		if err == nil {
			err = c.outputs.err
		}
		if err != nil {
			c.failCall("finish", err)
			return
		}
	}
	c.end()
}

// consumed reports to the machine that the operator has done its work.
func (c *Core) consumed() {
	c.called()
	c.work = recovery.Action{}
	c.handle(recovery.Event{Kind: recovery.Consumed})
}

// end closes every channel with an end mark: the operator will emit no more.
func (c *Core) end() {
	c.called()
	c.work = recovery.Action{}
	c.outputs.end()
	c.queueSealed()
	c.drain()
	c.handle(recovery.Event{Kind: recovery.Ended})
}

// called ends a call of the operator that has succeeded: its outputs stay, and the frames that it filled go to the machine.
// It reports whether there are any.
func (c *Core) called() (sealed bool) {
	if c.outputs.undo {
		c.outputs.call++
	}
	return len(c.outputs.sealed) > 0 && c.reportSealed()
}

// reportSealed is the rare part of called, which is inlined without it.
func (c *Core) reportSealed() bool {
	c.queueSealed()
	c.drain()
	return true
}
