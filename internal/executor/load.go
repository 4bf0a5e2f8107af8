package executor

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/task/linger"
	"github.com/askback/askback/topology"
)

// A gauge measures the load of one incarnation (docs/design/flow-control.md). But for appended, its methods are called
// on the task's goroutine.
type gauge struct {
	linger  *linger.Linger // nil: nothing waits
	most    time.Duration  // topology.Plan.MaxLinger
	fastest atomic.Int64   // of the last appends, in nanoseconds
	zero    int64          // the task's tick 0, Unix ms
	depth   int64          // of its operator

	since, spare time.Duration // when the period began; how much of it the task had nothing to do
	pressed      bool          // in the period before
	wait         time.Duration // of open frames
}

const (
	// A task is pressed if it had nothing to do for less than a third of a period.
	period = 200 * time.Millisecond
	// The pause between two appends is so many times as long as one takes, up to longestPause. There is none
	// if they are as quick as in a log within the process. A pressed task has the longest.
	pauseFactor  = 32
	quickAppend  = 200 * time.Microsecond
	longestPause = 25 * time.Millisecond
	longestDoze  = 40 * time.Millisecond
	// Pauses are multiples of this, so that tasks which measure nearly the same have the same.
	pauseStep = 5 * time.Millisecond
)

// begin returns the time of the task's tick 0. That is a whole millisecond, so all tasks tick together.
func (g *gauge) begin(now time.Time) time.Time {
	g.zero = now.UnixMilli()
	return now.Add(-time.Duration(now.Nanosecond()) % time.Millisecond) // Truncate would drop the monotonic clock
}

// phase returns recovery.Pace.Phase for a pause. The tasks of an operator append at the same moments of
// the wall clock, so their appends share the system calls, the wakings and the round of replication
// (docs/design/flow-control.md). The next operator's moments are a quarter of a pause later, when the
// released frames have arrived.
func (g *gauge) phase(pause int64) recovery.Tick {
	if pause == 0 {
		return 0
	}
	return recovery.Tick(uint64(g.zero-g.depth*(pause/4)) % uint64(pause))
}

// depth returns the number of hops on the longest way from a spout to an operator.
func depth(o *topology.Operator, known map[*topology.Operator]int64) int64 {
	if _, ok := known[o]; !ok && o.Spout == nil {
		known[o] = 0
		for _, e := range o.Inputs {
			if !e.From.System {
				known[o] = max(known[o], 1+depth(e.From, known))
			}
		}
	}
	return known[o]
}

// appended takes the time of an append. Only the fastest tells its cost: the others have also
// waited. It ages, since a log may become slower for good. A quick one ages slowly: appends then
// follow each other at once, and some busy milliseconds must not bring pauses.
func (g *gauge) appended(took time.Duration) {
	was := cmp.Or(time.Duration(g.fastest.Load()), quickAppend-quickAppend/32)
	age := was / 16
	if was <= quickAppend {
		age = min(age, took/1024)
	}
	g.fastest.Store(int64(min(took, was+age)))
}

// look ends the period, if it is over.
func (g *gauge) look(now time.Duration) {
	if length := now - g.since; length >= period {
		g.pressed, g.since, g.spare = g.spare < length/3, now, 0
	}
}

// load implements task.Config.Load.
func (g *gauge) load(sealed int) task.Load {
	if g.linger == nil {
		return task.Load{}
	}
	wait, pause := g.linger.Wait(sealed), time.Duration(0)
	if took := time.Duration(g.fastest.Load()); took > quickAppend {
		pause = min(longestPause, pauseFactor*took).Round(pauseStep)
	}
	pressed := g.pressed || wait > 0
	if pressed {
		pause = longestPause
	}
	if g.wait = wait; g.most > 0 {
		g.wait, pause = min(wait, g.most), min(pause, g.most)
	}
	ms := pause.Milliseconds()
	return task.Load{Linger: recovery.Tick(g.wait.Milliseconds()), Append: recovery.Tick(ms), Phase: g.phase(ms), Pressed: pressed}
}

// doze returns for how long routine messages may gather before they wake the task. While frames wait, the
// process has more tasks than its caches hold, and to wake one costs more than its frame.
func (g *gauge) doze() time.Duration { return min(g.wait/2, longestDoze) }
