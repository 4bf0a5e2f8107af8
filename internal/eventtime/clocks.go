package eventtime

import (
	"container/heap"
	"time"
)

// ClockSet is the start of 2020 in Unix ns. A machine's clock that shows an earlier time was never set, as in a test.
const ClockSet = 1577836800 * int64(time.Second)

// A Clock is how far event time has come in one partition of a source. Times are in Unix ns.
type Clock struct {
	Next int64 // no value up to this time moves the clock
	Last int64 // its watermark
	Leap int64 // the time of the last value, if that was too far ahead to move the clock alone

	Partition string
	place     int // in Clocks.counted, from 1; 0: it does not count
}

// NewClock returns the clock of a partition that has had no value.
func NewClock(partition string) Clock {
	return Clock{Next: int64(None), Last: int64(None), Leap: int64(None), Partition: partition}
}

// Clocks are those of the partitions that one task reads. Its watermark is the least of those that
// count. An input without partitions has one clock.
type Clocks struct {
	Current *Clock // of the value that is being processed; it counts
	Newest  int64  // the highest watermark that any clock has had
	Vacant  bool   // the task has no partition left to read, and no IdleAfter that would excuse it

	counted clockHeap
}

// NewClocks returns an empty set.
func NewClocks() *Clocks { return &Clocks{Newest: int64(None)} }

// Add makes a clock count, if it does not.
func (s *Clocks) Add(c *Clock) {
	if c.place == 0 {
		heap.Push(&s.counted, c)
	}
}

// Remove takes a clock out of the account, if it is in it.
func (s *Clocks) Remove(c *Clock) {
	if c.place != 0 {
		heap.Remove(&s.counted, c.place-1)
	}
}

// Raise moves the current clock on to a watermark.
func (s *Clocks) Raise(to int64) {
	s.Current.Last, s.Newest = to, max(s.Newest, to)
	if len(s.counted) > 1 && s.Current.place != 0 {
		heap.Fix(&s.counted, s.Current.place-1)
	}
}

// Least returns the watermark of the task. If no clock counts, that is the newest one: event time
// would have come there if that partition had been the last to go idle.
func (s *Clocks) Least() int64 {
	if len(s.counted) == 0 {
		return s.Newest
	}
	return s.counted[0].Last
}

// Holder returns a clock at the least watermark; nil if none counts.
func (s *Clocks) Holder() *Clock {
	if len(s.counted) == 0 {
		return nil
	}
	return s.counted[0]
}

// A clockHeap has the least watermark first. That clock's partition is read next, so a search for
// the least after each turn would cost the square of the partitions.
type clockHeap []*Clock

func (h clockHeap) Len() int           { return len(h) }
func (h clockHeap) Less(i, j int) bool { return h[i].Last < h[j].Last }

func (h clockHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = i+1, j+1
}

func (h *clockHeap) Push(c any) {
	*h = append(*h, c.(*Clock))
	c.(*Clock).place = len(*h)
}

func (h *clockHeap) Pop() any {
	last := len(*h) - 1
	c := (*h)[last]
	c.place, (*h)[last], *h = 0, nil, (*h)[:last]
	return c
}
