package bench

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/lifecycle"
)

const restorePoints = "restore points"

// pointRatio returns the CPU time of a whole cluster with restore points ÷ that without. They come
// minutes apart, and two runs differ by more than they cost. So it compares two periods of one run,
// with a point and without, and spreads the difference over the interval that the job would choose.
func (t *trial) pointRatio(opt lifeOptions) float64 {
	keys, every := slices.Min(opt.Keys), max(time.Second, 5*opt.Warmup)
	o := t.observeCounts(keys)
	t.doing = "fill the state"
	d := t.deploy(devLayout(opt.Workers), job{Kind: lifeJob, Server: o.address, PointEvery: every}, client.Submission{Workers: opt.Workers})
	o.fill(keys)
	stop := o.pace(opt.Rate, func(due int64) { o.in.offered = o.in.keys + due })
	defer stop()

	t.doing = "take restore points"
	var is *cluster.Description
	// until returns the seconds of CPU and of the wall until a point, not before a moment, has an age.
	until := func(after time.Time, age time.Duration) (cpu, wall float64) {
		pids, began := append(descendants(d.pids[0]), d.pids[0]...), time.Now()
		before, err := cpuTime(pids)
		t.check(err)
		t.poll("a restore point", every/20, patience+every, func() bool {
			is = d.describe()
			p := is.Record.Point
			return p != nil && !p.At.Before(after) && time.Since(p.At) >= age
		})
		used, err := cpuTime(pids)
		t.check(err)
		return (used - before).Seconds(), time.Since(began).Seconds()
	}
	until(time.Now(), every/4) // the store of the one before is deleted by then
	idleCPU, idleWall := until(time.Time{}, every*3/4)
	var tasks lifecycle.Reports
	for _, w := range is.Workers {
		if w.Heartbeat != nil {
			tasks.Tasks = append(tasks.Tasks, w.Heartbeat.Tasks...)
		}
	}
	began := time.Now()
	cpu, wall := until(began, every/4)
	gap, _ := o.gap(began, time.Now())
	stop()
	o.sweep(firstVersion)

	const tick = 0.01 // of the system's account of CPU time
	cores, cost := max(idleCPU, tick)/idleWall, is.Record.Point.Cost
	extra, interval := max(0, cpu-cores*wall), float64(lifecycle.Pace{Cost: cost.Milliseconds()}.Interval(tasks))/1000
	t.say("one takes %.0f ms and %.2f s of CPU, with a gap of %.0f ms, each %.0f s, beside %.2f cores", ms(cost), extra, ms(gap), interval, cores)
	return 1 + extra/(cores*interval)
}
