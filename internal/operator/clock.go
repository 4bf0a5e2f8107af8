package operator

import "github.com/askback/askback/state"

// A Clock is the event time of one task of a step, and the count of the values that came too late for
// it. Both are part of the task's state.
type Clock struct {
	Now  int64
	Kept *state.Map[string, int64] // "now", "late", and the step's further times
}

// Open opens the clock's state.
func (c *Clock) Open(ctx state.Opener) (err error) {
	c.Kept, err = state.Open[string, int64](ctx, "clock")
	return err
}

// Read reads the event time of a restored task.
func (c *Clock) Read() {
	if now, ok := c.Kept.Get("now"); ok {
		c.Now = now
	}
}

// Set sets the event time.
func (c *Clock) Set(now int64) {
	c.Now = now
	c.Kept.Put("now", now)
}

// CountLate counts a late value.
func (c *Clock) CountLate() { *c.Kept.Entry("late")++ }

// LateSoFar returns how many were counted.
func (c *Clock) LateSoFar() uint64 {
	n, _ := c.Kept.Get("late")
	return uint64(n)
}
