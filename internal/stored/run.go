package stored

import (
	"math/rand/v2"
	"time"
)

// NewWriter returns the name of a writer of a task log: the time in seconds, and below it 32 random
// bits. The first writer's name is that of the run (bolt.Task.Run).
func NewWriter(now time.Time) uint64 { return uint64(now.Unix())<<32 | uint64(rand.Uint32()) }

// RunBegan returns when a run began, rounded down to a second. It means nothing for a name that
// NewWriter has not made: those of release 0.1 are all random.
func RunBegan(run uint64) time.Time { return time.Unix(int64(run>>32), 0) }
