package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback"
	"github.com/askback/askback/bench"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifebench"
)

func lifeCommand() *cobra.Command {
	var o lifebench.Options
	var asJSON bool
	c := &cobra.Command{
		Use:   "life",
		Short: "Measure upgrades, rescales and lookups of a job with large state, beside Flink",
		Long: `Life starts a cluster on this machine, and a job that counts keys. It fills the job's state, and then updates random
keys at a steady rate. Under that load it upgrades the job, gives its keyed step 3 tasks instead of 2, and looks up keys.
Flink does the same changes by a stop with a savepoint and a restart, which needs Java 17 and Maven.

It prints the longest gap in the output during each change, and the time of a lookup: the median of all rounds, their
range, and whether that reaches the least ("must") or the aim ("goal"). The targets are meant for the default --keys.
Nothing else should run meanwhile. Ctrl-C ends it, and the table shows the rounds so far.

The exit status is 1 if a measurement failed or a count was wrong. A row that falls short does not change it.`,
		Example: `  askback bench life
  askback bench life --keys 100000 --rounds 1 --peers none --json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if err := o.Check(); err != nil {
				return usage(err)
			}
			if o.Self, err = os.Executable(); err != nil {
				return fmt.Errorf("find this program, to start it for each measurement: %w", err)
			}
			o.Progress = cmd.ErrOrStderr()
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			r, err := lifebench.Run(ctx, o)
			if err != nil && ctx.Err() != nil {
				err = fmt.Errorf("interrupted: %w", errIncomplete)
			}
			if r.Machine, r.Commit = bench.Machine(), bench.Commit(); asJSON {
				return errors.Join(err, json.NewEncoder(cmd.OutOrStdout()).Encode(r))
			}
			return errors.Join(err, r.WriteTable(cmd.OutOrStdout()))
		},
	}
	fl := c.Flags()
	fl.SortFlags = false
	fl.IntSliceVar(&o.Keys, "keys", []int{1_000_000, 10_000_000}, "the sizes of the state")
	fl.IntVar(&o.Rate, "rate", 20_000, "updates a second")
	fl.IntVar(&o.Rounds, "rounds", 3, "how many rounds to make")
	fl.StringVar(&o.Peers, "peers", "flink", `flink, or "none"`)
	fl.IntVar(&o.Workers, "workers", 2, "worker processes of Askback's job")
	fl.IntVar(&o.Lookups, "lookups", 2000, "how many keys to look up")
	fl.DurationVar(&o.Warmup, "warmup", 2*time.Second, "time under load before each change, and before the period without one")
	fl.BoolVar(&asJSON, "json", false, "print all figures as JSON instead of the table, with the stages of each change")
	return c
}

// lifeClusterCommand is the cluster that bench life starts.
func lifeClusterCommand() *cobra.Command {
	return &cobra.Command{
		Use: lifebench.ClusterCommand, Hidden: true, Args: exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			slots, err := strconv.Atoi(args[0])
			if err != nil {
				return err
			}
			d := devCluster{listen: "127.0.0.1:0", slots: slots, detection: cluster.MostDetection, level: "warn", out: os.Stdout, err: os.Stderr}
			return d.run(whileParentLives(cmd.Context()))
		},
	}
}

// lifeJobCommand is the topology program that bench life submits.
func lifeJobCommand() *cobra.Command {
	return &cobra.Command{
		Use: lifebench.JobCommand, Hidden: true, Args: exactly(2),
		RunE: func(_ *cobra.Command, args []string) error {
			askback.RunIfWorker(lifebench.Job(args[0], args[1] == "true"))
			return errors.New("this program is started by askback bench life")
		},
	}
}
