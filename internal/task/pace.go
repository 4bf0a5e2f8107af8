package task

import "github.com/askback/askback/internal/recovery"

// A Load is what the caller has measured of a task and its process. It decides only when frames are
// sealed and the log is written. With the zero Load nothing waits.
type Load struct {
	// Linger is how long, in milliseconds, an open frame waits to become full. With 0 an idle task
	// seals its frames at once, and a busy one within a millisecond.
	Linger recovery.Tick
	// Append is recovery.Pace.Append.
	Append recovery.Tick
	// Pressed tells that the task has no time to spare.
	Pressed bool
}

// channelCost is about how many bytes of a snapshot cost as much as one channel does: its frame is
// sealed early, and it carries an urge and an ACK.
const channelCost = 2 << 10

// pace takes the load of the moment, and returns the machine's part.
func (c *Core) pace() recovery.Pace {
	c.load, c.outputs.early = c.cfg.Load(c.outputs.early), 0
	if c.quiesce() != 0 {
		c.load = Load{}
	}
	c.source.pace.Store(int64(c.load.Append))
	cost := c.lastSnapshot + channelCost*(len(c.cfg.Task.In)+len(c.cfg.Task.Out))
	return recovery.Pace{Append: c.load.Append, Pressed: c.load.Pressed, Costly: cost >= c.cfg.SmallState}
}

// sealFrom returns the moment before which open frames stay open, however old they are: sealed, they
// would only wait for the next append.
func (c *Core) sealFrom() recovery.Tick {
	if c.appendedAt == 0 {
		return 0
	}
	return min(c.appendedAt, c.outputs.oldest) + c.load.Append
}

// sealAfter returns when the open frames are due, if the load stays as it is.
func (c *Core) sealAfter() recovery.Tick {
	return max(c.now+1, c.outputs.oldest+c.load.Linger, c.sealFrom())
}

// sealDue seals the open frames, if the oldest has waited as the load wants, and at least so long.
func (c *Core) sealDue(least recovery.Tick) {
	if c.now >= c.sealFrom() {
		c.seal(max(least, c.load.Linger))
	}
	c.drain()
}
