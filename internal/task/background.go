package task

import (
	"errors"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/connector/gather"
)

// beginBackground starts a sink that writes on a goroutine of its own; see gather.Background.
func (c *Core) beginBackground() error {
	op, ok := c.bolt.(gather.Hosting)
	if !ok || op.Background() == nil {
		return nil
	}
	c.background = op.Background()
	err := c.background.Begin(c.ctx, c.cfg.Wake)
	if late := new(gather.SupersededError); errors.As(err, &late) {
		return &checkpoint.FencedError{Alias: c.cfg.Task.Alias, Mine: c.incarnation, By: late.By}
	}
	return err
}

// passFrame hands the tuples of the consumed frame to that goroutine.
func (c *Core) passFrame() {
	if err := c.background.Pass(c.work.Frame.Len()); err != nil {
		c.failCall("write", err)
	}
}

// covered reports whether the sink has written all that the last snapshot counts on.
func (c *Core) covered() bool {
	if c.background == nil {
		return true
	}
	covered, err := c.background.Covered()
	if err != nil {
		c.failCall("write", err)
	}
	return covered && err == nil
}
