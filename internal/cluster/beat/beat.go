// Package beat gives the periodic work of a cluster common moments: the multiples of
// cluster.KeepaliveEvery on the wall clock. Waking a process costs more than such work, and what
// shares a moment shares the waking. A jump of the wall clock never lengthens a pause.
package beat

import (
	"context"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
)

// Within shortens a pause so that it ends on a beat. One of less than a beat stays as it is.
func Within(pause time.Duration) time.Duration { return within(time.Now(), pause) }

func within(now time.Time, pause time.Duration) time.Duration {
	if pause < cluster.KeepaliveEvery {
		return pause
	}
	return now.Add(pause).Truncate(cluster.KeepaliveEvery).Sub(now)
}

// Each calls f on each beat until ctx ends. Beats that it misses are left out.
func Each(ctx context.Context, f func()) {
	eachByKernel(ctx, f)
	for retry.Sleep(ctx, Within(cluster.KeepaliveEvery)) == nil {
		f()
	}
}
