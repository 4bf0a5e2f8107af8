package bench

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/internal/base/interrupt"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/cluster/daemon"
)

// Commands returns askback bench, and the hidden commands of the processes that it starts. The
// roles are commands of their own for dev, server, nimbus and supervisor.
func Commands(roles ...*cobra.Command) []*cobra.Command {
	c := suites(new(rig.Page))
	c.AddCommand(markdownCommand())
	return []*cobra.Command{
		c, roleCommand(roles),
		hidden(jobProgram, 1, func(args []string) error { return runJob(args[0]) }),
		hidden(measureProgram, 0, func([]string) error { return workloads.Measured(os.Stdin, os.Stdout) }),
		hidden(natsProgram, 2, func(args []string) error { return workloads.ServeNATS(args[0], args[1], os.Stdin, os.Stdout) }),
	}
}

// suites returns the commands of all suites. The one that runs adds its tables to a page, and
// prints that.
func suites(page *rig.Page) *cobra.Command {
	var all []*cobra.Command
	for _, s := range []suite{
		new(compareSuite), new(strategiesSuite), new(scoresSuite), new(jobsSuite),
		new(connectorsSuite), new(lifeSuite), new(stateSuite), new(tablesSuite),
	} {
		r := &runner{page: page}
		c := s.command(r)
		c.Args, c.Flags().SortFlags = cobra.NoArgs, false
		c.RunE = func(c *cobra.Command, _ []string) error { return r.run(c, s) }
		all = append(all, c)
	}
	all[0].AddCommand(all[1:]...)
	return all[0]
}

func markdownCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "markdown [BENCHMARK...]",
		Short: "Run several benchmarks, and print their tables as Markdown",
		Long: `Markdown runs benchmarks one after another, and prints a section of Markdown for each: its command, its tables, the
machine and the commit. Each argument is what would follow "askback bench", and is split at spaces. Without arguments it
runs scores, jobs, connectors, life, state and tables with their defaults, which takes hours.

A benchmark that fails does not stop the others. The exit status is then 1, or 2 if its command line was wrong.`,
		Example: `  askback bench markdown > tables.md
  askback bench markdown "scores --repeat 3" "life --peers none"`,
		RunE: func(cmd *cobra.Command, lines []string) (err error) {
			if len(lines) == 0 {
				lines = []string{"scores", "jobs", "connectors", "life", "state", "tables"}
			}
			ctx := interrupt.Context(cmd.Context(), syscall.SIGHUP)
			for _, line := range rig.Rounds(ctx, 1, func(int) []string { return lines }) {
				page := &rig.Page{Markdown: true}
				page.Line("## `askback bench %s`", line)
				c := suites(page)
				c.SilenceUsage, c.SilenceErrors = true, true
				c.SetArgs(strings.Fields(line))
				c.SetOut(cmd.OutOrStdout())
				c.SetErr(cmd.ErrOrStderr())
				err = errors.Join(err, daemon.Execute(ctx, c))
			}
			return err
		},
	}
}

// require returns an error of the command line unless a condition holds.
func require(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return daemon.Usage(fmt.Errorf(format, args...))
}

func atLeast[N int | time.Duration](flag string, n, least N) error {
	return require(n >= least, "%s %v: want %v or more", flag, n, least)
}

// among refuses the values of a flag that are not known.
func among(flag string, values, known []string) error {
	for _, v := range values {
		if last := len(known) - 1; !slices.Contains(known, v) {
			return require(false, "%s %q: there are %s and %s", flag, v, strings.Join(known[:last], ", "), known[last])
		}
	}
	return nil
}

// unlessNone returns the values of a flag that also takes "none".
func unlessNone(values []string) []string {
	if slices.Equal(values, []string{"none"}) {
		return nil
	}
	return values
}

// checkLoad checks the flags that life and state share.
func checkLoad(keys []int, rate int, warmup time.Duration) error {
	const least, most = 1000, 1_000_000_000
	return cmp.Or(
		require(len(keys) > 0 && slices.Min(keys) >= least && slices.Max(keys) <= most, "--keys: want numbers from %d to %d", least, most),
		require(len(slices.Compact(slices.Sorted(slices.Values(keys)))) == len(keys), "--keys: want each number once"),
		require(rate >= 1000, "--rate %d: want 1000 or more, so that the input itself has no gaps", rate),
		atLeast("--warmup", warmup, 0),
	)
}
