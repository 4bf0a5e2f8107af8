package sim

import "testing"

// TestGrants is TestSweep with grants, in all families, and a tenth of its schedules. With -seeds it
// runs that many.
func TestGrants(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n /= 10
	}
	of := func(seed uint64) Scenario {
		switch seed % 7 {
		case 0:
			return MovingOf(seed).WithGrants()
		case 1:
			return TroubledOf(seed).WithGrants()
		case 2:
			return PartitionedOf(seed).WithGrants()
		}
		return under("backtrack", seed).WithGrants()
	}
	held := uint64(0)
	report := must(Sweep(*origin, n, 1, of, func(r *Result) bool {
		if r.Held {
			held++
		}
		return true
	}))
	t.Logf("\n%vin %d schedules a grant held a task back", report, held)
	for _, r := range report.Failures[:min(3, len(report.Failures))] {
		t.Errorf("%v", r)
	}
	if n >= 30 && held < n/5 {
		t.Errorf("a grant held a task back in only %d of %d schedules", held, n)
	}
}
