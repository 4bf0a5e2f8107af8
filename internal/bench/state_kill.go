package bench

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/bench/rig"
)

// A job has caught up when a result is at most slack older than usual, and not older than oldest.
const slack, oldest = 10 * time.Millisecond, 100 * time.Millisecond

// A steadyLoad is records at a steady rate, each with a result.
type steadyLoad struct {
	first int64
	began time.Time
	rate  int
}

// age returns how long before its arrival the newest record was due.
func (l steadyLoad) age(a arrival) time.Duration {
	return a.at.Sub(l.began) - time.Duration(a.done-l.first)*time.Second/time.Duration(l.rate)
}

// usual returns the median age.
func (l steadyLoad) usual(arrivals []arrival) time.Duration {
	ages := make([]time.Duration, len(arrivals))
	for i, a := range arrivals {
		ages[i] = l.age(a)
	}
	return rig.Percentile(ages, 50)
}

// recovery finds the end of a recovery. State of the records that were offered before the kill do
// not count, since the killed task may have sent them.
func (l steadyLoad) recovery(arrivals []arrival, killed time.Time, offered int64, usual time.Duration) (r recovery, ended bool) {
	resumed := slices.IndexFunc(arrivals, func(a arrival) bool { return a.done > offered })
	caughtUp := slices.IndexFunc(arrivals, func(a arrival) bool { return a.done > offered && l.age(a) <= min(usual+slack, oldest) })
	if caughtUp < 0 {
		return r, false
	}
	return recovery{Resumed: ms(arrivals[resumed].at.Sub(killed)), CaughtUp: ms(arrivals[caughtUp].at.Sub(killed)), Latency: ms(usual)}, true
}

// kills kills the job several times under a steady load.
func (t *stateTrial) kills() {
	s, l := &t.records, steadyLoad{rate: t.Rate}
	keys := uniform(t.m.Keys, s.offered)
	t.do(func() { l.first, l.began = s.begin(reporting(keys, 1, 0)), time.Now() })
	stop := t.pace(t.Rate, func(due int64) { s.offered = l.first + due })
	defer stop()
	t.sleep(t.Warmup) // a snapshot covers the phase before
	if t.series.flink && t.measured == 0 {
		t.killOnce(l, 0) // the JVM loads and compiles the code of a recovery
	}
	for i := range t.Kills {
		// The pauses differ, so that kills fall at different times after a snapshot.
		r := t.killOnce(l, t.Warmup+t.Warmup*time.Duration(2*i+1)/time.Duration(2*t.Kills))
		t.m.Recoveries = append(t.m.Recoveries, r)
		t.say("killed: resumed after %.0f ms, caught up after %.0f ms", r.Resumed, r.CaughtUp)
	}
	stop()
	// The updates around a kill are the likeliest to be lost, so the job reads them all again.
	t.offer(keys, s.offered-l.first)
}

func (t *stateTrial) killOnce(l steadyLoad, pause time.Duration) (r recovery) {
	t.system.settle()
	t.do(func() { t.records.arrivals = nil })
	t.sleep(pause)
	t.catchUp(1)
	t.notePeak()
	var usual time.Duration
	t.do(func() { usual = l.usual(t.records.arrivals) })
	killed := time.Now()
	t.system.kill()
	offered, _ := t.backlog()
	t.await(fmt.Sprintf("the job to catch up with --rate %d", t.Rate), func() (ended bool) {
		t.do(func() { r, ended = l.recovery(t.records.arrivals, killed, offered, usual) })
		return ended
	})
	return r
}
