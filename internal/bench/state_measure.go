package bench

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// A stateTrial is the life of the job of one series.
type stateTrial struct {
	*observer
	*stateSuite
	series     series
	free, need room // before the job, and for its largest size

	records  stateOracle
	system   stateSystem
	measured int      // how many sizes
	m        stateRun // of the present size
}

func (t *stateTrial) job() job {
	j := job{Kind: stateJob, Server: t.address, Standby: t.series.standby}
	if t.series.onDisk {
		j.Budget = max(t.Budget, t.need.memory)
	}
	return j
}

// grow starts the job, and takes it through the sizes for which this machine has room.
func (t *stateTrial) grow(in *trial) {
	in.expect(runtime.GOOS == "linux", "this benchmark needs Linux")
	t.records.rollsBack = t.series.flink
	t.observer, t.free = in.observe(&t.records), in.freeRoom()
	sizes := slices.DeleteFunc(slices.Clone(t.Keys), func(keys int) bool { return t.free.holds(t.series.needs(keys)) != nil })
	if len(sizes) == 0 {
		return
	}
	t.running.Go(t.watchRoom)
	t.need = t.series.needs(slices.Max(sizes))
	t.system = t.series.start(t)
	for i, keys := range sizes {
		had := t.m.Keys
		t.name = sized(t.series.name, keys)
		t.m = stateRun{Series: t.series.name, Keys: keys, Commit: workloads.Commit(), Duration: t.Durations[i%len(t.Durations)]}
		t.phase("fill", 0, func() { t.fill(had) })
		t.m.Uniform, t.m.Zipf = t.updates("uniform", uniform), t.updates("zipf", zipf)
		if t.m.PeakBeforeKills = t.notePeak(); t.Kills > 0 && !t.series.cached {
			t.phase("kills", 0, t.kills)
		}
		t.verify()
		t.add(t.m)
		t.measured++
		t.check(t.save())
	}
}

// skipRest notes why the other sizes were not measured. A want of room or of Java is no failure.
func (t *stateTrial) skipRest(err error) error {
	if err != nil && !errors.Is(err, errRoom) && !errors.Is(err, peers.ErrNoJava) && !errors.Is(err, peers.ErrNoMaven) {
		return err
	}
	for _, keys := range t.Keys[t.measured:] {
		why := cmp.Or(t.free.holds(t.series.needs(keys)), err)
		t.add(stateRun{Series: t.series.name, Keys: keys, Commit: workloads.Commit(), Skipped: why.Error()})
		t.name = sized(t.series.name, keys)
		t.say("skipped: %v", why)
	}
	return nil
}

// watchRoom ends a job that takes more than was estimated, before the machine runs out.
func (t *stateTrial) watchRoom() {
	free := t.free
	for ; free.holds(room{}) == nil; free = t.freeRoom() {
		t.sleep(100 * time.Millisecond)
	}
	t.fail(fmt.Errorf("%w: the job was stopped with %s of memory and %s of disk left",
		errRoom, numeral.DecimalBytes(free.memory), numeral.DecimalBytes(free.disk)))
}

// phase runs a part of a measurement, with profiles if they are wanted.
func (t *stateTrial) phase(name string, length time.Duration, do func()) {
	if t.doing = sized(name, t.m.Keys); t.system.profile == nil || t.Profiles == "" {
		do()
	} else {
		path := filepath.Join(t.Profiles, fmt.Sprintf("%s-%d-%s.", t.m.Series, t.m.Keys, name))
		t.system.profile(path+profile.CPU+".pprof", path+profile.Heap+".pprof", length, do)
	}
	t.doing = keysText(t.m.Keys)
}

// block is how many records have one result at full speed, so that output costs next to nothing.
const block = 4096

// offer offers n records at once, and waits until they are done.
func (t *stateTrial) offer(p pattern, n int64) {
	t.do(func() { t.records.offered = t.records.begin(reporting(p, block, n)) + n })
	t.catchUp(0)
}

func (t *stateTrial) fill(had int) {
	const step = 10_000_000 // keys for a line of progress
	for had < t.m.Keys {
		n, began := min(step, t.m.Keys-had), time.Now()
		t.offer(inserts(had), int64(n))
		had += n
		t.say("filled to %s in %.1f s", numeral.DecimalBytes(int64(had)*entrySize), time.Since(began).Seconds())
	}
	t.system.settle()
}

// updates measures the throughput, after a warm-up of a third of that time.
func (t *stateTrial) updates(name string, draw func(keys int, seed int64) pattern) (got throughput) {
	if t.m.Duration > 0 {
		t.flood(draw, t.m.Duration/3)
		t.phase(name, t.m.Duration, func() { got = t.flood(draw, t.m.Duration) })
		t.say("%s: %s updates a second, %.0f ns of CPU each", name, report.Count(got.PerSecond), got.CPU)
	}
	return got
}

// flood keeps the job busy for a time. The backlog is what it does in a quarter of a second, so
// that a fast job never waits and a slow one ends soon.
func (t *stateTrial) flood(draw func(int, int64) pattern, length time.Duration) throughput {
	pids := t.system.processes()
	before, err := cpuTime(pids)
	t.check(err)
	s, first := &t.records, int64(0)
	t.do(func() { first = s.begin(reporting(draw(t.m.Keys, s.offered), block, 0)) })
	began := time.Now()
	for more := true; more; more = time.Since(began) < length {
		t.do(func() {
			done := s.done - first
			backlog := 4*block + done*250/(1+time.Since(began).Milliseconds())
			s.offered = max(s.offered, first+(done+backlog)/block*block)
		})
		t.sleep(5 * time.Millisecond)
	}
	t.catchUp(0)
	records, took := float64(s.offered-first), time.Since(began)
	after, err := cpuTime(pids)
	t.check(err)
	return throughput{PerSecond: records / took.Seconds(), CPU: float64(after-before) / records}
}

// notePeak returns the most bytes that a process of the keyed task has had resident so far.
func (t *stateTrial) notePeak() int64 {
	status := fmt.Sprintf("/proc/%d/status", t.system.processes()[0])
	peak := rig.Number(status, "VmHWM") << 10
	t.expect(peak > 0, "the peak memory of the job cannot be read from %s", status)
	t.m.Peak = max(t.m.Peak, peak)
	return t.m.Peak
}

// verify has the job read keys from all over its state, and compares its digest.
func (t *stateTrial) verify() {
	n := int64(min(t.m.Keys, 20_000))
	t.offer(spread(t.m.Keys, n), n)
	t.do(func() { t.check(t.records.check(t.m.Keys)) })
	t.say("all values read were right; peak memory %d MiB", t.notePeak()>>20)
}
