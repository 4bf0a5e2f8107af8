package sim

import "testing"

// cutOf returns scenarios with power cuts: of sinks that store a position, of two-phase sinks, of sources that release
// their input, and of readers.
func cutOf(seed uint64) Scenario {
	var s Scenario
	switch seed % 4 {
	case 0, 1:
		s = partitionsOf(seed, partitionedShapes[seed/4%4].Name, 0)
	case 2:
		s = under("backtrack", seed)
	case 3:
		s = under("barrier", seed)
	}
	s.Faults = []Faults{0, Crash, Crash | Drop | LostAnswer | Slow}[seed%3]
	s.Settings.FaultRate = 2 + int(seed%5)
	if seed%8 >= 5 {
		s = s.WithReaders()
	}
	return s.WithSyncs()
}

// In each of 200 schedules the power fails at least once: all tasks die, and the log loses what was not synced. Nothing
// that was committed, released or shown is lost or repeated, and no task refuses to continue.
func TestPowerCuts(t *testing.T) {
	want := 200
	if *schedules != defaultSchedules {
		want = int(*schedules)
	}
	cuts, seed := 0, *origin
	for hit := 0; hit < want; seed++ {
		r := must(Run(cutOf(seed)))
		if r.Violation != "" || r.Refused != "" && !r.Scenario.refusable() {
			t.Fatalf("seed %d: %v", seed, r)
		}
		if r.Cuts > 0 && r.Refused == "" {
			hit++
			cuts += r.Cuts
		}
	}
	t.Logf("%d power cuts in the schedules %d to %d", cuts, *origin, seed-1)
}

// refusable reports whether a scenario may have a reason for a refusal that is no power cut.
func (s Scenario) refusable() bool { return must(ShapeNamed(s.Shape)).secret }

func TestPowerBugs(t *testing.T) {
	for _, bug := range PowerBugs {
		t.Run(string(bug), func(t *testing.T) { catches(t, bug, 200, cutOf) })
	}
}
