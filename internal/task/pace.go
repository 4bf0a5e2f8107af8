package task

import "github.com/askback/askback/internal/recovery"

// A Load is what the caller has measured of a task and its process. It decides only when frames are
// sealed and the log is written. With the zero Load nothing waits.
type Load struct {
	// Linger is how long, in milliseconds, an open frame waits to become full. With 0 an idle task
	// seals its frames at once, and a busy one within a millisecond.
	Linger recovery.Tick
	// Append and Phase are those of recovery.Pace.
	Append, Phase recovery.Tick
	// Pressed tells that the task has no time to spare.
	Pressed bool
}

// sealFrom returns the moment before which open frames stay open, however old they are: sealed, they
// would only wait for the next append.
func (l *loop) sealFrom() recovery.Tick {
	if l.appendedAt == 0 {
		return 0
	}
	return recovery.Pace{Append: l.load.Append, Phase: l.load.Phase}.After(min(l.appendedAt, l.outputs.oldest))
}

// sealAfter returns when the open frames are due, if the load stays as it is.
func (l *loop) sealAfter() recovery.Tick {
	return max(l.now+1, l.outputs.oldest+l.load.Linger, l.sealFrom())
}

// sealDue seals the open frames, if the oldest has waited as the load wants, and at least so long.
func (l *loop) sealDue(least recovery.Tick) {
	if len(l.outputs.resting.list) > 0 {
		l.outputs.rouse(l.phase.orders().Quiesce != 0)
	}
	if l.now >= l.sealFrom() {
		l.sealOpen(max(least, l.load.Linger))
	}
	l.drain()
}
