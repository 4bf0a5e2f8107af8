package task

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// frameExecutor returns the bolt if it takes the delivered frame in batches, else nil. It does only where no tuple is followed, tried again or
// given up by itself. So an error ends the incarnation, and with it the state that a part of the batch has changed.
func (c *Core) frameExecutor() bolt.FrameExecutor {
	op := c.cfg.Task.Operator
	if c.tracker != nil || op.Retry.Times > 0 || op.OnError != topology.Fail || len(c.work.GivenUp) > 0 {
		return nil
	}
	b, _ := c.bolt.(bolt.FrameExecutor)
	return b
}

var errNoneTaken = errors.New("ExecuteFrame has returned without a call of Next: it must take at least one tuple")

// executeBatch runs the bolt over the cursor's tuple and those that follow it.
func (c *Core) executeBatch(b bolt.FrameExecutor) error {
	c.batch.Reset(&c.cursor)
	err := b.ExecuteFrame(c.ctx, &c.batch, c.outputs.main)
	if err = cmp.Or(err, c.outputs.err); err != nil {
		return err
	}
	if c.batch.Taken() == 0 {
		return errNoneTaken
	}
	c.batch = tuple.Batch{}
	return nil
}

// inBatch returns what the text of the cursor's tuple lacks in an error: the cause may be an earlier tuple of the running batch.
func (c *Core) inBatch() string {
	if n := c.batch.Taken(); n > 1 {
		return fmt.Sprintf(", the last of %d that ExecuteFrame had taken", n)
	}
	return ""
}
