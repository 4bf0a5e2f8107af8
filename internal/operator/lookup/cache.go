package lookup

import (
	"container/list"
	"time"
)

// A cache holds calls by key: all that are under way, and up to size that have an answer. When it is full, the answer
// that was used longest ago goes. A cache of size 0 holds none. It is for the goroutine of the task.
type cache struct {
	size int
	keep time.Duration

	entries map[string]*Call
	used    list.List // of the entries with an answer, the one used last in front
}

// find returns the call of a key; nil if there is none, or its answer is too old.
func (c *cache) find(key []byte, now time.Time) *Call {
	call := c.entries[string(key)]
	switch {
	case call == nil:
		return nil
	case call.place == nil:
	case now.Sub(call.came) >= c.keep:
		c.remove(call)
		return nil
	default:
		c.used.MoveToFront(call.place)
	}
	return call
}

// expect adds a call that begins.
func (c *cache) expect(call *Call) {
	if c.size == 0 {
		return
	}
	if c.entries == nil {
		c.entries = make(map[string]*Call)
	}
	c.entries[call.key] = call
}

// settle keeps a call that has an answer, and forgets one that has failed.
func (c *cache) settle(call *Call) {
	if c.entries[call.key] != call {
		return
	}
	if call.err != nil {
		delete(c.entries, call.key)
		return
	}
	call.place = c.used.PushFront(call)
	if c.used.Len() > c.size {
		c.remove(c.used.Back().Value.(*Call))
	}
}

func (c *cache) remove(call *Call) {
	c.used.Remove(call.place)
	delete(c.entries, call.key)
}
