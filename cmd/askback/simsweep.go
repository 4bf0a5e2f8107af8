package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// sweepFlags are the flags that sim and sim cluster share.
type sweepFlags struct {
	first, seeds          uint64
	faults, bug, scenario string
	parallel, shrink      int
	json, list            bool
}

// declare adds the flags to a command. Listed is what its --list shows.
func (f *sweepFlags) declare(c *cobra.Command, listed string) {
	fl := c.Flags()
	fl.Uint64Var(&f.first, "first", 1, "first seed")
	fl.Uint64Var(&f.seeds, "seeds", 1000, "how many seeds")
	fl.StringVar(&f.faults, "faults", "", `only these faults, separated by commas; "all", or "none" (default: each seed chooses)`)
	fl.StringVar(&f.bug, "bug", "", "plant this bug")
	fl.IntVar(&f.parallel, "parallel", 1, "how many schedules to run at once")
	fl.IntVar(&f.shrink, "shrink", 300, "how many runs to spend on making a failure smaller")
	fl.StringVar(&f.scenario, "scenario", "", "run this scenario, printed by a failure, and nothing else")
	fl.BoolVar(&f.json, "json", false, "print the report as JSON")
	fl.BoolVar(&f.list, "list", false, "list "+listed+", and run nothing")
}

// A simulator is what a sweep needs of package sim or clustersim: its scenarios S, their results R,
// and the report P of many results.
type simulator[S any, R comparable, P any] struct {
	parse  func(scenario string) (S, error)
	choose func() (func(seed uint64) S, error) // by the flags
	sweep  func(first, n uint64, parallel int, choose func(uint64) S, each func(R) bool) (P, error)
	shrink func(failed R, runs int) R

	outcome  func(R) (scenario S, invariant string) // that was violated; "": none
	failures func(P) []R
	summary  func(report P, took time.Duration) string
}

// errViolated is why the exit status is 1.
var errViolated = errors.New("a guarantee was violated")

// run runs the schedules that the flags select, and prints the report.
func (s simulator[S, R, P]) run(cmd *cobra.Command, f *sweepFlags) error {
	choose, n, err := s.scenarios(f)
	if err != nil {
		return usage(err)
	}
	ctx, began, reported, done, bad := cmd.Context(), time.Now(), time.Now(), 0, 0
	report, err := s.sweep(f.first, n, f.parallel, choose, func(r R) bool {
		done++
		if _, invariant := s.outcome(r); invariant != "" {
			bad++
		}
		if time.Since(reported) > time.Second {
			reported = time.Now()
			fmt.Fprintf(cmd.ErrOrStderr(), "%d of %d schedules, %d violations, %.0f a second\n",
				done, n, bad, float64(done)/time.Since(began).Seconds())
		}
		return ctx.Err() == nil
	})
	if err != nil { // a scenario that cannot be: of flags that do not go together
		return usage(err)
	}
	if f.json {
		err = json.NewEncoder(cmd.OutOrStdout()).Encode(report)
	} else {
		s.print(cmd, f, report, time.Since(began))
	}
	if err == nil && bad > 0 {
		err = errViolated
	}
	if err == nil {
		err = ctx.Err() // interrupted: the report is of the schedules until then
	}
	return err
}

// scenarios returns the function that makes a scenario of a seed, and how many to run.
func (s simulator[S, R, P]) scenarios(f *sweepFlags) (choose func(seed uint64) S, n uint64, err error) {
	if f.scenario != "" {
		only, err := s.parse(f.scenario)
		return func(uint64) S { return only }, 1, err
	}
	choose, err = s.choose()
	return choose, f.seeds, err
}

func (s simulator[S, R, P]) print(cmd *cobra.Command, f *sweepFlags, report P, took time.Duration) {
	out, failures := cmd.OutOrStdout(), s.failures(report)
	for _, r := range failures[:min(3, len(failures))] {
		fmt.Fprintf(out, "%v\n", r)
		if f.shrink <= 0 || f.scenario != "" {
			continue
		}
		if small := s.shrink(r, f.shrink); small != r {
			scenario, invariant := s.outcome(small)
			fmt.Fprintf(out, "A smaller scenario that violates %s too; run it with\n  %s --scenario '%v'\n\n",
				invariant, cmd.CommandPath(), scenario)
		}
	}
	fmt.Fprint(out, s.summary(report, took))
}

// checkBug returns an error unless --bug is empty or names a known one.
func checkBug[B ~string](name string, known []B) error {
	if name != "" && !slices.Contains(known, B(name)) {
		return fmt.Errorf("no bug is called %q; --list shows them", name)
	}
	return nil
}

// listFaults prints what --list shows: its head, the faults and the bugs.
func listFaults[B ~string](out io.Writer, head string, faults fmt.Stringer, bugs []B) error {
	text := fmt.Sprintf("%sFaults:\n  %s\nBugs:\n", head, strings.ReplaceAll(faults.String(), ",", " "))
	for _, bug := range bugs {
		text += "  " + string(bug) + "\n"
	}
	_, err := io.WriteString(out, text)
	return err
}
