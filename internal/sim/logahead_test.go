package sim

import (
	"testing"

	"github.com/askback/askback/internal/testkit/nightly"
)

// aheadOf returns a scenario whose spouts log ahead: every other one has partitions.
func aheadOf(seed uint64, mode int) Scenario {
	s := ScenarioOf(seed)
	if seed%2 == 0 {
		s = PartitionedOf(seed)
	}
	s.Strategy, s.Settings.LogAhead = "backtrack", mode
	if mode == Switching {
		s.Faults |= Change
	}
	return s
}

// With -seeds it runs that many schedules of each kind.
func TestLogAhead(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n = nightly.Seeds[uint64](64, 4000)
	}
	for name, mode := range map[string]int{"vanishing": Vanishing, "switching": Switching} {
		t.Run(name, func(t *testing.T) {
			report, err := Sweep(*origin, n, 1, func(seed uint64) Scenario { return aheadOf(seed, mode) }, nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range report.Failures[:min(8, len(report.Failures))] {
				t.Errorf("%v", r)
			}
		})
	}
}

func TestLogAheadBugs(t *testing.T) {
	for _, bug := range []Bug{Unlogged, "early_release"} {
		mustCatch(t, bug, 50, func(seed uint64) Scenario {
			s := partitionsOf(seed, "partitions", Crash)
			s.Settings.LogAhead = Vanishing
			return s
		})
	}
}
