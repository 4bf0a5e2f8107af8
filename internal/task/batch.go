package task

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/msgid"
)

// batchers returns the bolt if it takes the delivered frame in batches: of rows, or of values for
// typed steps (docs/design/operators.md). It does only where no tuple is followed, tried again or given up by
// itself. So an error ends the incarnation, and with it the state that a part of a batch has changed.
func (c *consumer) batchers() (bolt.FrameExecutor, *operator.Instance) {
	switch {
	case c.tracker != nil || survivesErrors(c.cfg.Task.Operator) || c.sink.group.sink != nil || len(c.work.GivenUp) > 0:
		return nil, nil
	case c.sink.background != nil:
		return c.op.frames, nil
	}
	return c.op.frames, c.op.typed
}

var errNoneTaken = errors.New("ExecuteFrame has returned without having taken any: it must take at least one tuple, by Next or Take")

// executeBatch runs the bolt over the cursor's tuple and those that follow it.
func (c *consumer) executeBatch(b bolt.FrameExecutor) error {
	c.batch.Reset(&c.cursor)
	err := b.ExecuteFrame(c.ctx, &c.batch, c.outputs.main)
	if err = cmp.Or(err, c.outputs.err); err != nil {
		return err
	}
	if c.batch.Taken() == 0 {
		return errNoneTaken
	}
	c.batch.Reset(&c.cursor) // none is taken
	return nil
}

// inBatch returns what the text of the cursor's tuple lacks in an error: the cause may be an earlier tuple of the running batch, or a value
// that could not be read.
func (c *consumer) inBatch(err error) (text string) {
	n, unread := c.batch.Taken(), c.cursor.Tuple().Err()
	if n > 1 {
		text = fmt.Sprintf(", the last of %d that ExecuteFrame had taken", n)
	}
	if n > 0 && unread != nil && !errors.Is(err, unread) {
		text += fmt.Sprintf(" (%v)", unread)
	}
	return text
}

// pushBatches runs the steps over the tuples behind the cursor, as far as b can read them. It leaves
// the cursor at the last one that they were given, also in a panic.
func (c *consumer) pushBatches(b *operator.Batch) error {
	payload, from, seq := c.work.Frame.Payload(), c.skipped+c.cursor.Offset(), c.cursor.Seq()+1
	// A batch reads tuples without a tag, as those of the stream that the operator has executed last.
	own := c.cursor.Tuple().Fields() == c.cfg.Task.In[c.work.Input].Edge.Stream.Fields
	if b == nil || !own || !b.Read(payload[from:]) {
		return nil
	}
	defer func() { c.seek(from+b.Start(b.Current), seq+msgid.Seq(b.Current)) }()
	for c.pushBatch(b) {
		c.determinants.done()
		n := b.Len
		last, next := from+b.Start(n-1), from+b.Start(n)
		if !b.Read(payload[next:]) {
			from, seq = last, seq+msgid.Seq(n-1)
			break
		}
		from, seq = next, seq+msgid.Seq(n)
	}
	return cmp.Or(*b.Err, c.outputs.err)
}

// pushBatch reports whether all values of a batch were taken, and more may follow.
func (c *consumer) pushBatch(b *operator.Batch) bool {
	if b.To.Each != nil {
		b.To.Each(b)
		b.Current = b.Len - 1
		return c.between(b)
	}
	push, l, o := b.To.At, c.loop, c.outputs
	for i := range b.Len {
		push(b.Enter(i))
		if (*b.Err != nil || l.err != nil || o.volume.call > 0 || c.stopping.Load()) && !c.between(b) {
			return false
		}
	}
	return true
}

// between does what is due between two values, and reports whether the next may follow.
func (c *consumer) between(b *operator.Batch) bool {
	if *b.Err != nil || c.outputs.err != nil {
		return false
	}
	c.called()
	return c.err == nil && !c.stopping.Load()
}

// seek puts the cursor at the tuple that begins at an offset of the delivered payload.
func (c *consumer) seek(offset int, seq msgid.Seq) {
	c.cursorBefore(offset, seq)
	_, _ = c.cursor.Next() // the batch has checked it
}
