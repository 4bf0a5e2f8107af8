package statebench

import (
	"time"

	"github.com/askback/askback/internal/report"
)

// block is how many records have one result at full speed, so that the output costs next to nothing.
const block = 4096

// measure grows the state from so many keys to those of t.m, and takes all figures of that size.
func (t *trial) measure(had int) error {
	return inTurn(
		func() error { return t.phase("fill", 0, func() error { return t.fill(had) }) },
		func() error { return t.updates("uniform", uniform, &t.m.Uniform) },
		func() error { return t.updates("zipf", zipf, &t.m.Zipf) },
		t.notePeak,
		func() error {
			if t.m.PeakBeforeKills = t.m.Peak; t.Kills == 0 || t.cached {
				return nil
			}
			return t.phase("kills", 0, t.kills)
		},
		t.check,
	)
}

// reporting asks for a result after every so many records, a power of two, and after n records.
func reporting(p pattern, every, n int64) pattern {
	return func(i int64) uint32 {
		if (i+1)&(every-1) == 0 || i+1 == n {
			return p(i) | reportFlag
		}
		return p(i)
	}
}

// offer offers n records at once, and waits until they are done.
func (t *trial) offer(p pattern, n int64) error {
	t.seen.Do(func() { t.script.offered = t.script.begin(reporting(p, block, n)) + n })
	return t.seen.CatchUp(0)
}

func (t *trial) fill(had int) error {
	const step = 10_000_000 // keys for a line of progress
	for had < t.m.Keys {
		n, began := min(step, t.m.Keys-had), time.Now()
		if err := t.offer(inserts(had), int64(n)); err != nil {
			return err
		}
		had += n
		t.say("filled to %s in %.1f s", sizeText(float64(int64(had)*entrySize)), time.Since(began).Seconds())
	}
	return t.system.settle()
}

// updates measures the throughput, after a warm-up of a third of that time.
func (t *trial) updates(name string, draw func(keys int, seed int64) pattern, into *Throughput) error {
	if t.m.Duration == 0 {
		return nil
	}
	if _, err := t.flood(draw, t.m.Duration/3); err != nil {
		return err
	}
	return t.phase(name, t.m.Duration, func() (err error) {
		if *into, err = t.flood(draw, t.m.Duration); err == nil {
			t.say("%s: %s updates a second, %.0f ns of CPU each", name, report.Count(into.PerSecond), into.CPU)
		}
		return err
	})
}

// flood keeps the job busy for a time. The backlog is what it does in a quarter of a second, so that
// a fast job never waits and a slow one ends soon.
func (t *trial) flood(draw func(int, int64) pattern, length time.Duration) (Throughput, error) {
	pids, err := t.system.processes()
	if err != nil {
		return Throughput{}, err
	}
	before, err := cpuTime(pids)
	if err != nil {
		return Throughput{}, err
	}
	s, first := &t.script, int64(0)
	t.seen.Do(func() { first = s.begin(reporting(draw(t.m.Keys, s.offered), block, 0)) })
	began := time.Now()
	for more := true; more; more = t.seen.Sleep(5*time.Millisecond) == nil && time.Since(began) < length {
		t.seen.Do(func() {
			done := s.done - first
			backlog := 4*block + done*250/(1+time.Since(began).Milliseconds())
			s.offered = max(s.offered, first+(done+backlog)/block*block)
		})
	}
	if err := t.seen.CatchUp(0); err != nil {
		return Throughput{}, err
	}
	records, took := float64(s.offered-first), time.Since(began)
	after, err := cpuTime(pids)
	return Throughput{PerSecond: records / took.Seconds(), CPU: float64(after-before) / records}, err
}

func (t *trial) notePeak() error {
	pids, err := t.system.processes()
	if err != nil {
		return err
	}
	peak, err := peakMemory(pids[0])
	t.m.Peak = max(t.m.Peak, peak)
	return err
}

// check has the job read keys from all over its state, and compares its digest.
func (t *trial) check() (err error) {
	n := int64(min(t.m.Keys, 20_000))
	if err := t.offer(spread(t.m.Keys, n), n); err != nil {
		return err
	}
	if t.seen.Do(func() { err = t.script.check(t.m.Keys) }); err != nil {
		return err
	}
	if err = t.notePeak(); err == nil {
		t.say("all values read were right; peak memory %d MiB", t.m.Peak>>20)
	}
	return err
}
