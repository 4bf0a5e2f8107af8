package statebench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/benchrig"
)

// Options are the flags of askback bench state, which has the defaults.
type Options struct {
	Settings
	Series    []string
	Keys      []int
	Durations []time.Duration // one for all sizes, or one for each
	Kills     int
	Warmup    time.Duration
	Profiles  string

	Self     string // the program with ChildCommand
	Progress io.Writer
}

// Check refuses options that cannot be measured.
func (o Options) Check() error {
	const leastKeys, mostKeys = 1000, 1_000_000_000
	for _, name := range o.Series {
		if !slices.Contains(Series(), name) {
			return fmt.Errorf(`--series %s: want some of %s, or "none"`, name, strings.Join(Series(), ", "))
		}
	}
	switch {
	case len(o.Keys) == 0 || slices.Min(o.Keys) < leastKeys || slices.Max(o.Keys) > mostKeys:
		return fmt.Errorf("--keys: want numbers from %d to %d", leastKeys, mostKeys)
	case !slices.Equal(o.Keys, slices.Compact(slices.Sorted(slices.Values(o.Keys)))):
		return errors.New("--keys: want ascending numbers, since one job grows through them")
	case len(o.Durations) != 1 && len(o.Durations) != len(o.Keys) || slices.Min(o.Durations) < 0:
		return errors.New("--duration: want one time of 0s or more, or one for each number of --keys")
	case o.Kills < 0:
		return fmt.Errorf("--kills %d: want 0 or more", o.Kills)
	case o.Rate < 1000:
		return fmt.Errorf("--rate %d: want 1000 or more, so that the input itself has no gaps", o.Rate)
	case o.Warmup < 0:
		return fmt.Errorf("--warmup %v: want 0s or more", o.Warmup)
	case o.Budget < 16<<20:
		return errors.New("--budget: want 16MiB or more")
	}
	return nil
}

// Run measures the series one after another, and gives each measurement to keep as it comes. A series
// that fails does not stop the others.
func Run(ctx context.Context, o Options, keep func(Measurement) error) error {
	if o.Profiles != "" {
		if err := os.MkdirAll(o.Profiles, 0o755); err != nil {
			return fmt.Errorf("--profiles: %w", err)
		}
	}
	var errs []error
	for _, name := range o.Series {
		t := &trial{Options: o, series: seriesNamed(name), keep: keep, began: time.Now()}
		t.m.Keys = o.Keys[0]
		err := t.run(ctx)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			t.say("failed: %v", err)
			errs = append(errs, fmt.Errorf("%s with %s: %w", name, benchrig.KeysText(t.m.Keys), err))
		}
	}
	return errors.Join(errs...)
}

// A trial is the life of the job of one series.
type trial struct {
	Options
	series
	keep       func(Measurement) error
	began      time.Time
	free, need room // before the job, and for its largest size

	dir      string
	script   script
	seen     *benchrig.Observer
	system   system
	measured int         // how many sizes
	m        Measurement // of the present size
}

func (t *trial) say(format string, args ...any) {
	fmt.Fprintf(t.Progress, "%-14s %12s %4.0f s  %s\n", t.name, benchrig.KeysText(t.m.Keys), time.Since(t.began).Seconds(), fmt.Sprintf(format, args...))
}

func (t *trial) job() job {
	j := job{Observer: t.seen.Address, Standby: t.standby}
	if t.onDisk {
		j.Budget = max(t.Budget, t.need.memory)
	}
	return j
}

// run measures the sizes that this machine can run, and skips the others.
func (t *trial) run(ctx context.Context) (err error) {
	if t.free, err = freeRoom(); err != nil {
		return err
	}
	sizes := slices.DeleteFunc(slices.Clone(t.Keys), func(keys int) bool { return t.free.holds(t.needs(keys)) != nil })
	if len(sizes) > 0 {
		t.need = t.needs(slices.Max(sizes))
		err = t.grow(ctx, sizes)
	}
	if err != nil && !errors.Is(err, errRoom) && !errors.Is(err, peers.ErrNoJava) && !errors.Is(err, peers.ErrNoMaven) {
		return err
	}
	for i := t.measured; i < len(t.Keys); i++ {
		if i >= len(sizes) {
			err = t.free.holds(t.needs(t.Keys[i]))
		}
		t.m = Measurement{Series: t.name, Keys: t.Keys[i], Skipped: err.Error()}
		t.say("skipped: %v", err)
		if err := t.keep(t.m); err != nil {
			return err
		}
	}
	return nil
}

// grow starts the job, and takes it through the sizes.
func (t *trial) grow(ctx context.Context, sizes []int) (err error) {
	if t.dir, err = os.MkdirTemp("", "askback-bench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(t.dir)) }()
	if err := os.Chmod(t.dir, 0o711); err != nil { // workers of another user pass through
		return err
	}
	t.script.rollsBack = t.flink
	if t.seen, err = benchrig.Observe(ctx, &t.script); err != nil {
		return err
	}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer t.seen.Close()
	watcher.Go(t.watchRoom)
	if t.system, err = t.start(t); err != nil {
		return err
	}
	defer t.system.Stop()
	had := 0
	for i, keys := range sizes {
		t.m = Measurement{Series: t.name, Keys: keys, Duration: t.Durations[i%len(t.Durations)]}
		if err := t.measure(had); err != nil {
			if cause := context.Cause(t.seen.Ctx); cause != nil {
				return cause
			}
			return err
		}
		if err := t.keep(t.m); err != nil {
			return err
		}
		t.measured, had = i+1, keys
	}
	return nil
}

// watchRoom ends a job that takes more than was estimated, before the machine runs out.
func (t *trial) watchRoom() {
	for t.seen.Sleep(100*time.Millisecond) == nil {
		if free, err := freeRoom(); err == nil && free.holds(room{}) != nil {
			t.seen.Fail(fmt.Errorf("%w: the job was stopped with %s of memory and %s of disk left", errRoom, sizeText(float64(free.memory)), sizeText(float64(free.disk))))
		}
	}
}

// inTurn takes steps until one fails.
func inTurn(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// await polls a condition, for as long as the largest state may take to load.
func await(seen *benchrig.Observer, what string, holds func() (bool, error)) error {
	const limit = 5 * time.Minute
	for began := time.Now(); time.Since(began) < limit; {
		if done, err := holds(); done || err != nil {
			return err
		}
		if err := seen.Sleep(50 * time.Millisecond); err != nil {
			return err
		}
	}
	return fmt.Errorf("waited %v for %s", limit, what)
}
