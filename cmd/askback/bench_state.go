package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/bench"
	"github.com/askback/askback/internal/base/interrupt"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/statebench"
)

// benchStateFlags are the command line of bench state.
type benchStateFlags struct {
	statebench.Options
	json          bool
	jsonFile, svg string
}

func benchStateCommand() *cobra.Command {
	var f benchStateFlags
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

It prints the figures of each size, and whether they reach the least ("must") or the aim ("goal"). A size is skipped if
the memory or the disk of TMPDIR has no room for it. Nothing else should run meanwhile; with the defaults, allow two
hours. Ctrl-C ends it, and the table shows the sizes so far.

The exit status is 1 if a measurement failed or a value was wrong. A skipped size, or a row that falls short, does not
change it.`,
		Example: `  askback bench state --series memory,disk --keys 100000,1000000 --json-file state.json
  askback bench state --series flink-heap --keys 100000,1000000 --json-file state.json
  askback bench state --series none --json-file state.json --svg state.svg`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	f.Budget = 256 << 20
	fl := c.Flags()
	fl.SortFlags = false
	fl.StringSliceVar(&f.Series, "series", statebench.Series(), `what to measure, or "none" to show --json-file`)
	fl.IntSliceVar(&f.Keys, "keys", []int{100_000, 1_000_000, 10_000_000, 50_000_000, 100_000_000}, "the sizes of the state")
	fl.DurationSliceVar(&f.Durations, "duration", []time.Duration{10 * time.Second}, "how long to measure each kind of updates, for all sizes or for each; 0s leaves them out")
	fl.IntVar(&f.Kills, "kills", 3, "kills at each size")
	fl.IntVar(&f.Rate, "rate", 10_000, "updates a second around the kills")
	fl.DurationVar(&f.Warmup, "warmup", time.Second, "the least time under that load before each kill")
	fl.Var((*settings.Bytes)(&f.Budget), "budget", "memory for state on disk, Askback's and RocksDB's")
	fl.BoolVar(&f.json, "json", false, "print all figures as JSON instead of the table")
	fl.StringVar(&f.jsonFile, "json-file", "", "file to which each measurement is added; the table and the chart include those that it has")
	fl.StringVar(&f.svg, "svg", "", "file for the chart of recovery time over state size")
	fl.StringVar(&f.Profiles, "profiles", "", "directory for CPU and heap profiles of Askback's keyed task")
	return c
}

func (f *benchStateFlags) run(cmd *cobra.Command) error {
	if slices.Equal(f.Series, []string{"none"}) {
		f.Series = nil
	}
	if err := f.Check(); err != nil {
		return usage(err)
	}
	if f.svg != "" && filepath.Clean(f.svg) == filepath.Clean(f.jsonFile) {
		return usage(fmt.Errorf("--json-file and --svg both name %s: each needs a file of its own", f.svg))
	}
	r, err := f.earlier()
	if err != nil {
		return usage(err)
	}
	if f.Self, err = os.Executable(); err != nil {
		return fmt.Errorf("find this program, to start it for each measurement: %w", err)
	}
	if err := f.save(r); err != nil { // before minutes are spent
		return err
	}
	f.Progress = cmd.ErrOrStderr()
	ctx := interrupt.Context(cmd.Context(), syscall.SIGHUP)
	err = statebench.Run(ctx, f.Options, func(m statebench.Measurement) error {
		m.Commit = bench.Commit()
		r.Add(m)
		return f.save(r)
	})
	if ctx.Err() != nil {
		err = errors.Join(err, fmt.Errorf("interrupted: %w", errIncomplete))
	}
	if f.json {
		return errors.Join(err, r.Encode(cmd.OutOrStdout()))
	}
	return errors.Join(err, r.WriteTable(cmd.OutOrStdout()))
}

// earlier returns the results to which this run adds.
func (f *benchStateFlags) earlier() (*statebench.Results, error) {
	here := bench.Machine()
	data, err := os.ReadFile(f.jsonFile)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("--json-file: %w", err)
	case len(data) == 0 && len(f.Series) == 0:
		return nil, errors.New("--series none: want a --json-file with the results of an earlier run")
	case len(data) == 0:
		return &statebench.Results{Machine: here, Settings: f.Settings}, nil
	}
	r, err := statebench.Decode(data)
	switch {
	case err != nil || len(f.Series) == 0:
	case r.Machine.CPU != here.CPU || r.Machine.Cores != here.Cores:
		err = errors.New("it has results of another machine")
	case r.Settings != f.Settings:
		err = fmt.Errorf("it has results with --rate %d --budget %v", r.Settings.Rate, (*settings.Bytes)(&r.Settings.Budget))
	}
	if err != nil {
		return nil, fmt.Errorf("--json-file %s: %w; name another file", f.jsonFile, err)
	}
	return r, nil
}

func (f *benchStateFlags) save(r *statebench.Results) (err error) {
	if f.jsonFile != "" && len(f.Series) > 0 {
		err = save(f.jsonFile, r.Encode)
	}
	if f.svg != "" {
		err = errors.Join(err, save(f.svg, r.WriteChart))
	}
	return err
}

// benchStateChildCommand is each process that bench state starts, but for Flink.
func benchStateChildCommand() *cobra.Command {
	return &cobra.Command{
		Use: statebench.ChildCommand, Hidden: true, Args: exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error { return statebench.Child(cmd.Context(), args[0]) },
	}
}
