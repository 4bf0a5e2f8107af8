// Package nightly sets how often a test repeats its check. There are three lengths: a sample for
// a plain "go test", the full length for go run ./internal/tools/check and CI, and a long one for
// go run ./internal/tools/check -nightly. The check's file schedule.go names the packages that CI only samples.
package nightly

import (
	"fmt"
	"os"
	"testing"
	"time"
)

// Variable is the environment variable with the length of outages, such as 1m.
const Variable = "ASKBACK_OUTAGE"

// Outage returns how long the outside is away in a test: short, or what the environment asks for, if that is longer.
func Outage(short time.Duration) time.Duration {
	text := os.Getenv(Variable)
	if text == "" {
		return short
	}
	length, err := time.ParseDuration(text)
	if err != nil {
		panic(fmt.Sprintf("%s: %v", Variable, err))
	}
	return max(short, length)
}

// Long reports whether outages are long, and so other tests may be.
func Long() bool { return os.Getenv(Variable) != "" }

// Pick returns long in the nightly run, and short otherwise. It is for tests that repeat one
// check over seeds, rounds or sizes.
func Pick[T any](short, long T) T {
	if Long() {
		return long
	}
	return short
}

// FullVariable is the environment variable that asks for the full length, with any value.
const FullVariable = "ASKBACK_FULL"

// Full reports whether tests run all their seeds and fixtures, and not only a sample.
func Full() bool { return os.Getenv(FullVariable) != "" || Long() }

// Seeds returns how many seeds a test runs: full or long, and for a sample an eighth of full.
func Seeds[N int | uint64](full, long N) N {
	if !Full() {
		return (full + 7) / 8
	}
	return Pick(full, long)
}

// Cases returns the cases of a table that a test runs: all, or for a sample the first and the last.
func Cases[T any](all ...T) []T {
	if Full() || len(all) < 2 {
		return all
	}
	return []T{all[0], all[len(all)-1]}
}

// Search skips, in a sample, a test that searches seeds for a planted bug. Such a test checks the
// other tests, not the product, and has no verdict with fewer seeds.
func Search(t *testing.T) {
	t.Helper()
	if !Full() {
		t.Skip("it needs all its seeds: set " + FullVariable + "=1")
	}
}
