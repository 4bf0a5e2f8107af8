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
func (g *backlogGauge) took(records int, now time.Duration, done, lag int64) bool {
	g.records += records
	period := now - g.since
	if period < backlogEvery {
		return false
	}
	fast := float64(g.records) >= backlogRate*period.Seconds()
	behind := lag > 0 && float64(lag)*period.Seconds() >= float64(done-g.done)*backlogTime.Seconds()
	*g = backlogGauge{since: now, done: done}
	return fast && behind
}
