package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/bench"
	"github.com/askback/askback/internal/connectbench"
)

func connectorsCommand() *cobra.Command {
	var o connectbench.Options
	var asJSON bool
	c := &cobra.Command{
		Use:   "connectors",
		Short: "Measure files and Kafka, beside a plain loop, Flink and Kafka Streams",
		Long: `Connectors sums JSON orders by shop and minute, exactly once, and checks the results against a sequential loop.
It prints the median of all rounds, their range, and whether that reaches the least ("must") or the aim ("goal").

  file      from one file to a file, divided by a plain loop with encoding/json on one core
  kafka     from a filled topic to a topic, divided by Flink and by Kafka Streams
  latency   from when a record was due to a read_committed consumer, through two topics
  idle      processor time of a job without input: Kafka, followed files, JetStream
  memory    peak resident memory with a backlog in many partitions, and in many followed files

It starts a Kafka on loopback, which needs Java 17 and Maven. The defaults take about eight minutes, and 6 GB in the
temporary directory. Nothing else should run meanwhile. Ctrl-C ends it, and the table shows the rounds so far.

The exit status is 1 if a measurement failed. A row that falls short does not change it.`,
		Example: `  askback bench connectors
  askback bench connectors --only file,latency --repeat 5
  askback bench connectors --only kafka --peers none --profiles .`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.Check(); err != nil {
				return usage(err)
			}
			self, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find this program, to start it for each measurement: %w", err)
			}
			o.Child, o.Progress = []string{self, "bench-job"}, cmd.ErrOrStderr()
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			r, err := connectbench.Run(ctx, o)
			if r == nil {
				return err
			}
			if r.Machine, r.Commit = bench.Machine(), bench.Commit(); asJSON {
				err = errors.Join(err, json.NewEncoder(cmd.OutOrStdout()).Encode(r))
			} else {
				err = errors.Join(err, r.WriteTable(cmd.OutOrStdout()))
			}
			if ctx.Err() != nil {
				err = errors.Join(err, fmt.Errorf("interrupted: %w", errIncomplete))
			} else if len(r.Errors) > 0 {
				err = errors.Join(err, errIncomplete)
			}
			return err
		},
	}
	fl := c.Flags()
	fl.SortFlags = false
	fl.StringSliceVar(&o.Only, "only", nil, "the groups to measure: "+strings.Join(connectbench.Groups, ", ")+" (default: all)")
	fl.StringSliceVar(&o.Peers, "peers", connectbench.Peers, `the peers of group kafka, or "none"`)
	fl.IntVar(&o.Repeat, "repeat", 3, "how many rounds to make")
	fl.DurationVar(&o.Duration, "duration", 30*time.Second, "the longest run of group kafka; latency takes a half of it, and idle a sixth")
	fl.IntVar(&o.Lines, "lines", 3_000_000, "orders of the groups file and memory")
	fl.IntVar(&o.Records, "records", 20_000_000, "orders of group kafka")
	fl.IntVar(&o.Partitions, "partitions", 4, "partitions of a topic, and files of group idle")
	fl.IntVar(&o.Parallel, "parallel", 2, "tasks of each operator, in all groups but file")
	fl.IntVar(&o.Rate, "rate", 10_000, "records a second of group latency")
	fl.IntVar(&o.Wide, "wide", 1000, "partitions and files of group memory")
	fl.StringVar(&o.Profiles, "profiles", "", "directory for a CPU profile of each of Askback's jobs; profiling changes the figures")
	fl.BoolVar(&asJSON, "json", false, "print all figures as JSON instead of the table")
	return c
}

// jobCommand is for the processes that bench connectors starts.
func jobCommand() *cobra.Command {
	return &cobra.Command{
		Use: "bench-job", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error { return connectbench.Child(args[0], os.Stdin, os.Stdout) },
	}
}
