package sim

import "github.com/askback/askback/state"

// Bugs of timers of event time.
const (
	TimerAgain Bug = "timer_again" // timers that had fired fire again after a restore
	TimerLost  Bug = "timer_lost"  // a task is restored without one of its timers
	TimerBurst Bug = "timer_burst" // all timers of a restored task are due at once
)

// TimerBugs lists them.
var TimerBugs = []Bug{TimerAgain, TimerLost, TimerBurst}

// changeTimers plants a bug in the state of a step with timers.
func changeTimers(bug Bug, st *step, s *state.Store) {
	timers, fired := opened[string, int64](s, st, "by_key"), opened[string, int64](s, st, "fired")
	switch bug {
	case TimerAgain:
		for key, at := range fired.All() {
			if _, set := timers.Get(key); !set {
				timers.Put(key, at)
			}
		}
	case TimerLost:
		deleteFirst(timers)
	case TimerBurst:
		for key := range timers.All() {
			timers.Put(key, 0)
		}
	}
}
