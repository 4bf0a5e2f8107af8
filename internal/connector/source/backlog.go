package source

import "time"

// A task has a backlog if it needs backlogTime or more for its lag, although it reads backlogRate
// records a second or more. A slower one is held back by something else than the cost of commits.
const (
	backlogTime  = 500 * time.Millisecond
	backlogRate  = 20_000
	backlogEvery = 100 * time.Millisecond // it is looked for, and then counts three times as long
)

// A backlogGauge measures how fast a task reads.
type backlogGauge struct {
	since   time.Duration
	done    int64 // the progress then
	records int   // since then

	// The lag seems to shrink until the next listing, although records come. So the greatest counts for that long.
	peak   int64
	peakAt time.Duration
}

// took counts the records of a turn. It reports whether a period has ended with a backlog.
func (g *backlogGauge) took(records int, now time.Duration, done int64, lag func() int64) bool {
	g.records += records
	period := now - g.since
	if period < backlogEvery {
		return false
	}
	fast := float64(g.records) >= backlogRate*period.Seconds()
	progress := done - g.done
	if g.since, g.done, g.records = now, done, 0; !fast {
		return false
	}
	if left := lag(); left >= g.peak || now-g.peakAt > listEvery {
		g.peak, g.peakAt = left, now
	}
	return g.peak > 0 && float64(g.peak)*period.Seconds() >= float64(progress)*backlogTime.Seconds()
}

// readable returns the lag without that of quiet partitions. Their records wait, as those behind an open transaction do.
func (t *table) readable() (lag int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.all {
		if !p.quiet() {
			lag += p.lag
		}
	}
	return lag
}
