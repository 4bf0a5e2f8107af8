package task

import "github.com/askback/askback/msgid"

// Who returns the task's instance, how many tasks its operator has, and its incarnation.
func (c *Core) Who() (instance string, tasks int, incarnation msgid.Incarnation) {
	return c.cfg.Instance, c.cfg.Task.Operator.Parallel, c.incarnation
}

// mostLooks bounds the functions that wait for Between. Further ones are not called.
const mostLooks = 16

// Between has f called soon, also between two tuples of a frame. F may only read. Any goroutine may call Between.
func (c *Core) Between(f func()) {
	select {
	case c.looks <- f:
		c.hailed.Store(true)
	default:
	}
}

// look calls the functions that wait now.
func (c *Core) look() {
	if !c.hailed.Load() {
		return
	}
	c.hailed.Store(false)
	for range len(c.looks) {
		(<-c.looks)()
	}
}
