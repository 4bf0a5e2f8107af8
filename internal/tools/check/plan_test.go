package main

import (
	"slices"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
)

// A stale name would silently change what the check runs.
func TestScheduleNamesWhatExists(t *testing.T) {
	tests := must.Get(findTests("../../.."))
	for _, list := range []map[string][]string{sweeps, atNight, greedy} {
		for dir, listed := range list {
			for _, test := range listed {
				if !slices.Contains(tests.all[dir], topLevel(test)) {
					t.Errorf("schedule.go: %s has no test %s", dir, test)
				}
			}
		}
	}
	for _, dir := range slices.Concat(sampled, longest, patient) {
		if tests.all[dir] == nil {
			t.Errorf("schedule.go: %s has no tests", dir)
		}
	}
}

func TestPlan(t *testing.T) {
	tests := declared{
		system:   map[string][]string{"cli": {"TestA"}, clusterTests: {"TestB"}},
		notQuick: map[string][]string{"stream": {"TestOnDisk"}},
	}
	inQuickSuite := []string{"backtrack", "stream", "internal/sim"}
	dirs := append([]string{"cli", clusterTests}, inQuickSuite...)
	full := func(j job) bool { return slices.Contains(j.env, nightly.FullVariable+"=1") }

	day := (&pass{daily: true}).newPlan(tests, dirs, inQuickSuite)
	if len(day.system) != 2 || len(day.unit) != 2 || len(day.greedy) != 1 {
		t.Fatalf("plan: %+v", day)
	}
	if j := day.system[0]; j.dir != clusterTests || !slices.Equal(j.skip, slices.Concat(greedy[j.dir], atNight[j.dir])) {
		t.Errorf("the first job is %+v", j)
	}
	if j := day.unit[0]; !slices.Equal(j.run, sweeps["internal/sim"]) || !full(j) {
		t.Errorf("the simulator's job is %+v", j)
	}
	if j := day.unit[1]; !slices.Equal(j.run, []string{"TestOnDisk"}) || full(j) {
		t.Errorf("the job of stream is %+v", j)
	}

	night := new(pass).newPlan(tests, dirs, nil)
	for _, j := range slices.Concat(night.unit, night.greedy) {
		if j.skip != nil || j.run != nil && j.dir != clusterTests {
			t.Errorf("the night leaves out tests: %+v", j)
		}
	}
}

func TestPattern(t *testing.T) {
	if got, want := pattern([]string{"TestA", "TestB/disk"}), "^TestA$|^TestB$/^disk"; got != want {
		t.Errorf("pattern %q, want %q", got, want)
	}
}
