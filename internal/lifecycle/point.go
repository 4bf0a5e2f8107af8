package lifecycle

import (
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/activity"
)

// A restore point is a savepoint that nobody has asked for, and so nobody should notice.
const (
	// PointPatience is View.Patience while the topology pauses for one.
	PointPatience Millis = 5000
	// PointEvery is the least time between two, unless the user sets the interval.
	PointEvery Millis = 60_000

	// The busiest task works so many times as long as the last attempt took, with its pause.
	pointRatio = 200
	// A quiet job would take days for that. After so long its idle time counts too.
	pointStale Millis = 15 * 60_000
)

// A Pace is what the time of the next restore point depends on.
type Pace struct {
	Every     Millis // the user's interval; 0: it follows from the Cost
	Age, Cost Millis // of the last attempt
	Work      uint64 // of the tasks at the last point; 0: unknown
}

// Due reports whether to take a restore point now. A topology in trouble would only pause in vain.
func (p Pace) Due(s State, r Reports) bool {
	if !s.Idle() || s.outdated || s.parked != "" || r.all(complete) || r.Work() == p.Work ||
		!r.all(func(t *status.Task) bool { return t.Healthy() && !down(t) }) {
		return false
	}
	return p.Age >= p.Interval(r)
}

// Interval returns the time between two restore points under the present load.
func (p Pace) Interval(r Reports) Millis {
	if p.Every != 0 {
		return p.Every
	}
	load, work := 0.01, pointRatio*p.Cost
	for i := range r.Tasks {
		for _, use := range r.Tasks[i].Activity {
			if use.Kind == activity.Busy {
				load = max(load, use.Share)
			}
		}
	}
	return max(PointEvery, work, min(Millis(float64(work)/load), pointStale))
}

// Work returns a number above 0 that changes when tasks read or process something. Marks are left
// out, since some strategies send them without any input.
func (r Reports) Work() uint64 {
	n := uint64(1)
	for i := range r.Tasks {
		t := &r.Tasks[i]
		n += t.Consumed - t.ConsumedMarks + t.Emitted - t.EmittedMarks + uint64(t.Done)
	}
	return n
}
