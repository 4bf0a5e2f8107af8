package main

import (
	"context"
	"slices"
	"sync"
)

const ourPackages = "github.com/askback/askback/..."

// The race detector and the fuzzer each need a build of their own. Neither reads debug information.
var (
	// raceFlags find races in all packages, but check the use of unsafe only in ours.
	raceFlags = []string{"-race", "-gcflags=all=-dwarf=false -d=checkptr=0", "-gcflags=" + ourPackages + "=-dwarf=false"}
	// fuzzFlags guide the fuzzer by the coverage of our packages. "go test -fuzz" would compile the
	// libraries again too, and compare the counters of a whole NATS server after each input.
	fuzzFlags = []string{"-gcflags=" + ourPackages + "=-dwarf=false -d=libfuzzer"}
)

// compile returns the command that puts packages and their tests into Go's build cache.
func compile(flags, packages []string) []string {
	return slices.Concat([]string{"go", "list", "-export", "-test", "-deps"}, flags, packages)
}

// compileAhead compiles for later steps at the lowest priority, and returns a function that waits
// for that. Failures are left to the steps, which compile whatever the cache lacks.
func compileAhead(ctx context.Context, later []step) (wait func()) {
	var group sync.WaitGroup
	group.Go(func() {
		for _, s := range later {
			if s.ahead != nil {
				_ = command(ctx, append([]string{"nice", "-n", "19"}, s.ahead()...)).Run()
			}
		}
	})
	return group.Wait
}
