package sim

import "testing"

// streamsOf returns a scenario with several streams between two tasks, under any strategy and in any form.
func streamsOf(seed uint64) Scenario {
	s := ScenarioOf(seed)
	s.Shape = []string{streamShapes[0].Name, streamShapes[1].Name, "two_streams"}[seed%3]
	switch s = s.Chosen(); {
	case s.Strategy != "backtrack":
	case seed%7 == 0:
		s = s.WithStandbys()
	case seed%7 == 1:
		s = s.WithPortions()
	case seed%7 == 2:
		s = s.WithGrants()
	}
	return s
}

// TestStreams is TestSweep for those scenarios, with a fifth of its schedules. With -seeds it runs that many.
func TestStreams(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n /= 5
	}
	report := must(Sweep(*origin, n, 1, streamsOf, func(*Result) bool { return true }))
	t.Logf("\n%v", report)
	for _, r := range report.Failures[:min(3, len(report.Failures))] {
		t.Errorf("%v", r)
	}
	if c := report.Total; n >= 30 && (c.Crashes == 0 || c.Counters.Replayed == 0) {
		t.Errorf("no task has crashed, or none has asked back: %+v", c)
	}
}

func TestStreamsApartIsFound(t *testing.T) {
	for _, form := range []string{Rows, Fused} {
		s := Scenario{Seed: 1, Shape: streamShapes[0].Name, Form: form, Strategy: "backtrack"}.Chosen()
		s.Faults, s.Bug = 0, StreamsApart
		if r := must(Run(s)); r.Violation == "" {
			t.Errorf("the oracle accepts %v", r)
		}
	}
}
