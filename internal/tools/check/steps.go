package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/askback/askback/internal/testkit/nightly"
)

// A step is one thing that is checked. It has one of args, do and tests.
type step struct {
	name  string
	args  []string
	do    func(context.Context) error
	tests *pass

	env  []string // of args
	slow bool     // left out by -quick
	// silent means that any output of args is a failure, and is the text of that failure.
	silent string
	// needs is called first, and may return why the step cannot run here.
	needs func(context.Context) string
}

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

// steps are what a change must pass.
func steps(quick bool) []step {
	test := &pass{packages: []string{"./..."}, flags: []string{"-timeout=30m"}, daily: !quick, unitOnly: quick}
	race := &pass{
		packages: raced,
		flags:    append([]string{"-timeout=20m", "-short"}, raceFlags...),
		skip:     bulky,
		unitOnly: true,
	}
	return []step{
		{name: "fmt", args: []string{"gofmt", "-l", "."}, silent: "these files are not formatted; run gofmt -w on them"},
		{name: "build", args: compile("./...")},
		// It comes early, since CI runs it beside the tests: vet and staticcheck then find the tests compiled.
		{name: "instrument", slow: true, needs: compiler, args: slices.Concat(compile("-test"), raceFlags, raced)},
		{name: "mod", args: []string{"go", "mod", "verify"}},
		{name: "portable", slow: true, do: portable},
		{name: "notice", args: []string{"go", "run", "-C", "tools", "./notices", "-check"}},
		{name: "vet", args: []string{"go", "vet", "./..."}},
		{name: "staticcheck", args: tool("staticcheck", "./..."), env: []string{"GOGC=400"}},
		// The pattern ./... does not reach the module in tools.
		{name: "tools", slow: true, args: []string{"go", "-C", "tools", "test", "-vet=all", "./..."}},
		{name: "tools-lint", slow: true, args: []string{"go", "-C", "tools", "tool", "staticcheck", "./..."}},
		{name: "vuln", slow: true, needs: vulnerabilities, args: tool("govulncheck", "-db", database(), "./...")},
		{name: "readme", slow: true, args: strings.Fields(quickSuite), env: []string{nightly.FullVariable + "="}},
		{name: "test", tests: test},
		{name: "race", slow: true, needs: compiler, tests: race},
	}
}

// nights are the steps of -nightly.
func nights() []step {
	long := &pass{packages: []string{"./..."}, flags: []string{"-timeout=3h"}, env: []string{nightly.Variable + "=1m"}}
	race := &pass{
		packages: slices.Concat(raced, racedAtNight),
		flags:    append([]string{"-timeout=1h", "-short"}, raceFlags...),
	}
	sweep := func(name, simulator, tests, seeds string) step {
		return step{name: name, args: []string{
			"go", "test", "-count=1", "-timeout=8h", simulator, "-run", "^Test(" + tests + ")$", "-seeds", seeds,
		}}
	}
	const sim, clustersim = "./internal/sim", "./internal/sim/clustersim"
	return []step{
		{name: "long", tests: long},
		{name: "race", needs: compiler, tests: race},
		sweep("sim", sim, "Sweep", "50000"),
		sweep("standbys", sim, "Files|Standbys|Bundles", "20000"),
		sweep("partitions", sim, "Partitions", "20000"),
		sweep("coordinator", sim, "Coordinator", "20000"),
		sweep("trouble", sim, "Trouble", "20000"),
		sweep("clustersim", clustersim, "Sweep", "50000"),
		sweep("restores", clustersim, "Restores", "20000"),
		{name: "fuzz", do: fuzz},
		{name: "newest", do: newest},
	}
}

// compile returns a command that compiles packages and links nothing.
func compile(args ...string) []string {
	return append([]string{"go", "list", "-export", "-f", `{{""}}`}, args...)
}

// tool returns the command that runs a tool of the module in tools.
func tool(args ...string) []string {
	return append([]string{"go", "tool", "-modfile=tools/go.mod"}, args...)
}

// run runs the step, and counts its tests. A step without tests counts as one.
func (s step) run(ctx context.Context) (counts tally, err error) {
	switch {
	case s.tests != nil:
		s.tests.out = os.Stdout
		err = s.tests.run(ctx)
		counts = s.tests.tally
	case s.do != nil:
		err = s.do(ctx)
	default:
		err = s.runCommand(ctx)
	}
	if err != nil {
		counts.failed = max(1, counts.failed)
	} else {
		counts.passed = max(1, counts.passed)
	}
	return counts, err
}

func (s step) runCommand(ctx context.Context) error {
	cmd := command(ctx, s.args)
	cmd.Env = append(os.Environ(), s.env...)
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = io.MultiWriter(os.Stdout, &output), os.Stderr
	if err := cmd.Run(); err != nil {
		return err
	}
	if s.silent != "" && output.Len() > 0 {
		return errors.New(s.silent)
	}
	return nil
}

// compiler returns why the race detector cannot be built, or "".
func compiler(ctx context.Context) string {
	out, err := exec.CommandContext(ctx, "go", "env", "CGO_ENABLED").Output()
	if err != nil || strings.TrimSpace(string(out)) != "1" {
		return "the race detector needs cgo, and so a C compiler; install gcc or clang"
	}
	return ""
}
