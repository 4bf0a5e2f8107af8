package sim

import (
	"testing"

	"github.com/askback/askback/internal/testkit/nightly"
)

// mixedOf returns scenarios of all families.
func mixedOf(seed uint64) Scenario {
	switch seed % 16 {
	case 0:
		return MovingOf(seed)
	case 1, 2:
		return PartitionedOf(seed)
	}
	return ScenarioOf(seed)
}

func sweepWith(t *testing.T, with func(Scenario) Scenario) Tally {
	n := *schedules
	if n == defaultSchedules {
		n /= 4
	}
	report, err := Sweep(*origin, n, 1, func(seed uint64) Scenario { return with(mixedOf(seed)) }, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := report.Total
	t.Logf("%d schedules, %d violations, %d refused; %d files, %d removed; standbys: %+v", n, c.Violations, c.Refused, c.Files, c.Removed, c.Standbys)
	for _, r := range report.Failures {
		t.Errorf("%v", r)
	}
	return c
}

func TestFiles(t *testing.T) {
	if c := sweepWith(t, Scenario.WithFiles); c.Schedules >= 100 && min(c.Files, c.Removed, c.Cuts, c.Losses, c.Fenced) == 0 {
		t.Errorf("something did not happen at all: %+v", c)
	}
}

func TestStandbys(t *testing.T) {
	c := sweepWith(t, Scenario.WithStandbys)
	if s := c.Standbys; c.Schedules >= 100 && (min(s.Lagging, s.Alive, s.Twice, s.Purged, s.Lost) == 0 || s.Warm < s.Promoted/2) {
		t.Errorf("something happened too rarely: %+v", s)
	}
}

func TestStandbysRepeat(t *testing.T) {
	for seed := range nightly.Seeds[uint64](10, 10) {
		s := mixedOf(seed).WithStandbys()
		if a, b := must(Run(s)), must(Run(must(ParseScenario(s.String())))); a.Hash != b.Hash {
			t.Errorf("seed %d: hash %x, then %x", seed, a.Hash, b.Hash)
		}
	}
}

func TestStandbyBugs(t *testing.T) {
	for _, bug := range StandbyBugs {
		t.Run(string(bug), func(t *testing.T) {
			mustCatch(t, bug, 100, func(seed uint64) Scenario { return ScenarioOf(seed).WithStandbys() })
		})
	}
}
