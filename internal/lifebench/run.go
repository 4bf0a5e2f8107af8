package lifebench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/benchrig"
	"github.com/askback/askback/internal/report"
)

// Options are the settings of a run. Each is a flag of askback bench life, which has the defaults.
type Options struct {
	Keys    []int         `json:"keys"`
	Rate    int           `json:"rate"`
	Rounds  int           `json:"rounds"`
	Peers   string        `json:"peers"`
	Workers int           `json:"workers"`
	Lookups int           `json:"lookups"`
	Warmup  time.Duration `json:"warmup_ns"`

	Self     string    `json:"-"` // the program with ClusterCommand and JobCommand
	Progress io.Writer `json:"-"`
}

const leastKeys, mostKeys = 1000, 1_000_000_000

// Check refuses options that cannot be measured.
func (o Options) Check() error {
	switch {
	case len(o.Keys) == 0 || slices.Min(o.Keys) < leastKeys || slices.Max(o.Keys) > mostKeys:
		return fmt.Errorf("--keys: want numbers from %d to %d", leastKeys, mostKeys)
	case len(slices.Compact(slices.Sorted(slices.Values(o.Keys)))) < len(o.Keys):
		return errors.New("--keys: want each number once; --rounds repeats a measurement")
	case o.Rate < 1000:
		return fmt.Errorf("--rate %d: want 1000 or more, so that the input itself has no gaps", o.Rate)
	case min(o.Rounds, o.Workers, o.Lookups) < 1:
		return errors.New("--rounds, --workers and --lookups: want 1 or more")
	case o.Peers != peers.Flink && o.Peers != "none":
		return fmt.Errorf(`--peers %s: want flink or "none"`, o.Peers)
	case o.Warmup < 0:
		return fmt.Errorf("--warmup %v: want 0s or more", o.Warmup)
	}
	return nil
}

// Results are the figures of a run.
type Results struct {
	Machine      report.Machine `json:"machine"`
	Commit       string         `json:"commit,omitempty"`
	Options      Options        `json:"options"`
	Measurements []Measurement  `json:"measurements"`
	Rows         []benchrig.Row `json:"rows"`
}

// A Measurement is the life of one job, whose results were right.
type Measurement struct {
	System    string  `json:"system"`
	Keys      int     `json:"keys"`
	Round     int     `json:"round"`
	Upgrade   Change  `json:"upgrade"`
	Rescale   Change  `json:"rescale"`
	LookupP50 float64 `json:"lookup_p50_ms,omitempty"`
	LookupP99 float64 `json:"lookup_p99_ms,omitempty"`
}

// A Change is an upgrade or a rescale. Its times count from the start of the command.
type Change struct {
	Took     float64 `json:"took_ms"`
	Gap      float64 `json:"gap_ms"` // the longest in the output
	GapAt    float64 `json:"gap_at_ms"`
	QuietGap float64 `json:"quiet_gap_ms"`       // the longest in a period as long as Took, without a change
	Pause    float64 `json:"pause_ms,omitempty"` // as nimbus reports it
	Stages   []Stage `json:"stages,omitempty"`

	began time.Time
	took  time.Duration
}

// A Stage is a part of a change, from when the client has learned of it. Short ones may be missed.
type Stage struct {
	Doing string  `json:"doing"`
	At    float64 `json:"at_ms"`
}

