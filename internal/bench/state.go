package bench

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/internal/cluster/settings"
)

// A stateSuite is askback bench state. One job of each series grows through all sizes. It keeps a
// digest of all values that it has read, and reports it where the input asks for that. The observer
// computes the same digest afterwards, when nothing is being measured.
type stateSuite struct {
	State
	stateSettings
	Series                  []string
	Keys                    []int
	Durations               []time.Duration // one for all sizes, or one for each
	Kills                   int
	Warmup                  time.Duration
	Profiles, jsonFile, svg string
}

func (f *stateSuite) command(r *runner) *cobra.Command {
	f.Budget = 256 << 20
	c := &cobra.Command{
		Use:   "state",
		Short: "Measure recovery time, throughput and memory over the size of state, beside Flink",
		Long: `State runs a job that keeps 100 bytes for each key, and grows it through the sizes of --keys. At each size it updates
random keys at full speed, kills the job under a steady load, and checks the values that the job has read. It needs Linux.

Series:
  memory, disk                   a local run; its keyed task is killed
  disk-cached                    a local run whose budget holds all state; no kills
  memory-worker, disk-worker     a cluster on this machine; the worker gets SIGKILL
  memory-standby, disk-standby   the same with standbys
  flink-heap, flink-rocksdb      the keyed task fails; needs Java 17 and Maven

It prints the figures of each size. A size is skipped if the memory or the disk of TMPDIR has no room for it. Nothing
else should run meanwhile; with the defaults, allow two hours. Ctrl-C ends it, and the table shows the sizes so far.

The exit status is 1 if a measurement failed or a value was wrong. A skipped size does not change it.`,
		Example: `  askback bench state --series memory,disk --keys 100000,1000000 --json-file state.json
  askback bench state --series flink-heap --keys 100000,1000000 --json-file state.json
  askback bench state --series none --json-file state.json --svg state.svg`,
	}
	fl := c.Flags()
	fl.StringSliceVar(&f.Series, "series", seriesNames(), `what to measure, or "none" to show --json-file`)
	fl.IntSliceVar(&f.Keys, "keys", []int{100_000, 1_000_000, 10_000_000, 50_000_000, 100_000_000}, "the sizes of the state")
	fl.DurationSliceVar(&f.Durations, "duration", []time.Duration{10 * time.Second}, "how long to measure each kind of updates, for all sizes or for each; 0s leaves them out")
	fl.IntVar(&f.Kills, "kills", 3, "kills at each size")
	fl.IntVar(&f.Rate, "rate", 10_000, "updates a second around the kills")
	fl.DurationVar(&f.Warmup, "warmup", time.Second, "the least time under that load before each kill")
	fl.Var((*settings.Bytes)(&f.Budget), "budget", "memory for state on disk, Askback's and RocksDB's")
	fl.BoolVar(&r.json, "json", false, "print all figures as JSON instead of the table")
	fl.StringVar(&f.jsonFile, "json-file", "", "file to which each measurement is added; the table and the chart include those that it has")
	fl.StringVar(&f.svg, "svg", "", "file for the chart of recovery time over state size")
	fl.StringVar(&f.Profiles, "profiles", "", "directory for CPU and heap profiles of Askback's keyed task")
	return c
}

func (f *stateSuite) prepare(r *runner) error {
	f.Series, f.Machine, f.Settings = unlessNone(f.Series), workloads.Machine(), f.stateSettings
	data, err := earlier(f.jsonFile)
	if len(data) > 0 {
		err = f.resume(data)
	}
	if err := cmp.Or(
		among("--series", f.Series, seriesNames()), checkLoad(f.Keys, f.Rate, f.Warmup), atLeast("--kills", f.Kills, 0),
		require(slices.IsSorted(f.Keys), "--keys: want ascending numbers, since one job grows through them"),
		require((len(f.Durations) == 1 || len(f.Durations) == len(f.Keys)) && slices.Min(f.Durations) >= 0,
			"--duration: want one time of 0s or more, or one for each number of --keys"),
		require(f.Budget >= 16<<20, "--budget: want 16MiB or more"),
		require(err == nil, "--json-file %s: %v; name another file", f.jsonFile, err),
		require(len(data) > 0 || len(f.Series) > 0, "--series none: want a --json-file with the results of an earlier run"),
	); err != nil {
		return err
	}
	results := output{"--json-file", f.jsonFile, f.encode}
	if len(f.Series) == 0 {
		results.write = nil
	}
	return r.saveTo(results, output{"--svg", f.svg, f.writeChart})
}

// resume takes over what encode has written, if it fits the measurements to come.
func (f *stateSuite) resume(data []byte) error {
	var old State
	if json.Unmarshal(data, &old) != nil || old.Settings.Budget == 0 {
		return errors.New("it has no results of askback bench state")
	}
	for _, m := range old.Measurements {
		if !slices.Contains(seriesNames(), m.Series) || m.Keys < 1 || len(m.Recoveries) > 0 && m.recovery().Low <= 0 {
			return fmt.Errorf("its measurement of series %q with %d keys is invalid", m.Series, m.Keys)
		}
		f.add(m)
	}
	switch f.Machine, f.Settings = old.Machine, old.Settings; {
	case len(f.Series) == 0:
		return nil
	case old.Settings != f.stateSettings:
		return fmt.Errorf("it has results with --rate %d --budget %v", old.Settings.Rate, (*settings.Bytes)(&old.Settings.Budget))
	}
	return sameMachine(old.Machine, workloads.Machine())
}

func (f *stateSuite) measure(r *runner) error {
	if f.Profiles != "" {
		if err := os.MkdirAll(f.Profiles, 0o755); err != nil {
			return fmt.Errorf("--profiles: %w", err)
		}
	}
	return r.rounds(1, func(int) (all []measurement) {
		for _, name := range f.Series {
			t := &stateTrial{stateSuite: f, series: allSeries[slices.Index(seriesNames(), name)]}
			all = append(all, measurement{name: name, script: t.grow, ended: t.skipRest})
		}
		return all
	})
}
