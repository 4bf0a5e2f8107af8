package linger

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// budget is how many frames that are not full the tasks may seal in a second, for each processor, before frames wait.
	budget = 12_000
	// flood times as many wait even if processors are free: the cost is also that of other processes, such as NATS servers.
	flood = 2
	// longest bounds what the wait adds to the latency of each hop.
	longest = time.Second
	// shortest is the least time between two adjustments.
	shortest = 20 * time.Millisecond
)

// A Linger is how long the frames of the tasks of one process wait to become full. Its methods may be called from any goroutine. Make it with
// New.
type Linger struct {
	wait   atomic.Int64 // ns
	sealed atomic.Int64 // since the last adjustment
	next   atomic.Int64 // when the next one is due, Unix ns

	adjusting  sync.Mutex
	adjusted   time.Time
	scheduling scheduling
}

// New returns a Linger by which no frame waits yet.
func New() *Linger { return &Linger{adjusted: time.Now()} }

// Wait returns how long a frame that is not full should wait, 0 to a second. Sealed is how many such frames the caller has sealed since its last
// call.
func (l *Linger) Wait(sealed int) time.Duration {
	if sealed > 0 {
		l.sealed.Add(int64(sealed))
	}
	if now := time.Now(); now.UnixNano() >= l.next.Load() && l.adjusting.TryLock() {
		l.adjust(now)
		l.adjusting.Unlock()
	}
	return time.Duration(l.wait.Load())
}

func (l *Linger) adjust(now time.Time) {
	rate := float64(l.sealed.Swap(0)) / max(shortest, now.Sub(l.adjusted)).Seconds()
	l.adjusted = now
	wait := next(time.Duration(l.wait.Load()), rate/float64(budget*runtime.GOMAXPROCS(0)), l.scheduling.short())
	l.wait.Store(int64(wait))
	l.next.Store(now.Add(max(shortest, wait/2)).UnixNano())
}

// next returns the wait after an adjustment. Used is the part of the budget that was used, and short whether processors were short.
func next(wait time.Duration, used float64, short bool) time.Duration {
	switch {
	case used > flood:
		wait = 2 * max(wait, time.Millisecond)
	case !short && used > 1: // the wait may be what has freed them
	case !short:
		wait /= 2
	case used > 1:
		wait = time.Duration(float64(max(wait, time.Millisecond)) * min(2, used))
	case used < 0.7:
		wait = time.Duration(float64(wait) * max(0.5, used/0.85))
	}
	if wait < time.Millisecond {
		return 0
	}
	return min(wait, longest)
}
