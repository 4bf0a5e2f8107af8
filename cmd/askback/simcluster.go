package main

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/sim/clustersim"
)

// simClusterFlags are the command line of sim cluster.
type simClusterFlags struct{ sweepFlags }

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
		RunE: f.run,
	}
	f.declare(c, "faults and bugs")
	return c
}

func (f *simClusterFlags) run(cmd *cobra.Command, _ []string) error {
	if f.list {
		return listFaults(cmd.OutOrStdout(), "", clustersim.AllFaults, clustersim.Bugs)
	}
	return simulator[clustersim.Scenario, *clustersim.Result, *clustersim.Report]{
		parse: clustersim.ParseScenario, choose: f.choose, sweep: clustersim.Sweep, shrink: clustersim.Shrink,
		outcome:  func(r *clustersim.Result) (clustersim.Scenario, string) { return r.Scenario, r.Invariant },
		failures: func(r *clustersim.Report) []*clustersim.Result { return r.Failures },
		summary:  func(r *clustersim.Report, _ time.Duration) string { return r.String() },
	}.run(cmd, &f.sweepFlags)
}

// choose returns the function that makes a scenario of a seed.
func (f *simClusterFlags) choose() (func(seed uint64) clustersim.Scenario, error) {
	faults, err := clustersim.ParseFaults(f.faults)
	if err != nil {
		return nil, err
	}
	if err := checkBug(f.bug, clustersim.Bugs); err != nil {
		return nil, err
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