func (c *Change) stage(doing string) {
	c.Stages = append(c.Stages, Stage{doing, ms(time.Since(c.began))})
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// A system runs the job. A change returns when the system has no more to do for it.
type system interface {
	begin(keys int) error
	upgrade(*Change) error
	rescale(*Change) error
	Stop()
}

const ours = "askback"

var starts = map[string]func(o Options, seen *observer, dir string) (system, error){ours: startAskback, peers.Flink: startFlink}

// Run makes the measurements in rounds. After an error it returns the figures so far, too.
func Run(ctx context.Context, o Options) (*Results, error) {
	r, systems := &Results{Options: o}, []string{ours}
	defer func() { r.Rows = r.rows() }()
	if o.Peers == peers.Flink {
		systems = append(systems, peers.Flink)
		if err := peers.Build(ctx, peers.Flink, ""); err != nil {
			return r, fmt.Errorf("%w; --peers none leaves Flink out", err)
		}
	}
	for round := 1; round <= o.Rounds; round++ {
		for _, keys := range o.Keys {
			for _, name := range systems {
				m := Measurement{System: name, Keys: keys, Round: round}
				if err := m.take(ctx, o); err != nil {
					return r, fmt.Errorf("%s with %d keys: %w", name, keys, err)
				}
				r.Measurements = append(r.Measurements, m)
			}
		}
	}
	return r, nil
}

// measureTimeout bounds one measurement.
const measureTimeout = 30 * time.Minute

func (m *Measurement) take(ctx context.Context, o Options) (err error) {
	dir, err := os.MkdirTemp("", "askback-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	ctx, cancel := context.WithTimeoutCause(ctx, measureTimeout, fmt.Errorf("it has not ended within %v", measureTimeout))
	defer cancel()
	seen, err := observe(ctx, m.Keys)
	if err != nil {
		return err
	}
	defer seen.Close()
	s, err := starts[m.System](o, seen, dir)
	if err != nil {
		return err
	}
	defer s.Stop()
	if err := m.live(o, seen, s); err != nil {
		return cmp.Or(context.Cause(seen.Ctx), err)
	}
	return nil
}

// live takes a job through its life.
func (m *Measurement) live(o Options, seen *observer, s system) error {
	began := time.Now()
	say := func(format string, args ...any) {
		fmt.Fprintf(o.Progress, "%-7s %9d keys  %d  %4.0f s  %s\n", m.System, m.Keys, m.Round, time.Since(began).Seconds(), fmt.Sprintf(format, args...))
	}
	if err := s.begin(m.Keys); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	if err := seen.fill(m.Keys); err != nil {
		return fmt.Errorf("fill the state: %w", err)
	}
	say("filled")
	stop := seen.pace(o.Rate)
	defer stop()
	if err := m.Upgrade.take(seen, o.Warmup, s.upgrade); err != nil {
		return fmt.Errorf("upgrade: %w", err)
	}
	say("upgrade: a gap of %.0f ms, in %.0f ms", m.Upgrade.Gap, m.Upgrade.Took)
	if err := m.Rescale.take(seen, o.Warmup, s.rescale); err != nil {
		return fmt.Errorf("rescale: %w", err)
	}
	say("rescale: a gap of %.0f ms, in %.0f ms", m.Rescale.Gap, m.Rescale.Took)
	if err := m.rest(seen, o.Warmup); err != nil {
		return err
	}
	say("no change: a gap of %.0f ms", max(m.Upgrade.QuietGap, m.Rescale.QuietGap))
	if a, can := s.(*askback); can {
		if err := a.lookUp(m); err != nil {
			return fmt.Errorf("look up a key: %w", err)
		}
		say("lookups: p50 %.2f ms, p99 %.2f ms", m.LookupP50, m.LookupP99)
	}
	stop()
	if err := seen.sweep(upgradedVersion); err != nil {
		return err
	}
	say("all counts are right")
	return nil
}

// steady lets the job run under load, and waits until it has caught up.
func steady(seen *observer, d time.Duration) error {
	if err := seen.Sleep(d); err != nil {
		return err
	}
	return seen.CatchUp(1)
}

func (c *Change) take(seen *observer, warmup time.Duration, change func(*Change) error) error {
	if err := steady(seen, warmup); err != nil {
		return err
	}
	c.began = time.Now()
	if err := change(c); err != nil {
		return err
	}
	if err := seen.CatchUp(1); err != nil {
		return err
	}
	c.took = time.Since(c.began)
	if err := seen.CatchUp(1); err != nil { // ends the last gap
		return err
	}
	gap, at := seen.gap(c.began, c.began.Add(c.took))
	c.Took, c.Gap, c.GapAt = ms(c.took), ms(gap), ms(at.Sub(c.began))
	return nil
}

// rest measures the gaps without a change.
func (m *Measurement) rest(seen *observer, warmup time.Duration) error {
	if err := steady(seen, warmup); err != nil {
		return err
	}
	began := time.Now()
	if err := steady(seen, max(m.Upgrade.took, m.Rescale.took)); err != nil {
		return err
	}
	for _, c := range []*Change{&m.Upgrade, &m.Rescale} {
		gap, _ := seen.gap(began, began.Add(c.took))
		c.QuietGap = ms(gap)
	}
	return nil
}
