// Check runs everything that a change must pass, and reports all failures at the end:
//
//	go run ./internal/tools/check                     all of it, as CI does
//	go run ./internal/tools/check -quick              format, vet, lint, and a sample of the unit suite
//	go run ./internal/tools/check -only test          the unit and system suites (see package suite)
//	go run ./internal/tools/check ./cli ./format/...  the same for some packages
//	go run ./internal/tools/check -only race ./spout
//	go run ./internal/tools/check -skip race,vuln
//	go run ./internal/tools/check -nightly            all tests at full length, and the searches: hours
//	go run ./internal/tools/check -all                a step that cannot run here is a failure
//
// It prints the wall time and CPU time of each step and package, and names slow tests. The lists in schedule.go
// decide which tests wait for the night.
//
// The step vuln reads the database of known vulnerabilities at https://vuln.go.dev, or where the environment variable
// GOVULNDB says: a mirror, or a copy, file:///path.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// options are what the command line selects.
type options struct {
	quick, night bool
	only, skip   string   // names of steps, separated by commas
	packages     []string // patterns, relative to the module's root
}

func main() {
	var o options
	all := flag.Bool("all", false, "fail if a step cannot run here")
	flag.BoolVar(&o.quick, "quick", false, "leave out system tests and the race detector, and run a sample of the seeds")
	flag.BoolVar(&o.night, "nightly", false, "run only the steps that take hours")
	flag.StringVar(&o.skip, "skip", "", "names of steps to leave out, separated by commas")
	flag.StringVar(&o.only, "only", "", "names of the only steps to run, separated by commas")
	flag.Parse()
	o.packages = flag.Args()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	list, err := choose(o)
	if err == nil {
		err = toRoot(ctx)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "check:", err)
		os.Exit(2)
	}
	if !check(ctx, os.Stdout, list, *all) {
		os.Exit(1)
	}
}

// choose returns the steps that the options select.
func choose(o options) ([]step, error) {
	all := steps(o.quick)
	if o.night {
		all = nights()
	}
	split := func(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }
	only, skip := split(o.only), split(o.skip)
	for _, name := range slices.Concat(only, skip) {
		if !slices.Contains(names(all), name) {
			return nil, fmt.Errorf("there is no step %q: the steps are %s", name, strings.Join(names(all), ", "))
		}
	}
	if len(o.packages) > 0 {
		all = slices.DeleteFunc(all, func(s step) bool { return s.tests == nil })
		if len(only) == 0 {
			all = all[:1]
		}
	}
	all = slices.DeleteFunc(all, func(s step) bool {
		return slices.Contains(skip, s.name) || o.quick && s.slow || len(only) > 0 && !slices.Contains(only, s.name)
	})
	if len(all) == 0 {
		return nil, errors.New("these flags leave no step to run")
	}
	for _, s := range all {
		if len(o.packages) > 0 {
			s.tests.packages = o.packages
		}
		if s.name == "test" {
			s.tests.afterQuickSuite = slices.Contains(names(all), "readme")
		}
	}
	return all, nil
}

func names(all []step) (list []string) {
	for _, s := range all {
		list = append(list, s.name)
	}
	return list
}

// check runs all steps, lists the failures, and reports whether there were none. CI reads its lines that begin with
// "===", and adds up its last lines.
func check(ctx context.Context, out io.Writer, all []step, needAll bool) bool {
	var total tally
	var failures []error
	for _, s := range all {
		if s.needs != nil {
			if why := s.needs(ctx); why != "" {
				fmt.Fprintf(out, "=== %-12s NOT RUN: %s\n", s.name, why)
				if needAll {
					total.failed++
					failures = append(failures, fmt.Errorf("%s: %s", s.name, why))
				}
				continue
			}
		}
		fmt.Fprintf(out, "--- %-12s %s\n", s.name, strings.Join(s.args, " "))
		began, cpuBefore := time.Now(), cpuTime()
		counts, err := s.run(ctx)
		total.passed += counts.passed
		total.failed += counts.failed
		verdict := "passed"
		if err != nil {
			verdict = "FAILED"
			failures = append(failures, fmt.Errorf("%s: %w", s.name, err))
		}
		fmt.Fprintf(out, "=== %-12s %s in %4.0f s, CPU %4.0f s\n",
			s.name, verdict, time.Since(began).Seconds(), (cpuTime() - cpuBefore).Seconds())
		if ctx.Err() != nil {
			break
		}
	}
	if len(failures) > 0 {
		fmt.Fprintf(out, "--- failures\n%v\n", errors.Join(failures...))
	}
	fmt.Fprintf(out, "%d passed, %d failed\n", total.passed, total.failed)
	return len(failures) == 0 && ctx.Err() == nil
}

// command returns a command that is interrupted, not killed, when ctx ends.
func command(ctx context.Context, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 30 * time.Second
	return cmd
}

// toRoot changes to the directory of go.mod, so that the check may be run from anywhere below it.
func toRoot(ctx context.Context) error {
	out, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return fmt.Errorf("find the module: %w", err)
	}
	mod := strings.TrimSpace(string(out))
	if mod == "" || mod == os.DevNull {
		return errors.New("not within the module; change to its directory first")
	}
	return os.Chdir(filepath.Dir(mod))
}
