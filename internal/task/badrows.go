package task

import "time"

// badRows are rows of a table that cannot be decoded, computed or written.
type badRows struct {
	n     int
	first error
	since time.Time
}

// BadRows implements contract.Task.
func (l *loop) BadRows(n int, first error) {
	was, _ := l.badRows.Load().(*badRows)
	switch {
	case n == 0:
		l.badRows.Store((*badRows)(nil))
	case was == nil:
		l.badRows.Store(&badRows{n, first, l.cfg.Now()})
	default:
		l.badRows.Store(&badRows{n, first, was.since})
	}
}

// StaleSince returns how many bad rows keep the task's result at its last good round, since when,
// and the error of one. It may be called from any goroutine.
func (c *Core) StaleSince() (n int, since time.Time, first error) {
	bad, _ := c.badRows.Load().(*badRows)
	if bad == nil {
		return 0, time.Time{}, nil
	}
	return bad.n, bad.since, bad.first
}
