package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/sim/clustersim"
)

// simClusterFlags are the command line of sim cluster.
type simClusterFlags struct {
	first, seeds uint64
	faults       string
	bug          string
	parallel     int
	shrink       int
	scenario     string
	json         bool
	list         bool
}

func simClusterCommand() *cobra.Command {
	var f simClusterFlags
	c := &cobra.Command{
		Use:   "cluster",
		Short: "Look for schedules of faults that break a guarantee of the control plane",
		Long: `Sim cluster runs the control plane of a cluster in simulated time: nimbuses with their lease, supervisors, workers and
users, with the decisions of production, on a simulated network, bucket and task logs. Each seed stands for one scenario:
users submit, kill and change topologies, while processes and hosts die, are stopped or cut off, the bucket is slow, away,
full or loses answers, replicas lag behind, clocks jump, and the power fails. When the faults have ended, all must be as
users were promised: each topology has one final state, those that are active run with each task once, no worker, file or
log is left over.

A violation is printed with the last events before it, and as the smallest scenario that shows it too. The exit status is 1
if there was one.`,
		Example: `  askback sim cluster                         a thousand schedules
  askback sim cluster --first 5000 --seeds 100000 --parallel 2
  askback sim cluster --faults host_crash,loss
  askback sim cluster --bug renew_after_end   see it caught
  askback sim cluster --scenario '{"seed":4711,…}'    a scenario that was printed
  askback sim cluster --list                  faults and bugs`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.run(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	fl := c.Flags()
	fl.Uint64Var(&f.first, "first", 1, "first seed")
	fl.Uint64Var(&f.seeds, "seeds", 1000, "how many seeds")
	fl.StringVar(&f.faults, "faults", "", `only these faults, separated by commas; "all", or "none" (default: each seed chooses)`)
	fl.StringVar(&f.bug, "bug", "", "plant this bug")
	fl.IntVar(&f.parallel, "parallel", 1, "how many schedules to run at once")
	fl.IntVar(&f.shrink, "shrink", 300, "how many runs to spend on making a failure smaller")
	fl.StringVar(&f.scenario, "scenario", "", "run this scenario, printed by a failure, and nothing else")
	fl.BoolVar(&f.json, "json", false, "print the report as JSON")
	fl.BoolVar(&f.list, "list", false, "list faults and bugs, and run nothing")
	return c
}

func (f *simClusterFlags) run(ctx context.Context, out, progress io.Writer) error {
	if f.list {
		return listCluster(out)
	}
	choose, err := f.choose()
	if err != nil {
		return usage(err)
	}
	if f.scenario != "" {
		f.seeds = 1
	}
	began, reported, done, bad := time.Now(), time.Now(), 0, 0
	report, err := clustersim.Sweep(f.first, f.seeds, f.parallel, choose, func(r *clustersim.Result) bool {
		if done++; r.Violation != "" {
			bad++
		}
		if time.Since(reported) > time.Second {
			reported = time.Now()
			fmt.Fprintf(progress, "%d of %d schedules, %d violations, %.0f a second\n", done, f.seeds, bad, float64(done)/time.Since(began).Seconds())
		}
		return ctx.Err() == nil
	})
	if err != nil {
		return err
	}
	if f.json {
		err = json.NewEncoder(out).Encode(report)
	} else {
		f.print(out, report)
	}
	if err == nil && report.Violations > 0 {
		err = errViolated
	}
	if err == nil {
		err = ctx.Err() // interrupted: the report is of the schedules until then
	}
	return err
}

// choose returns the function that makes a scenario of a seed.
func (f *simClusterFlags) choose() (func(seed uint64) clustersim.Scenario, error) {
	if f.scenario != "" {
		s, err := clustersim.ParseScenario(f.scenario)
		return func(uint64) clustersim.Scenario { return s }, err
	}
	faults, err := clustersim.ParseFaults(f.faults)
	if err != nil {
		return nil, err
	}
	if f.bug != "" && !slices.Contains(clustersim.Bugs, clustersim.Bug(f.bug)) {
		return nil, fmt.Errorf("no bug is called %q; --list shows them", f.bug)
	}
	return func(seed uint64) clustersim.Scenario {
		s := clustersim.ScenarioOf(seed)
		if f.faults != "" {
			s.Faults = faults
		}
		s.Bug = clustersim.Bug(f.bug)
		return s
	}, nil
}

func (f *simClusterFlags) print(out io.Writer, report *clustersim.Report) {
	for _, r := range report.Failures[:min(3, len(report.Failures))] {
		fmt.Fprintf(out, "%v\n", r)
		if f.shrink > 0 && f.scenario == "" {
			if small := clustersim.Shrink(r, f.shrink); small != r {
				fmt.Fprintf(out, "A smaller scenario that violates %s too; run it with\n  askback sim cluster --scenario '%v'\n\n", small.Invariant, small.Scenario)
			}
		}
	}
	fmt.Fprint(out, report)
}

func listCluster(out io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "Faults:\n  %s\nBugs:\n", strings.ReplaceAll(clustersim.AllFaults.String(), ",", " "))
	for _, bug := range clustersim.Bugs {
		fmt.Fprintf(&b, "  %s\n", bug)
	}
	_, err := io.WriteString(out, b.String())
	return err
}
