package task

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
)

// frameExecutor returns the bolt if it takes the delivered frame in batches, else nil. It does only where no tuple is followed, tried again or
// given up by itself. So an error ends the incarnation, and with it the state that a part of the batch has changed.
func (c *Core) frameExecutor() bolt.FrameExecutor {
	if c.oneByOne() {
		return nil
	}
	b, _ := c.bolt.(bolt.FrameExecutor)
	return b
}

func (c *Core) oneByOne() bool {
	return c.tracker != nil || survivesErrors(c.cfg.Task.Operator) || len(c.work.GivenUp) > 0
}

var errNoneTaken = errors.New("ExecuteFrame has returned without having taken any: it must take at least one tuple, by Next or Take")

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
	c.batch.Reset(&c.cursor) // none is taken
	return nil
}

// inBatch returns what the text of the cursor's tuple lacks in an error: the cause may be an earlier tuple of the running batch, or a value
// that could not be read.
func (c *Core) inBatch(err error) (text string) {
	n, unread := c.batch.Taken(), c.cursor.Tuple().Err()
	if n > 1 {
		text = fmt.Sprintf(", the last of %d that ExecuteFrame had taken", n)
	}
	if n > 0 && unread != nil && !errors.Is(err, unread) {
		text += fmt.Sprintf(" (%v)", unread)
	}
	return text
}
