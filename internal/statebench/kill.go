package statebench

import (
	"fmt"
	"slices"
	"time"
)

// A job has caught up when a result is at most slack older than usual, and not older than oldest.
const slack, oldest = 10 * time.Millisecond, 100 * time.Millisecond

// A load is records at a steady rate, each with a result.
type load struct {
	first int64
	began time.Time
	rate  int
}

// age returns how long before its arrival the newest record was due.
func (l load) age(a arrival) time.Duration {
	return a.at.Sub(l.began) - time.Duration(a.done-l.first)*time.Second/time.Duration(l.rate)
}

// usual returns the median age.
func (l load) usual(arrivals []arrival) time.Duration {
	ages := make([]time.Duration, len(arrivals))
	for i, a := range arrivals {
		ages[i] = l.age(a)
	}
	slices.Sort(ages)
	return ages[len(ages)/2]
}

// recovery finds the end of a recovery. Results of the records that were offered before the kill do
// not count, since the killed task may have sent them.
func (l load) recovery(arrivals []arrival, killed time.Time, offered int64, usual time.Duration) (r Recovery, ended bool) {
	resumed := slices.IndexFunc(arrivals, func(a arrival) bool { return a.done > offered })
	caughtUp := slices.IndexFunc(arrivals, func(a arrival) bool { return a.done > offered && l.age(a) <= min(usual+slack, oldest) })
	if caughtUp < 0 {
		return r, false
	}
	return Recovery{Resumed: ms(arrivals[resumed].at.Sub(killed)), CaughtUp: ms(arrivals[caughtUp].at.Sub(killed)), Latency: ms(usual)}, true
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// kills kills the job several times under a steady load.
func (t *trial) kills() error {
	s, l := &t.script, load{rate: t.Rate}
	keys := uniform(t.m.Keys, s.offered)
	t.seen.Do(func() { l.first, l.began = s.begin(reporting(keys, 1, 0)), time.Now() })
	stop := t.seen.Pace(t.Rate, func(due int64) { s.offered = l.first + due })
	defer stop()
	if err := t.seen.Sleep(t.Warmup); err != nil { // a snapshot covers the phase before
		return err
	}
	if t.flink && t.measured == 0 { // the JVM loads and compiles the code of a recovery
		if _, err := t.killOnce(l, 0); err != nil {
			return err
		}
	}
	for i := range t.Kills {
		// The pauses differ, so that kills fall at different times after a snapshot.
		r, err := t.killOnce(l, t.Warmup+t.Warmup*time.Duration(2*i+1)/time.Duration(2*t.Kills))
		if err != nil {
			return err
		}
		t.m.Recoveries = append(t.m.Recoveries, r)
		t.say("killed: resumed after %.0f ms, caught up after %.0f ms", r.Resumed, r.CaughtUp)
	}
	stop()
	// The updates around a kill are the likeliest to be lost, so the job reads them all again.
	return t.offer(keys, s.offered-l.first)
}

func (t *trial) killOnce(l load, pause time.Duration) (r Recovery, err error) {
	s := &t.script
	if err := t.system.settle(); err != nil {
		return r, err
	}
	t.seen.Do(func() { s.arrivals = nil })
	if err := inTurn(func() error { return t.seen.Sleep(pause) }, func() error { return t.seen.CatchUp(1) }, t.notePeak); err != nil {
		return r, err
	}
	var usual time.Duration
	t.seen.Do(func() { usual = l.usual(s.arrivals) })
	killed := time.Now()
	if err := t.system.kill(); err != nil {
		return r, err
	}
	var offered int64
	t.seen.Do(func() { offered = s.offered })
	err = await(t.seen, fmt.Sprintf("the job to catch up with --rate %d", t.Rate), func() (ended bool, _ error) {
		t.seen.Do(func() { r, ended = l.recovery(s.arrivals, killed, offered, usual) })
		return ended, nil
	})
	return r, err
}
