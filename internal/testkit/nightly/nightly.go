// Package nightly lengthens tests. They are short by default, and long for go run ./internal/tools/check -nightly.
package nightly

import (
	"fmt"
	"os"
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
