package sim

import "testing"

// Lookups keep the promise of each strategy, under the faults that a seed chooses.
func TestLookups(t *testing.T) {
	report, err := Sweep(*origin, *schedules/15, 1, func(seed uint64) Scenario {
		return ScenarioOf(seed).Of(lookupShapes[seed%2].Name).Chosen()
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%v", report)
	for _, r := range report.Failures[:min(3, len(report.Failures))] {
		t.Errorf("%v", r)
	}
}
