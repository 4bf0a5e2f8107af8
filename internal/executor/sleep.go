package executor

import (
	"context"
	"time"

	"github.com/askback/askback/internal/status/health"
)

// briskEvery is the time between the polls of a spout whose tuples come densely; see task.Core.Brisk.
const briskEvery = 500 * time.Microsecond

// briskPause returns the time until the next such poll. All spouts of a host have the same moments: their
// frames arrive together, and a target wakes and appends once for all of them.
func briskPause(now time.Time) time.Duration {
	return now.Truncate(briskEvery).Add(briskEvery).Sub(now)
}

// sleep waits for a letter, for the core's next moment, or for the end of ctx. Without such a moment no
// timer runs. Heard tells that letters have come since the last sleep. It returns the time since the run began.
func (in *incarnation) sleep(ctx context.Context, heard bool) time.Duration {
	from := time.Since(in.began)
	wake := in.core.Wake()
	length, timed := time.Duration(wake)*time.Millisecond-from, wake != 0
	brisk := in.core.Brisk()
	if brisk {
		length, timed = briskPause(in.began.Add(from)), true // the core's moment waits for it, too
	} else if d := in.gauge.doze(); d > 0 && heard && in.waiting.kind == "" && !in.restoring {
		if !timed || d < length {
			length, timed = d, true
		}
		in.inbox.doze()
	}
	if !timed {
		in.timer.Stop()
	} else if in.timer.Reset(length); brisk {
		in.alarm.set(length)
	}
	in.turn.Store(0)
	in.sleeps()
	select {
	case <-in.inbox.notify:
	case <-in.timer.C:
		if brisk {
			in.core.Rouse()
		}
	case <-ctx.Done():
	}
	now := time.Since(in.began)
	if k := in.waiting.kind; in.restoring || k != health.Credit && k != health.Retention && k != health.Log {
		in.gauge.spare += now - from
	}
	in.works(in.began.Add(now))
	if now-from > period { // or its letters would be dated before the sleep
		in.turn.Store(in.began.Add(now).UnixNano())
		in.tick()
	}
	return now
}
