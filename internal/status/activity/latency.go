package activity

import (
	"slices"
	"time"
)

// Bounds are the upper bounds of the buckets of a Latency; the last bucket has none.
var Bounds = [...]time.Duration{
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 50 * time.Millisecond, 250 * time.Millisecond, 2500 * time.Millisecond,
}

// A Latency counts how long something took, in buckets. The zero Latency is empty.
type Latency struct {
	Counts [len(Bounds) + 1]uint64 `json:"counts"`
	Sum    time.Duration           `json:"sum"`
}

// Observe counts one more.
func (l *Latency) Observe(took time.Duration) {
	i, _ := slices.BinarySearch(Bounds[:], took)
	l.Counts[i]++
	l.Sum += took
}

// Add adds other to l.
func (l *Latency) Add(other Latency) {
	for i, n := range other.Counts {
		l.Counts[i] += n
	}
	l.Sum += other.Sum
}
