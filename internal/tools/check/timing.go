package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The check names the tests, and their direct subtests, that take this long.
const (
	slowTest    = 5 * time.Second
	slowSubtest = 15 * time.Second
)

// A stopwatch adds up how long each test and its subtests run. The figures of go test would leave out parallel
// subtests, and include the wait for a turn among the parallel tests.
type stopwatch struct {
	since      map[string]time.Time // of the tests that run
	unfinished map[string]int       // subtests of each test
	took       map[string]time.Duration
}

func newStopwatch() *stopwatch {
	return &stopwatch{since: map[string]time.Time{}, unfinished: map[string]int{}, took: map[string]time.Duration{}}
}

// record takes an event of a test. A test does not count as running while it has unfinished subtests.
func (w *stopwatch) record(e event) {
	parent := parentOf(e.Test)
	switch e.Action {
	case "run":
		w.stop(parent, e.Time)
		w.unfinished[parent]++
		w.since[e.Test] = e.Time
	case "pause":
		w.stop(e.Test, e.Time)
	case "cont":
		w.since[e.Test] = e.Time
	case "pass", "fail", "skip":
		w.stop(e.Test, e.Time)
		w.unfinished[parent]--
		if w.unfinished[parent] == 0 {
			w.since[parent] = e.Time
		}
	}
}

func (w *stopwatch) stop(test string, at time.Time) {
	since, running := w.since[test]
	delete(w.since, test)
	for ; running && test != ""; test = parentOf(test) {
		w.took[test] += at.Sub(since)
	}
}

// slow returns the slow tests, each with its time.
func (w *stopwatch) slow() (tests []string) {
	for _, test := range slices.Sorted(maps.Keys(w.took)) {
		took, depth := w.took[test], strings.Count(test, "/")
		if depth == 0 && took >= slowTest || depth == 1 && took >= slowSubtest {
			tests = append(tests, fmt.Sprintf("%s %.0f s", test, took.Seconds()))
		}
	}
	return tests
}

// parentOf returns the test of which another is a subtest, or "".
func parentOf(test string) string { return test[:max(0, strings.LastIndex(test, "/"))] }
