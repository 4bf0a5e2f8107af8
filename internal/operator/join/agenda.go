package join

import "github.com/askback/askback/internal/operator/timeline"

// An agenda lists what there is to do as event time comes to the end of a day. Its days are short, and follow each other. An entry is a
// run of values or a value's mark, so there is no timer.
type agenda[E any] struct {
	length int64             // of a day, in nanoseconds
	days   map[int64]*day[E] // by their number; only those with entries
	order  timeline.Heap     // these numbers
	recent *day[E]           // the one that got the last entry, or nil
	spare  []*day[E]
}

type day[E any] struct {
	number  int64
	entries []E // in the order in which they were entered
}

// of returns the number of the day of a time.
func (c *agenda[E]) of(at int64) int64 { return timeline.FloorDiv(at, c.length) }

// last returns the last nanosecond of a day.
func (c *agenda[E]) last(number int64) int64 { return number*c.length + c.length - 1 }

// over reports whether event time has passed a day.
func (c *agenda[E]) over(number, now int64) bool { return number < c.of(now) }

func (c *agenda[E]) enter(number int64, e E) {
	if c.recent == nil || c.recent.number != number {
		if c.recent = c.days[number]; c.recent == nil {
			c.recent = c.newDay(number)
		}
	}
	c.recent.entries = append(c.recent.entries, e)
}

func (c *agenda[E]) newDay(number int64) (d *day[E]) {
	if n := len(c.spare); n > 0 {
		d, c.spare = c.spare[n-1], c.spare[:n-1]
	} else {
		d = new(day[E])
	}
	if c.days == nil {
		c.days = make(map[int64]*day[E])
	}
	d.number, c.days[number] = number, d
	c.order.Add(number, 0)
	return d
}

// next takes out the first day if event time has passed it; else it returns nil.
func (c *agenda[E]) next(now int64) *day[E] {
	if len(c.order) == 0 || !c.over(c.order[0].At, now) {
		return nil
	}
	return c.take()
}

// take takes out the first day.
func (c *agenda[E]) take() *day[E] {
	d := c.days[c.order[0].At]
	delete(c.days, d.number)
	c.order.Remove()
	c.recent = nil
	return d
}

// free takes back the memory of a day that next has returned.
func (c *agenda[E]) free(d *day[E]) {
	if len(c.spare) < maxIdle && cap(d.entries) <= maxIdle {
		clear(d.entries)
		d.entries = d.entries[:0]
		c.spare = append(c.spare, d)
	}
}
