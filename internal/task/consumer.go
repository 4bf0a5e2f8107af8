package task

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A consumer drives a bolt over the frames that the machine delivers.
type consumer struct {
	*loop
	sink      *sink
	clock     *clock
	lookahead *lookahead // nil unless the operator makes outside calls

	cursor  tuple.Cursor // over the delivered frame
	skipped int          // bytes of that frame before the payload of the cursor; see seek
	batch   tuple.Batch  // of the call of ExecuteFrame that runs or has failed
	checked struct {     // where in that frame checkHere was called last
		offset int
		sum    uint32
	}
	retry struct {
		tries int
		at    recovery.Tick
		pause recovery.Tick // the backoff, until a Tick has begun it
	}
	poison []poison // see inheritPoison
	from   uint64
	undo   undo

	decimals []decimalKey // of all inputs

	keyAt   recovery.Tick // see sampleKey
	sampled tuple.Cursor  // over the frame of a sampled tuple, or one whose keys are checked

	// Other goroutines set these.
	stopping atomic.Bool  // ctx has ended
	waited   atomic.Value // a waited
}

// executeFrame runs the bolt over the tuples of a frame, one after another. It returns early when a tuple is to be tried
// again after a pause or waits for an outside call, and continues with that tuple at the next call; and when the incarnation has been stopped.
func (c *consumer) executeFrame() {
	if !c.paused {
		c.openFrame()
	}
	b, outputs, cur := c.op.execute, c.outputs, &c.cursor
	batches, typed := c.batchers()
	plain := c.sink.group.sink == nil && c.lookahead == nil
	undoable := c.undo.active && c.sink.group.sink == nil
	c.clock.wake(c.work.Input)
	c.clock.align(c.work.Input)
	for c.err == nil && !c.stopping.Load() {
		if !c.paused {
			if item, err := cur.Next(); err != nil || item != tuple.Data {
				if c.passMark(item, err) {
					continue
				}
				return
			}
			if len(c.work.GivenUp) > 0 && c.giveUpAgain(cur.Tuple()) {
				continue
			}
		}
		c.paused = false
		t := cur.Tuple()
		if undoable {
			c.undo.begin()
		}
		var err error
		switch {
		case batches != nil:
			err = c.executeBatch(batches)
		case plain:
			err = b.Execute(c.ctx, cur.Lend(), outputs.main)
		case c.sink.group.sink != nil:
			if err = c.executeGroup(); c.err != nil {
				return
			}
		default:
			if c.lookahead.answer(cur.Seq()); c.lookahead.waits {
				c.undo.commit()
				return
			}
			err = b.Execute(c.ctx, t, outputs.main)
		}
		cur.Return()
		if err == nil {
			err = outputs.err
		}
		if err == nil {
			err = t.Err()
		}
		c.loans.Return(0)
		if c.phase.first.trying && err == nil {
			c.passFirst()
		}
		if typed != nil && plain && err == nil && c.err == nil && !c.stopping.Load() {
			c.called()
			err = c.pushBatches(typed.Batch())
		}
		if err != nil {
			if c.failed(t, err) {
				return
			}
			continue
		}
		if undoable {
			c.undo.commit()
		}
		c.retry.tries = 0
		c.determinants.done()
		if c.tracker != nil {
			c.tracker.Executed(cur.Seq())
		}
		c.called()
	}
}

