package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// fuzzRuns is how many inputs each target is given: one to five seconds for most. A number, since a limit of time fails
// now and then without a finding (https://go.dev/issue/75804).
const fuzzRuns = "10000x"

// fuzz fuzzes each target. An input that fails is left in the package's testdata.
func fuzz(ctx context.Context) error {
	tests, err := findTests(".")
	if err != nil {
		return err
	}
	if len(tests.fuzz) == 0 {
		return errors.New("no fuzz test was found")
	}
	for _, dir := range slices.Sorted(maps.Keys(tests.fuzz)) {
		for _, name := range tests.fuzz[dir] {
			began := time.Now()
			out, err := command(ctx, []string{"go", "test", "./" + dir, "-run", "^$", "-fuzz", "^" + name + "$", "-fuzztime", fuzzRuns}).CombinedOutput()
			if err != nil {
				return fmt.Errorf("%s in %s: %w\n%s", name, dir, err, out)
			}
			fmt.Printf("    %s in %s, %v\n", name, dir, time.Since(began).Round(time.Second))
		}
	}
	return nil
}
