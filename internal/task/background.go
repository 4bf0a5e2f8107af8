package task

import (
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// beginBackground starts a sink that writes on a goroutine of its own; see gather.Background.
func (c *Core) beginBackground() error {
	op, ok := c.bolt.(gather.Hosting)
	if !ok || op.Background() == nil {
		return nil
	}
	if c.background = op.Background(); c.cfg.ReadOnly {
		c.background.Mute()
	}
	if err := c.background.Begin(c.ctx, c.cfg.Wake, c.checkHere); err != nil {
		return c.superseded(err)
	}
	for _, check := range c.background.Checks() {
		in := slices.IndexFunc(c.cfg.Task.In, func(ch *topology.Channel) bool { return ch.ID == check.Last.Channel })
		if in >= 0 && c.machine.Status().Inputs[in].Seq < check.Last.Seq {
			c.unchecked = append(c.unchecked, unchecked{recovery.Input(in), check})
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
func (c *Core) oweUnchecked() {
	for _, u := range c.unchecked {
		c.handle(recovery.Event{Kind: recovery.Written, Input: u.input, Value: uint64(u.Last.Seq)})
	}
}

// checkFrame compares the checksum of a frame that reaches such a place. It precedes the frame's
// tuples, since the sink may commit some before the frame has ended.
func (c *Core) checkFrame() {
	f := &c.work.Frame
	if i := slices.IndexFunc(c.unchecked, func(u unchecked) bool { return u.input == c.work.Input }); i >= 0 && c.unchecked[i].Last.Seq <= f.Last() {
		u := c.unchecked[i]
		if upTo, err := f.Cut(f.First, u.Last.Seq); err != nil || upTo.After != u.Sum {
			c.failUnchecked(u)
			return
		}
		c.unchecked = slices.Delete(c.unchecked, i, i+1)
	}
}

// checkHere returns the Check behind the tuple that is being executed.
func (c *Core) checkHere() gather.Check {
	f, id := &c.work.Frame, msgid.ID{Channel: c.cfg.Task.In[c.work.Input].ID, Seq: c.cursor.Seq()}
	return gather.Check{Last: id, Sum: channel.Checksum(f.Before, f.Payload()[:c.cursor.Offset()])}
}

// passFrame hands the tuples of the consumed frame to the sink's goroutine.
func (c *Core) passFrame() {
	f, ch := &c.work.Frame, c.cfg.Task.In[c.work.Input].ID
	if err := c.background.Pass(gather.Check{Last: msgid.ID{Channel: ch, Seq: f.Last()}, Sum: f.After}, f.Len()); err != nil {
		c.failCall("write", err)
	}
}

func (c *Core) failUnchecked(u unchecked) {
	c.fail(bolt.Permanent(fmt.Errorf("operator %q has committed the values up to %v, and now gets other ones in their place, which it would leave out. "+
		"The log has gone back, as after a power cut, or the program was changed without a drain. Nothing is lost: "+
		"run the earlier program with --drain, or go on once with the sink declared AtLeastOnce, which may write values twice", c.cfg.Task.Operator.Name, u.Last)))
}

// Committed is gather.Background.Committed. Another operator has no tuple that waits for a commit.
func (c *Core) Committed() (ids msgid.Set, all bool) {
	if c.background == nil {
		return msgid.Set{}, true
	}
	return c.background.Committed()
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
	return covered && err == nil && len(c.unchecked) == 0
}
