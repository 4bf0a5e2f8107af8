package executor

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/task/linger"
)

// A gauge measures the load of one incarnation (ADR 0072). But for appended, its methods are called
// on the task's goroutine.
type gauge struct {
	linger  *linger.Linger // nil: nothing waits
	most    time.Duration  // topology.Plan.MaxLinger
	fastest atomic.Int64   // of the last appends, in nanoseconds

	since, spare time.Duration // when the period began; how much of it the task had nothing to do
	pressed      bool          // in the period before
	wait         time.Duration // of open frames
}

const (
	// A task is pressed if it had nothing to do for less than a third of a period.
	period = 200 * time.Millisecond
	// The pause between two appends is so many times as long as one takes, up to longestPause. There is none
	// if they are as quick as in a log within the process. A pressed task has at least pressedPause.
	pauseFactor  = 32
	quickAppend  = 200 * time.Microsecond
	pressedPause = 10 * time.Millisecond
	longestPause = 25 * time.Millisecond
	longestDoze  = 40 * time.Millisecond
)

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
		pause = min(longestPause, pauseFactor*took)
	}
	pressed := g.pressed || wait > 0
	if pressed {
		pause = max(pause, pressedPause)
	}
	if g.wait = wait; g.most > 0 {
		g.wait, pause = min(wait, g.most), min(pause, g.most)
	}
	return task.Load{Linger: recovery.Tick(g.wait.Milliseconds()), Append: recovery.Tick(pause.Milliseconds()), Pressed: pressed}
}

// doze returns for how long routine messages may gather before they wake the task. While frames wait, the
// process has more tasks than its caches hold, and to wake one costs more than its frame.
func (g *gauge) doze() time.Duration { return min(g.wait/2, longestDoze) }
