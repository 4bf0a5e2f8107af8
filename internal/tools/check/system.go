package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/internal/testkit/suite"
)

// A testRun runs "go test" with system tests enabled, once for each package. It repeats a system
// test that only ran out of time, and fails a package that leaves a process behind.
type testRun struct {
	flags    []string // of go test
	env      []string
	packages []string // patterns whose tests all run, quick ones too; none: every system test
	out      io.Writer

	mu                      sync.Mutex // for out, and the counts
	passed, failed, skipped int
	flaky                   []string
}

// atOnce is how many packages run side by side. With more, two cores starve the clusters.
const atOnce = 2

// longest is the package that takes longest.
const longest = "internal/tests/clustertest"

// early are the packages that begin first, lest one of them run alone at the end.
var early = []string{longest, "cmd/askback", "internal/compat", "internal/tests/manual", "bench/peers", "internal/tests/life"}

// patient are the packages whose tests hardly do anything but wait. They do not count for atOnce.
var patient = []string{"internal/cluster/natscluster", "internal/cluster/nimbus", "internal/savepoint/natsstore",
	"internal/connector/bucket"}

// greedy are the tests of longest that take the whole machine, and so run last, each alone.
var greedy = []string{"TestStandbys", "TestStarved"}

func (r *testRun) run(ctx context.Context) error {
	tests, err := findTests(".")
	if err != nil {
		return err
	}
	dirs := slices.Sorted(maps.Keys(tests.system))
	if r.packages != nil {
		if dirs, err = testedDirs(ctx, r.packages); err != nil {
			return err
		}
	}
	weight := func(dir string) int {
		if n := slices.Index(early, dir); n >= 0 {
			return math.MaxInt - n
		}
		return len(tests.system[dir])
	}
	slices.SortStableFunc(dirs, func(a, b string) int { return cmp.Compare(weight(b), weight(a)) })

	errs, slots := make([]error, len(dirs)), make(chan struct{}, atOnce)
	var group sync.WaitGroup
	for n, dir := range dirs {
		slots <- struct{}{}
		group.Go(func() {
			if r.packages == nil && slices.Contains(patient, dir) {
				<-slots
			} else {
				defer func() { <-slots }()
			}
			errs[n] = r.runPackage(ctx, dir, tests.system[dir], false)
		})
	}
	group.Wait()
	if slices.Contains(dirs, longest) {
		for _, test := range greedy {
			errs = append(errs, r.runPackage(ctx, longest, []string{test}, true))
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for _, name := range r.flaky {
		fmt.Fprintf(r.out, "FLAKY: %s ran out of time, and passed the second time\n", name)
	}
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.passed, r.failed, r.skipped)
	if err := errors.Join(errs...); err != nil || r.passed > 0 {
		return err
	}
	return errors.New("no test has run")
}

// runPackage tests the package in dir, which has these system tests. Alone, it runs only those.
func (r *testRun) runPackage(ctx context.Context, dir string, system []string, alone bool) error {
	began, selected := time.Now(), system
	if r.packages != nil && !alone {
		selected = nil
	}
	o, err := r.goTest(ctx, dir, selected, suite.FirstTry)
	whyLate, flaky := o.whyLate, []string(nil)
	switch {
	case err != nil || len(o.late) == 0:
	case slices.ContainsFunc(o.late, func(test string) bool { return !slices.Contains(system, test) }):
		err = errors.New("a test of the unit suite ran out of time")
	default:
		first := o
		o, err = r.goTest(ctx, dir, first.late, "1")
		flaky = o.passed
		o.passed, o.skipped = append(first.passed, o.passed...), append(first.skipped, o.skipped...)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.passed, r.skipped = r.passed+len(o.passed), r.skipped+len(o.skipped)
	for _, test := range flaky {
		r.flaky = append(r.flaky, test+" in "+dir)
	}
	fmt.Fprint(r.out, whyLate)
	if err != nil {
		r.failed += max(1, len(o.failed)+len(o.late))
		fmt.Fprintf(r.out, "%sFAIL  %s\n", o.text, dir)
		names := strings.Join(slices.Concat([]string{dir}, o.failed, o.late), " ")
		return fmt.Errorf("%s: %w%s", names, err, opening(o.text+o.whyLate))
	}
	fmt.Fprintf(r.out, "ok    %-44s %4d tests %6.1f s, CPU %4.0f s  %s\n", dir, len(o.passed), time.Since(began).Seconds(),
		o.cpu.Seconds(), strings.Join(o.slow, ", "))
	if r.packages == nil {
		for _, reason := range o.skipped {
			fmt.Fprintf(r.out, "      NOT RUN: %s\n", reason)
		}
	}
	return nil
}

// goTest runs some tests of a package, or all. Try is the value of suite.Variable.
func (r *testRun) goTest(ctx context.Context, dir string, tests []string, try string) (outcome, error) {
	args := slices.Concat([]string{"go", "test", "-json", "-count=1", "-vet=off"}, r.flags)
	if tests != nil {
		args = append(args, "-run", "^("+strings.Join(tests, "|")+")$")
	}
	if alone := len(tests) == 1 && slices.Contains(greedy, tests[0]); dir == longest && !alone {
		args = append(args, "-skip", "^("+strings.Join(greedy, "|")+")$")
	}
	cmd := guarded(ctx, append(args, "./"+dir))
	cmd.Env = slices.Concat(os.Environ(), r.env, []string{suite.Variable + "=" + try})
	events, err := cmd.CombinedOutput()
	o := readOutcome(events)
	if ended := cmd.ProcessState; ended != nil {
		o.cpu = ended.UserTime() + ended.SystemTime()
	}
	return o, err
}

// testedDirs returns the directories of the packages that match the patterns and have tests.
func testedDirs(ctx context.Context, patterns []string) ([]string, error) {
	const format = `{{if or .TestGoFiles .XTestGoFiles}}.{{slice .ImportPath (len .Module.Path)}}{{end}}`
	cmd := command(ctx, append([]string{"go", "list", "-f", format}, patterns...))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	dirs := strings.Fields(string(out))
	for n := range dirs {
		dirs[n] = strings.TrimPrefix(dirs[n], "./")
	}
	return dirs, nil
}
