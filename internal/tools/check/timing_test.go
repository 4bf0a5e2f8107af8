package main

import (
	"slices"
	"testing"
	"time"
)

func TestStopwatchCountsSubtestsAndNoWaiting(t *testing.T) {
	w := newStopwatch()
	for _, e := range []struct {
		second       int64
		action, test string
	}{
		{0, "run", "TestA"}, {0, "pause", "TestA"},
		{0, "run", "TestQuick"}, {4, "pass", "TestQuick"},
		{100, "cont", "TestA"},
		{102, "run", "TestA/b"}, {102, "pause", "TestA/b"},
		{200, "cont", "TestA/b"}, {220, "pass", "TestA/b"},
		{221, "pass", "TestA"},
	} {
		w.record(event{Action: e.action, Test: e.test, Time: time.Unix(e.second, 0)})
	}
	if got, want := w.slow(), []string{"TestA 23 s", "TestA/b 20 s"}; !slices.Equal(got, want) {
		t.Errorf("slow tests: %q, want %q", got, want)
	}
}
