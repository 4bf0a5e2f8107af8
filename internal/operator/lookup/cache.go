package lookup

import (
	"container/list"
	"time"
)

// A cache holds calls by key: all that are under way, and up to size that have an answer. When it is full, the answer
// that was used longest ago goes. A cache of size 0 holds none.
type cache struct {
	size int
	keep time.Duration

	entries map[string]*entry
	used    list.List // of the entries with an answer, the one used last in front
}

type entry struct {
	call  *Call
	came  time.Time
	place *list.Element // in used; nil while the call is under way
}

// find returns the call of a key; nil if there is none, or its answer is too old.
func (c *cache) find(key []byte, now func() time.Time) *Call {
	e := c.entries[string(key)]
	switch {
	case e == nil:
		return nil
	case e.place == nil:
	case now().Sub(e.came) >= c.keep:
		c.remove(e)
		return nil
	default:
		c.used.MoveToFront(e.place)
	}
	return e.call
}

// expect adds a call that begins.
func (c *cache) expect(call *Call) {
	if c.size == 0 {
		return
	}
	if c.entries == nil {
		c.entries = make(map[string]*entry)
	}
	c.entries[call.key] = &entry{call: call}
}

// settle keeps a call that has an answer, and forgets one that has failed.
func (c *cache) settle(call *Call, now func() time.Time) {
	e := c.entries[call.key]
	if e == nil || e.call != call {
		return
	}
	if call.err != nil {
		delete(c.entries, call.key)
		return
	}
	e.came, e.place = now(), c.used.PushFront(e)
	if c.used.Len() > c.size {
		c.remove(c.used.Back().Value.(*entry))
	}
}

func (c *cache) remove(e *entry) {
	c.used.Remove(e.place)
	delete(c.entries, e.call.key)
}
