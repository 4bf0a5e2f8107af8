// Check runs everything that a change must pass, step by step, and stops at the first that fails:
//
//	go run ./internal/tools/check               all of it
//	go run ./internal/tools/check -quick        format, vet, lint, and a sample of the unit suite
//	go run ./internal/tools/check -only system  the system suite (see package suite)
//	go run ./internal/tools/check -skip race,fuzz
//	go run ./internal/tools/check -nightly      both suites at full length and with the race detector, 50,000 schedules of each simulator: hours
//	go run ./internal/tools/check -all          a step that cannot run here is a failure
//
// At night the step newest tests with the newest versions of the libraries on which a guarantee rests.
//
// The step vuln reads the database of known vulnerabilities at https://vuln.go.dev, or where the environment variable GOVULNDB
// says: a mirror, or a copy, file:///path. A step that cannot run is named in the last line.
//
// CI runs the same. Seeds of fuzz tests and goldens are part of go test; so are the import floors and the table of
// dependencies (internal/tests/house).
package main

import (
	"bytes"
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

	"github.com/askback/askback/internal/testkit/nightly"
)

// A step is one thing that is checked.
type step struct {
	name string
	args []string
	slow bool // left out by -quick
	// silent means that any output is a failure, and is the text of that failure.
	silent string
	// needs is called first, and may return why the step cannot run here.
	needs func(context.Context) string
	do    func(context.Context) error // in place of args
	env   []string                    // of args
}

// raced are the packages that start goroutines. The machines and the simulator have one each.
var raced = []string{
	"./internal/local", "./internal/task/...", "./internal/executor/...", "./internal/operator/lookup/...", "./channel", "./internal/transport/...", "./internal/checkpoint/...", "./bolt/...", "./spout/...",
	"./state/disk", "./connect/...", "./internal/cluster/...", "./examples/...",
}

// bulky are tests of size limits among them. The race detector makes each byte ten times as dear,
// and smaller tests start the same goroutines, so it runs these only at night.
const bulky = "^Test(DropCoversLargeRecords|FollowLongCell|LongRecords|ReadAllocatesNothingForARecord|" +
	"PushOf22MB|Pack|LargeRestore|UnfinishedConnectionsMemory)$"

const ourPackages = "github.com/askback/askback/..."

// The race detector and the fuzzer each need a build of their own. Neither reads debug information.
var (
	// raceFlags must check pointers in all packages alike: pebble fails if only some do.
	raceFlags = []string{"-race", "-gcflags=all=-dwarf=false"}
	// fuzzFlags guide the fuzzer by the coverage of our packages. "go test -fuzz" would compile the
	// libraries again too, and compare the counters of a whole NATS server after each input.
	// Optimizing would take longer than the fuzzing does.
	fuzzFlags = []string{"-gcflags=" + ourPackages + "=-dwarf=false -d=libfuzzer -N -l"}
)

// quickSuite is the README's test command.
const quickSuite = "go test -tags quick " +
	"./internal/sim/... ./stream ./internal/tests/tables ./backtrack ./examples/storm"

func steps(quick bool) []step {
	full := []string{nightly.FullVariable + "=1"}
	test := step{name: "test", args: []string{"go", "test", "-vet=off", "./..."}}
	if !quick {
		test.env = full
	}
	system := &testRun{out: os.Stdout, flags: []string{"-timeout=20m"}, env: full}
	return []step{
		{name: "fmt", args: []string{"gofmt", "-l", "."}, silent: "these files are not formatted; run gofmt -w on them"},
		{name: "mod", args: []string{"go", "mod", "verify"}},
		{name: "build", args: compile("./...")},
		{name: "compile", slow: true, args: compile("-test", "./...")},
		{name: "vet", args: []string{"go", "vet", "./..."}},
		{name: "staticcheck", args: tool("staticcheck", "./..."), env: []string{"GOGC=400"}},
		{name: "portable", slow: true, do: portable},
		{name: "notice", args: []string{"go", "run", "-C", "tools", "./notices", "-check"}},
		{name: "vuln", slow: true, needs: vulnerabilities, args: tool("govulncheck", "-db", database(), "./...")},
		{name: "readme", slow: true, args: strings.Fields(quickSuite), env: []string{nightly.FullVariable + "="}},
		test,
		{name: "system", slow: true, do: system.run},
		{name: "instrument", slow: true, needs: compiler, args: slices.Concat(compile("-test"), raceFlags, raced)},
		{name: "race", slow: true, needs: compiler, env: full,
			args: slices.Concat([]string{"go", "test", "-p=3", "-short", "-vet=off", "-skip", bulky}, raceFlags, raced)},
		{name: "fuzz", slow: true, do: func(ctx context.Context) error { return fuzz(ctx, fuzzRuns) }},
	}
}

// compile returns a command that compiles packages and links nothing. CI does that while tests wait.
func compile(args ...string) []string {
	return append([]string{"go", "list", "-export", "-f", `{{""}}`}, args...)
}

// tool returns the command that runs a tool of the module in tools.
func tool(args ...string) []string {
	return append([]string{"go", "tool", "-modfile=tools/go.mod"}, args...)
}

