package clustersim

import "testing"

func troubledOf(seed uint64) Scenario {
	s := ScenarioOf(2 * seed)
	if s.Trouble, s.Names, s.Busy, s.Length = true, 1, 3, 25; seed%3 == 0 {
		s.Faults = 0 // then no handover may fail for the trouble
	}
	return s
}

// Handovers go around tasks that have failed, and workers that keep ending.
func TestTrouble(t *testing.T) {
	report, err := Sweep(*origin, *schedules/4, 1, troubledOf, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%v", report)
	for _, r := range report.Failures {
		t.Errorf("%v", r)
	}
	if report.Total.Handovers.Parked == 0 {
		t.Error("no handover has parked an operator")
	}
}

func TestNoFlushIsCaught(t *testing.T) { mustCatch(t, NoFlush, 100, troubledOf) }