// passMark handles a result of the cursor's Next that is no tuple. It reports whether the frame has more to read.
func (c *consumer) passMark(item tuple.Item, err error) bool {
	cur := &c.cursor
	if err != nil {
		// The frame's checksum is right, so its source emitted this. Tuples after it cannot be read.
		err = fmt.Errorf("task %v: item %d of channel %v, and the rest of its frame, cannot be read: %w",
			c.cfg.Task.Alias, cur.Seq()+1, c.cfg.Task.In[c.work.Input].ID, err)
		c.fail(bolt.Permanent(err))
		return false
	}
	if item == tuple.None {
		c.frameDone()
		return false
	}
	c.marks.frame++
	switch {
	case item == tuple.Watermark:
		c.clock.watermark(cur.Watermark())
	case item == tuple.Sample:
		c.takeSample()
	case item == tuple.End:
		c.clock.watermark(allTime)
		c.handle(recovery.Event{Kind: recovery.EndOfInput, Input: c.work.Input})
	case item == tuple.Root && c.tracker != nil:
		c.turn(cur.Root())
	}
	return true
}

// openFrame puts the cursor before the first tuple of the frame that is delivered.
func (c *consumer) openFrame() {
	ch, f := c.cfg.Task.In[c.work.Input], &c.work.Frame
	c.skipped, c.checked.offset = 0, 0
	c.deliver(&c.cursor)
	c.beginRun()
	if c.phase.probation {
		c.beginFirst()
	}
	if len(c.sink.skips.unchecked) > 0 {
		c.fail(c.sink.skips.checkFrame(c.work.Input, f))
	}
	if c.now >= c.keyAt {
		c.sampleKey()
	}
	if len(c.decimals) > 0 {
		c.checkFrameScales()
	}
	if c.markSkips(); len(c.poison) > 0 {
		c.markPoison()
	}
	if c.diskErr != nil && c.op.typed != nil { // it reads the entries that the frame will need
		c.op.typed.Fetch(f.Payload(), ch.Origin(f.First))
	}
	c.checkShape(ch, f)
}

func (c *consumer) resetCursor() { c.cursorBefore(0, c.work.Frame.First) }

func (c *consumer) cursorBefore(offset int, seq msgid.Seq) {
	ch := c.cfg.Task.In[c.work.Input]
	c.skipped = offset
	c.cursor.Reset(c.work.Frame.Payload()[offset:], ch.Origin(seq))
}

// checkHere is gather.Move.Here. It goes on from its last call, so a sink may ask for each tuple.
func (c *consumer) checkHere() gather.Check {
	if c.work.Kind != recovery.Deliver {
		return gather.Check{}
	}
	s, f, to := &c.checked, &c.work.Frame, c.skipped+c.cursor.Offset()
	if s.offset == 0 || s.offset > to { // a group that was refused comes again
		s.offset, s.sum = 0, f.Before
	}
	s.offset, s.sum = to, channel.Checksum(s.sum, f.Payload()[s.offset:to])
	return gather.Check{Last: msgid.ID{Channel: c.cfg.Task.In[c.work.Input].ID, Seq: c.cursor.Seq()}, Sum: s.sum}
}

// turn sets another root for the next tuples of a frame.
func (c *consumer) turn(root uint64) {
	c.tracker.Turn(root)
	c.called() // its report stays, whatever becomes of the next call
}

// takeSample gives the operator the sample that the cursor is at.
func (c *consumer) takeSample() {
	if op := c.op.typed; op != nil {
		at := lane.SampleIn(c.work.Frame.Payload()[c.skipped+c.cursor.Start():])
		c.handled("watermark", op.HandleSample(c.ctx, c.cfg.Task.In[c.work.Input].ID, at, c.outputs.main))
	}
}

func (c *consumer) frameDone() {
	if c.phase.first.trying { // it has given all its tuples up
		c.passFirst()
	}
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
	if c.sink.background != nil {
		c.sink.passFrame()
	}
	c.timeDelivery()
	raw := c.work.Frame.Raw
	c.consumed()
	c.cfg.Recycle(raw)
	c.sink.askWritten() // a sink may learn it from a tuple
}

func (c *consumer) finish() {
	c.outputs.birth = 0
	if !c.tickAtEnd() {
		return
	}
	if b := c.op.finisher; b == nil || c.handled("finish", b.Finish(c.ctx, c.outputs.main)) {
		c.end()
	}
}
