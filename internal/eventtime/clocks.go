package eventtime

import "slices"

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

	counted []*Clock
	least   int64
	holder  *Clock // the last result of Holder
	holders int    // how many clocks are at least; 0: least is out of date
}

// NewClocks returns an empty set.
func NewClocks() *Clocks { return &Clocks{Newest: int64(None)} }

// Add makes a clock count, if it does not.
func (s *Clocks) Add(c *Clock) {
	if c.place != 0 {
		return
	}
	s.counted = append(s.counted, c)
	c.place = len(s.counted)
	switch {
	case s.holders == 0:
	case c.Last < s.least:
		s.least, s.holders = c.Last, 1
	case c.Last == s.least:
		s.holders++
	}
}

// Remove takes a clock out of the account, if it is in it.
func (s *Clocks) Remove(c *Clock) {
	if c.place == 0 {
		return
	}
	last := len(s.counted) - 1
	s.counted[c.place-1], s.counted[last].place = s.counted[last], c.place
	s.counted, c.place = slices.Delete(s.counted, last, last+1), 0
	s.leave(c)
}

func (s *Clocks) leave(c *Clock) {
	if s.holders > 0 && c.Last == s.least {
		s.holders--
	}
}

// Raise moves the current clock on to a watermark.
func (s *Clocks) Raise(to int64) {
	s.leave(s.Current)
	s.Current.Last, s.Newest = to, max(s.Newest, to)
}

// Least returns the watermark of the task. If no clock counts, that is the newest one: event time
// would have come there if that partition had been the last to go idle.
func (s *Clocks) Least() int64 {
	if len(s.counted) == 0 {
		return s.Newest
	}
	if s.holders > 0 {
		return s.least
	}
	s.least = int64(End)
	for _, c := range s.counted {
		if c.Last < s.least {
			s.least, s.holders = c.Last, 0
		}
		if c.Last == s.least {
			s.holders++
		}
	}
	return s.least
}

// Holder returns a clock at the least watermark; nil if none counts.
func (s *Clocks) Holder() *Clock {
	least := s.Least()
	if h := s.holder; h == nil || h.place == 0 || h.Last != least {
		s.holder = nil
		if i := slices.IndexFunc(s.counted, func(c *Clock) bool { return c.Last == least }); i >= 0 {
			s.holder = s.counted[i]
		}
	}
	return s.holder
}
