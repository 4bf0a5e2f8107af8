package sim

import "testing"

// TestSalted is TestSweep with operators whose output depends on what they have drawn in Prepare, and a fifth of its
// schedules. With -seeds it runs that many.
func TestSalted(t *testing.T) {
	n := *schedules
	if n == defaultSchedules {
		n /= 5
	}
	salted := func(seed uint64) Scenario {
		s := under("backtrack", seed)
		s.Shape, s.Form = []string{"stamping", "restless"}[seed%2], Rows
		if seed%3 == 0 {
			s = s.WithStandbys()
		}
		s.Settings.Salted = true
		return s
	}
	report := must(Sweep(*origin, n, 1, salted, func(*Result) bool { return true }))
	t.Logf("\n%v", report)
	for _, r := range report.Failures[:min(3, len(report.Failures))] {
		t.Errorf("%v", r)
	}
}
