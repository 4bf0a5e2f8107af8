// Package suite divides the tests into two suites.
//
// The unit suite is "go test ./...". It needs only Go, and its verdict does not depend on the
// machine: pure machines, simulators, and servers within the test's process.
// The README's quick suite is a part of it.
//
// The tests of the system suite start processes, or need root, PostgreSQL, a browser, Prometheus or Java.
// "go run ./internal/tools/check -only test" runs both suites. A system test begins with one line:
//
//	func TestKilled(t *testing.T) {
//		suite.System(t)
//		…
//
// To run one by hand:
//
//	ASKBACK_SYSTEM=1 go test ./connect/journal -run TestKilled
package suite

import (
	"flag"
	"fmt"
	"os"
	"testing"
)

const (
	// Variable is the environment variable that enables system tests, with any value.
	Variable = "ASKBACK_SYSTEM"
	// FirstTry is the value of Variable by which the check promises to run a test again if it has
	// the attribute OutOfTimeKey.
	FirstTry = "first-try"
	// OutOfTimeKey is the attribute of a test that OutOfTime has ended.
	OutOfTimeKey = "out-of-time"
)

// System declares a system test, and skips it in the unit suite. The call must be the first
// statement of a top-level test, where the check looks for it.
func System(t *testing.T) {
	t.Helper()
	if os.Getenv(Variable) == "" {
		t.Skip("a system test: go run ./internal/tools/check -only test, or set " + Variable + "=1")
	}
}

// Uses fails a test of the unit suite that is about to use something of the machine. Test kits
// call it. Benchmarks belong to neither suite, and pass.
func Uses(t testing.TB, what string) {
	t.Helper()
	if _, benchmark := t.(*testing.B); !benchmark && os.Getenv(Variable) == "" {
		t.Fatalf("this test uses %s: make suite.System(t) its first statement", what)
	}
}

// Lacks ends a system test that this machine cannot run. The text says what to install. The test
// is skipped, but in CI it fails.
func Lacks(t testing.TB, text string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatal(text)
	}
	t.Skip(text)
}

// OutOfTime ends a test whose surroundings were not ready in time: a process did not start, or
// servers elected no leader. The check may run such a system test once more, and then reports it
// as flaky. Do not call it for a result that is late: a lost tuple looks the same.
func OutOfTime(t testing.TB, format string, args ...any) {
	t.Helper()
	text := "out of time: " + fmt.Sprintf(format, args...)
	if os.Getenv(Variable) != FirstTry {
		t.Fatal(text)
	}
	// A skip, since a failure would hide whether a cleanup or another subtest failed as well.
	t.Attr(OutOfTimeKey, "true")
	t.Skip(text)
}

// Parallel, in a TestMain, lets so many tests run side by side whatever the number of processors,
// unless -parallel is given. It is for tests that mostly wait.
//
// Under the race detector the tests of the unit suite mostly compute, so more than a few only starve each other.
func Parallel(n int) {
	if raced && os.Getenv(Variable) == "" {
		n = min(n, 4)
	}
	if err := flag.Set("test.parallel", fmt.Sprint(n)); err != nil {
		panic(err)
	}
}
