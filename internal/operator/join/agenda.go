package join

import "github.com/askback/askback/internal/operator/timeline"

// An agenda lists what there is to do as event time comes to the end of a day. Its days are short, and follow each other. An item has
// the number of a day as its time, and that of a run as its value, so there is no timer.
type agenda struct {
	length int64 // of a day, in nanoseconds
	due    *timeline.Queue
}

// of returns the number of the day of a time.
func (c *agenda) of(at int64) int64 { return timeline.FloorDiv(at, c.length) }

// last returns the last nanosecond of a day.
func (c *agenda) last(number int64) int64 { return number*c.length + c.length - 1 }

// over reports whether event time has passed a day.
func (c *agenda) over(number, now int64) bool { return number < c.of(now) }

// next takes out the first item, if its day is before today.
func (c *agenda) next(today int64) (timeline.Item, bool) {
	it, ok := c.due.First()
	if ok = ok && it.At < today; ok {
		c.due.Delete(it)
	}
	return it, ok
}
