package stored

import (
	"math/rand/v2"
	"time"
)

// NewWriter returns the name of a writer of a task log: the time in seconds, below it 10 bits with the
// milliseconds, and 22 random bits. So a later writer has a higher name. Up to release 0.3 all 32 bits below
// the seconds are random. The first writer's name is that of the run (bolt.Task.Run).
func NewWriter(now time.Time) uint64 {
	const randomBits = 22
	millis := uint64(now.Nanosecond()) / uint64(time.Millisecond)
	return uint64(now.Unix())<<32 | millis<<randomBits | rand.Uint64N(1<<randomBits)
}

// RunBegan returns when a run began, rounded down to a second. It means nothing for a name that
// NewWriter has not made: those of release 0.1 are all random.
func RunBegan(run uint64) time.Time { return time.Unix(int64(run>>32), 0) }
