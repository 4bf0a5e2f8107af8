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
	if *g = (backlogGauge{since: now, done: done}); !fast {
		return false
	}
	left := lag()
	return left > 0 && float64(left)*period.Seconds() >= float64(progress)*backlogTime.Seconds()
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