// nights are the steps of -nightly.
func nights() []step {
	long := &testRun{out: os.Stdout, flags: []string{"-timeout=3h"}, env: []string{nightly.Variable + "=1m"}, packages: []string{"./..."}}
	race := &testRun{out: os.Stdout, flags: append([]string{"-timeout=1h", "-short"}, raceFlags...), packages: raced} // with their system tests
	sweep := func(name, simulator string) step {
		return step{name: name, args: []string{"go", "test", "-count=1", "-timeout=8h", simulator, "-run", "^TestSweep$", "-seeds", "50000"}}
	}
	return []step{
		{name: "long", do: long.run},
		{name: "race", needs: compiler, do: race.run},
		sweep("sim", "./internal/sim"),
		{name: "standbys", args: []string{"go", "test", "-count=1", "-timeout=8h", "./internal/sim", "-run", "^Test(Files|Standbys|Bundles)$", "-seeds", "20000"}},
		{name: "partitions", args: []string{"go", "test", "-count=1", "-timeout=8h", "./internal/sim", "-run", "^TestPartitions$", "-seeds", "20000"}},
		{name: "coordinator", args: []string{"go", "test", "-count=1", "-timeout=8h", "./internal/sim", "-run", "^TestCoordinator$", "-seeds", "20000"}},
		{name: "trouble", args: []string{"go", "test", "-count=1", "-timeout=8h", "./internal/sim", "-run", "^TestTrouble$", "-seeds", "20000"}},
		sweep("clustersim", "./internal/sim/clustersim"),
		{name: "restores", args: []string{
			"go", "test", "-count=1", "-timeout=8h", "./internal/sim/clustersim", "-run", "^TestRestores$", "-seeds", "20000",
		}},
		{name: "fuzz", do: func(ctx context.Context) error { return fuzz(ctx, fuzzRunsAtNight) }},
		{name: "newest", do: newest}, // last, since the release of a library can fail it
	}
}

func main() {
	all := flag.Bool("all", false, "fail if a step cannot run here")
	quick := flag.Bool("quick", false, "leave out the system suite, the race detector and fuzzing, and run a sample of the seeds")
	night := flag.Bool("nightly", false, "run only the steps that take hours")
	skip := flag.String("skip", "", "names of steps to leave out, separated by commas")
	only := flag.String("only", "", "names of the only steps to run, separated by commas")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	list := steps(*quick)
	if *night {
		list = nights()
	}
	list, err := choose(list, *quick, *only, *skip)
	if err == nil && flag.NArg() > 0 {
		err = fmt.Errorf("unexpected argument %q: name steps with -only", flag.Arg(0))
	}
	if err == nil {
		err = check(ctx, list, *all)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "check:", err)
		os.Exit(1)
	}
}

// choose returns the steps that the flags select.
func choose(all []step, quick bool, only, skip string) ([]step, error) {
	var known []string
	for _, s := range all {
		known = append(known, s.name)
	}
	split := func(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }
	for _, name := range split(only + "," + skip) {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("there is no step %q: the steps are %s", name, strings.Join(known, ", "))
		}
	}
	all = slices.DeleteFunc(all, func(s step) bool {
		return slices.Contains(split(skip), s.name) || quick && s.slow || only != "" && !slices.Contains(split(only), s.name)
	})
	if len(all) == 0 {
		return nil, errors.New("these flags leave no step to run")
	}
	return all, nil
}

// check runs the steps from the module's root.
func check(ctx context.Context, all []step, needAll bool) error {
	if err := toRoot(ctx); err != nil {
		return err
	}
	began := time.Now()
	var missed []string
	for _, s := range all {
		if s.needs != nil {
			if why := s.needs(ctx); why != "" {
				fmt.Printf("--- %-12s NOT RUN: %s\n", s.name, why)
				missed = append(missed, s.name)
				continue
			}
		}
		fmt.Printf("--- %-12s %s\n", s.name, strings.Join(s.args, " "))
		start := time.Now()
		if err := s.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		fmt.Printf("    %-12s passed in %.1f s\n", s.name, time.Since(start).Seconds())
	}
	took := time.Since(began).Seconds()
	switch {
	case len(missed) == 0:
		fmt.Printf("--- all passed in %.1f s\n", took)
	case needAll:
		return fmt.Errorf("NOT RUN: %s; see above", strings.Join(missed, ", "))
	default:
		fmt.Printf("--- passed in %.1f s, but NOT RUN: %s\n", took, strings.Join(missed, ", "))
	}
	return nil
}

func (s step) run(ctx context.Context) error {
	if s.do != nil {
		return s.do(ctx)
	}
	cmd := command(ctx, s.args)
	cmd.Env = append(os.Environ(), s.env...)
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = io.MultiWriter(os.Stdout, &said), os.Stderr
	if s.silent == "" {
		cmd.Stdout = os.Stdout
	}
	if err := cmd.Run(); err != nil {
		return err
	}
	if said.Len() > 0 {
		return errors.New(s.silent)
	}
	return nil
}

// command returns a command that is interrupted, not killed, when ctx ends.
func command(ctx context.Context, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 30 * time.Second
	return cmd
}

// compiler returns why the race detector cannot be built, or "".
func compiler(ctx context.Context) string {
	out, err := exec.CommandContext(ctx, "go", "env", "CGO_ENABLED").Output()
	if err != nil || strings.TrimSpace(string(out)) != "1" {
		return "the race detector needs cgo, and so a C compiler; install gcc or clang"
	}
	return ""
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
