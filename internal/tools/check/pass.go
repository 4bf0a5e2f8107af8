package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/internal/testkit/suite"
)

// A pass links each package once, and runs its unit and system tests together. It runs to its end whatever fails.
// It repeats a system test that only ran out of time, and fails a package that leaves a process behind.
type pass struct {
	packages []string // patterns
	flags    []string // of go test
	env      []string
	skip     []string // tests, in any package
	out      io.Writer

	daily           bool // the lists sampled and atNight apply, and all other tests run at full length
	unitOnly        bool // no system test runs
	afterQuickSuite bool // what the README's command has run is left out

	mu sync.Mutex // for out, and all below
	tally
	flaky []string
	errs  []error
}

// A tally counts tests, and steps that have no tests of their own.
type tally struct{ passed, failed int }

// systemLanes is how many packages with system tests begin side by side. With more, two cores starve the clusters.
const systemLanes = 2

func (p *pass) run(ctx context.Context) error {
	queues, err := p.plan(ctx)
	if err != nil {
		return err
	}
	system, patient, unit := queue(queues.system), queue(queues.patient), queue(queues.unit)
	var lanes sync.WaitGroup
	for range systemLanes {
		lanes.Go(func() { p.drain(ctx, system, patient, unit) })
	}
	lanes.Go(func() { p.drain(ctx, patient) })
	// This lane uses the time in which system tests wait. When it has run all unit tests, the clusters have ended too.
	lanes.Go(func() { p.drain(ctx, unit, system) })
	lanes.Wait()
	p.drain(ctx, queue(queues.greedy))
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for _, name := range p.flaky {
		fmt.Fprintf(p.out, "FLAKY: %s ran out of time, and passed the second time\n", name)
	}
	if p.tally == (tally{}) {
		return errors.New("no test has run")
	}
	return errors.Join(p.errs...)
}

func (p *pass) plan(ctx context.Context) (plan, error) {
	tests, err := findTests(".")
	if err != nil {
		return plan{}, err
	}
	dirs, err := testedDirs(ctx, p.packages)
	if err != nil {
		return plan{}, err
	}
	var inQuickSuite []string
	if p.afterQuickSuite {
		inQuickSuite, err = testedDirs(ctx, quickPackages())
	}
	return p.newPlan(tests, dirs, inQuickSuite), err
}

func queue(jobs []job) <-chan job {
	q := make(chan job, len(jobs))
	for _, j := range jobs {
		q <- j
	}
	close(q)
	return q
}

// drain runs jobs until the queues are empty, one queue after the other.
func (p *pass) drain(ctx context.Context, queues ...<-chan job) {
	for _, q := range queues {
		for j := range q {
			p.runJob(ctx, j)
		}
	}
}

func (p *pass) runJob(ctx context.Context, j job) {
	began := time.Now()
	o, err := p.goTest(ctx, j, suite.FirstTry)
	var flaky []string
	switch {
	case err != nil || len(o.late) == 0:
	case slices.ContainsFunc(o.late, func(test string) bool { return !slices.Contains(j.system, test) }):
		err = errors.New("a test of the unit suite ran out of time")
	default:
		var second outcome
		j.run = o.late
		second, err = p.goTest(ctx, j, "1")
		flaky = second.passed
		o = o.then(second)
	}
	if ctx.Err() == nil {
		p.report(j, o, flaky, time.Since(began), err)
	}
}

// report counts and prints the outcome of a job.
func (p *pass) report(j job, o outcome, flaky []string, took time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.passed += len(o.passed)
	for _, test := range flaky {
		p.flaky = append(p.flaky, test+" in "+j.dir)
	}
	fmt.Fprint(p.out, o.whyLate)
	verdict := "ok"
	if err != nil {
		verdict = "FAIL"
		p.failed += max(1, len(o.failed)+len(o.late))
		names := strings.Join(slices.Concat([]string{j.dir}, o.failed, o.late), " ")
		p.errs = append(p.errs, fmt.Errorf("%s: %w%s", names, err, opening(o.text+o.whyLate)))
		fmt.Fprint(p.out, o.text)
	}
	fmt.Fprintf(p.out, "%-5s %-40s %4d tests %6.1f s, CPU %4.0f s, build %3.0f s  %s\n", verdict, j.dir, len(o.passed),
		took.Seconds(), o.cpu.Seconds(), (took - o.running).Seconds(), strings.Join(o.slow, ", "))
	for _, test := range j.system {
		if reason, skipped := o.skipped[test]; skipped {
			fmt.Fprintf(p.out, "      NOT RUN: %s: %s\n", test, reason)
		}
	}
}

// goTest runs a job once. Try is the value of suite.Variable.
func (p *pass) goTest(ctx context.Context, j job, try string) (outcome, error) {
	args := slices.Concat([]string{"go", "test", "-json", "-count=1", "-vet=off"}, p.flags)
	if j.run != nil {
		args = append(args, "-run", pattern(j.run))
	}
	if len(j.skip) > 0 {
		args = append(args, "-skip", pattern(j.skip))
	}
	args = append(args, "./"+j.dir)
	if j.system == nil {
		args = yielding(args)
		try = ""
	}
	cmd := guarded(ctx, args)
	cmd.Env = slices.Concat(os.Environ(), p.env, j.env, []string{suite.Variable + "=" + try})
	events, err := cmd.CombinedOutput()
	o := readOutcome(events)
	if ended := cmd.ProcessState; ended != nil {
		o.cpu = ended.UserTime() + ended.SystemTime()
	}
	return o, err
}
